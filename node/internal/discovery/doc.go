// Package discovery is the floor that answers: who is there, and who provides this key?
// It imports the floors streams and self.
// Begin with neighbors/neighbors.go for the local network, and with kademlia/provide.go for the DHT.
package discovery

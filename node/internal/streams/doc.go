// Package streams is the floor that answers: how are connections and streams opened, and for whom?
// It imports the floor self.
// Begin with transports, and with serving for the requests of other peers.
package streams

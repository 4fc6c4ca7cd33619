// Package shares is the floor that answers: what do other peers get as an answer, and does it still match the disk?
// It imports the floors lookup, store, transfer and system.
// Begin with serve/server.go.
package shares

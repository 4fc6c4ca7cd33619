// Package shares is the floor that answers: what do add and get do, and what do other peers get as an answer?
// It imports the floors lookup, store, transfer and system.
// Begin with add/add.go, download/download.go or serve/server.go.
package shares

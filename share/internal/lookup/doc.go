// Package lookup is the floor that answers: what does a name mean, and who has it?
// It imports the floors store, transfer and system.
// Begin with publish/sign.go for the publisher, and with resolve/resolve.go for the peer that asks.
package lookup

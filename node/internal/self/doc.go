// Package self is the floor that answers: who and where am I?
// It imports no other floor.
// Begin with home for the data directory and the identity, and with localnet for the networks of this device.
package self

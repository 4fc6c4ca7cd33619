// Package pins is the floor that answers: how is a pin made, and how is its copy kept?
// It imports the floors wire and state.
// Begin with pinning/job.go for the device that makes a pin, and with replica/replica.go for one that stores it.
package pins

// Package transfer is the floor that answers: how do verified bytes move between peers?
// It imports the floor system.
// Begin with the messages in wire/meta.go, and then read fetch/fetch.go.
package transfer

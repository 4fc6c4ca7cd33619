// Package store is the floor that answers: what does this device have, and for whom?
// It imports the floors transfer and system.
// Begin with catalog/catalog.go, and then read access/standing.go.
package store

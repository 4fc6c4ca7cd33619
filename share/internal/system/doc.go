// Package system is the floor that answers: how do the systems and their file formats differ?
// It imports no other floor.
// Begin with disk.Walk in disk/walk.go.
package system

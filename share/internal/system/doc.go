// Package system is the floor that answers: how are disks and file formats used, on each operating system?
// It imports no other floor.
// Begin with disk/doc.go.
package system

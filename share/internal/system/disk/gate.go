package disk

import (
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// Synced and followed folders change the disk only through the functions of this file, RenameNew and Exchange. So
// a simulation can check each step, let a person act before it, or let it fail.

// Gate stands between the program and its disks in a simulation.
type Gate interface {
	// Pass calls take to take a step, or returns why the step fails.
	Pass(step Step, take func() error) error
	// FreeSpace replaces the function FreeSpace.
	FreeSpace(dir string) int64
}

// gate is nil outside of simulations.
var gate Gate

// SetGate sets the gate of this process, or removes it if g is nil. No peer may be running.
func SetGate(g Gate) { gate = g }

// Step is one change of a disk. Its paths are absolute.
type Step struct {
	Kind StepKind
	Path string // the entry that is created, changed, replaced or removed
	From string // the entry that moves to Path; empty: none moves
}

// StepKind says what a step does to its path.
type StepKind string

const (
	StepWrite   StepKind = "write"   // needs space, and destroys nothing
	StepAttrs   StepKind = "attrs"   // changes the mode or the time
	StepMove    StepKind = "move"    // destroys nothing
	StepReplace StepKind = "replace" // like StepMove, but destroys a file at the path
	StepRemove  StepKind = "remove"  // destroys all at and below the path
	StepMkdir   StepKind = "mkdir"   // creates directories
	StepRmdir   StepKind = "rmdir"   // removes an empty directory
)

// Change takes a step for which this file has no function. name is relative to dir. take must not take further steps.
func Change(kind StepKind, dir, name string, take func() error) error {
	if gate == nil {
		return take()
	}
	return gate.Pass(Step{Kind: kind, Path: filepath.Join(dir, name)}, take)
}

func moveEntry(kind StepKind, root *os.Root, from, to string, take func() error) error {
	if gate == nil {
		return take()
	}
	return gate.Pass(Step{kind, filepath.Join(root.Name(), to), filepath.Join(root.Name(), from)}, take)
}

// Rename is osfile.RenameIn as a step.
func Rename(root *os.Root, from, to string) error {
	return moveEntry(StepReplace, root, from, to, func() error { return osfile.RenameIn(root, from, to) })
}

// Remove is root.Remove as a step.
func Remove(root *os.Root, name string) error {
	return Change(StepRemove, root.Name(), name, func() error { return root.Remove(name) })
}

// RemoveAll is root.RemoveAll as a step.
func RemoveAll(root *os.Root, name string) error {
	return Change(StepRemove, root.Name(), name, func() error { return root.RemoveAll(name) })
}

// RemoveDir removes a directory if it is empty. Unlike Remove, it never removes a file.
func RemoveDir(root *os.Root, dir string) error {
	return Change(StepRmdir, root.Name(), dir, func() error { return removeDir(root, dir) })
}

// Mkdir is root.Mkdir as a step.
func Mkdir(root *os.Root, dir string, mode fs.FileMode) error {
	return Change(StepMkdir, root.Name(), dir, func() error { return MkdirIn(root, dir, mode) })
}

// MkdirAll is root.MkdirAll as a step.
func MkdirAll(root *os.Root, dir string, mode fs.FileMode) error {
	return Change(StepMkdir, root.Name(), dir, func() error { return root.MkdirAll(dir, mode) })
}

// Chmod is root.Chmod as a step.
func Chmod(root *os.Root, name string, mode fs.FileMode) error {
	return Change(StepAttrs, root.Name(), name, func() error { return root.Chmod(name, mode) })
}

// SetTime sets the modification time of a file, as a step.
func SetTime(root *os.Root, name string, to time.Time) error {
	return Change(StepAttrs, root.Name(), name, func() error { return root.Chtimes(name, time.Time{}, to) })
}

// WriteFile is root.WriteFile as a step.
func WriteFile(root *os.Root, name string, data []byte, mode fs.FileMode) error {
	return Change(StepWrite, root.Name(), name, func() error { return root.WriteFile(name, data, mode) })
}

// FreeSpace returns how many bytes are free for this user on the disk of dir; -1 if that is unknown.
func FreeSpace(dir string) int64 {
	if gate != nil {
		return gate.FreeSpace(dir)
	}
	return freeSpaceIn(dir)
}

// freeSpaceOf is like FreeSpace, for an open file or directory.
func freeSpaceOf(f *os.File) int64 {
	if gate != nil {
		return gate.FreeSpace(f.Name())
	}
	return freeSpaceAt(f)
}

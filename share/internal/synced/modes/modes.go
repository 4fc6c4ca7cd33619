// Package modes computes with the permissions of the files and directories of a synced folder. It changes nothing on the disk.
package modes

import (
	"io/fs"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

// WithOwnRights returns permissions that let this program read a file, or change a directory. The result is never 0.
func WithOwnRights(mode fs.FileMode, isDir bool) fs.FileMode {
	if isDir {
		return mode.Perm() | 0o700
	}
	return mode.Perm() | 0o400
}

// OfVersion returns the permissions of a version in the index; see WithOwnRights.
func OfVersion(v index.Version) fs.FileMode { return WithOwnRights(v.Mode, v.ID == index.Dir) }

// OnDisk returns the permissions of an entry on the disk; see WithOwnRights.
func OnDisk(info fs.FileInfo) fs.FileMode { return WithOwnRights(info.Mode(), info.IsDir()) }

// WithRightToRun completes rights that are taken away: who may not read a file may not run it either.
func WithRightToRun(taken fs.FileMode, isDir bool) fs.FileMode {
	if isDir {
		return taken
	}
	return taken | taken&0o044>>2
}

// SetExecutable makes a mode executable for its owner and for all who may read it, or for nobody. It changes nothing if the
// owner's bit is right already.
func SetExecutable(mode fs.FileMode, executable bool) fs.FileMode {
	mode = mode.Perm()
	switch {
	case executable == (mode&0o100 != 0):
		return mode
	case executable:
		return mode | mode&0o044>>2 | 0o100
	}
	return mode &^ 0o111
}

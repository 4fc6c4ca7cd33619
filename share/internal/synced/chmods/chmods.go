// Package chmods works out what the user has changed of a mode, and so which mode the index gets. The rules are in ../modes.go,
// which also changes the modes on the disk.
package chmods

import (
	"cmp"
	"io/fs"
	"os"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/modes"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

// Disk is the disk of a synced folder.
type Disk struct {
	Root     *os.Root
	HasModes bool   // false on Windows
	Probe    *Probe // kept between scans
}

// Probe is what a disk does with modes.
type Probe struct {
	Done  bool
	Fixed bool        // all files have the same mode
	Usual fs.FileMode // the rights that a new file can get
}

// ProbeModes tries what the disk does with modes, unless that is known.
func (d Disk) ProbeModes() Probe {
	if !d.Probe.Done {
		open, err1 := disk.NewFileMode(d.Root, ".", 0o777)
		closed, err2 := disk.NewFileMode(d.Root, ".", 0o600)
		*d.Probe = Probe{Done: true, Fixed: err1 == nil && err2 == nil && open == closed, Usual: open}
	}
	return *d.Probe
}

// FollowChmod returns the mode that the index gets for an entry, and the new value of state.LocalFile.Mode. They differ while the
// mode of another device is not on the disk yet. wanted is zero unless it is of the same kind as the entry, and so is was.
func (d Disk) FollowChmod(info fs.FileInfo, was state.LocalFile, wanted index.Version) (entered, agreed fs.FileMode) {
	now, isDir := modes.OnDisk(info), info.IsDir()
	if !d.HasModes {
		mode := cmp.Or(wanted.Mode, was.Mode, 0o755)
		return mode, mode
	}
	if was.DiskMode != 0 {
		taken, given := modes.WithRightToRun(was.DiskMode&^now, isDir)&^now, now&^was.DiskMode
		if taken|given != 0 && d.ProbeModes().Fixed { // the disk was mounted with other options
			taken, given = 0, 0
		}
		if agreed = was.Mode&^taken | given; wanted.ID.IsZero() {
			return agreed, agreed
		}
		if wanted.ID != was.ID { // the user has not seen that content
			given &= 0o700
		}
		return modes.OfVersion(wanted)&^taken | given, agreed
	}
	if wanted.ID.IsZero() {
		return now, now
	}
	// The entry was here before the join, or before modes were synced. The more private of the two modes counts.
	entered = d.limitToDisk(modes.OfVersion(wanted), info)
	if modes.FindReadRights(now&^entered, isDir) != 0 {
		return entered, now
	}
	return entered, entered
}

// limitToDisk returns mode without the rights that an entry does not give to others. That does not count if no new file
// on this disk could give them.
func (d Disk) limitToDisk(mode fs.FileMode, info fs.FileInfo) fs.FileMode {
	now := modes.OnDisk(info)
	if taken := modes.FindReadRights(mode&^now, info.IsDir()); taken != 0 && d.HasModes && taken&d.ProbeModes().Usual != 0 {
		return mode & (now | 0o700)
	}
	return mode
}

// RecordModes sets the modes in the new record of an entry, and returns the mode that the index gets. The other arguments are those of
// FollowChmod.
func (d Disk) RecordModes(info fs.FileInfo, was state.LocalFile, wanted index.Version, now *state.LocalFile) fs.FileMode {
	isDir := info.IsDir()
	now.Executable, now.SeemExecutable, now.DiskMode = was.Executable, !isDir && info.Mode()&0o100 != 0, modes.OnDisk(info)
	equal := was.ID.IsZero() && now.ID == wanted.ID // of two equal files, the one in the index has the rights of the owner
	if d.HasModes && now.SeemExecutable != was.SeemExecutable {
		now.Executable = now.SeemExecutable
	}
	entered, agreed := d.FollowChmod(info, was, wanted)
	if isDir {
		now.Mode = agreed
		return entered
	}
	if now.ID != was.ID && now.ID != wanted.ID { // this file is the original of a new content
		entered, agreed = d.limitToDisk(entered, info), d.limitToDisk(agreed, info)
	}
	if was.ID.IsZero() && d.HasModes {
		if agreed = agreed&^0o200 | now.DiskMode&0o200; !equal {
			entered = entered&^0o200 | now.DiskMode&0o200
		}
	}
	now.Mode = modes.SetExecutable(agreed, now.Executable)
	if wanted.ID.IsZero() || !equal && (was.ID.IsZero() && d.HasModes || now.Executable != was.Executable) {
		return modes.SetExecutable(entered, now.Executable)
	}
	return modes.SetExecutable(entered, wanted.IsExecutable())
}

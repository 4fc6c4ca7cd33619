package copies

import (
	"io/fs"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// A mode or a time changes only when the publisher has changed it. Her rights for other users are taken from a copy, but never
// given to it. All else that the user has set stays.

const (
	ownerMayRun fs.FileMode = 0o100
	allMayRun   fs.FileMode = 0o111
	allMayRead  fs.FileMode = 0o044
)

// followAttrs adds the new mode and time to the decision for an entry that is left.
func (f Facts) followAttrs(d Decision) Decision {
	given := f.listGiven()
	if len(given) == 0 {
		return d
	}

	if mode := f.chooseMode(false); mode != f.Disk.Mode {
		d.Mode = mode
	}
	if d.Reason == IsEqual && f.Offered.Time != NoTime {
		timed := given.filter(func(v Version) bool { return v.Time != NoTime })
		d.SetsTime = mustFollow(timed, func(v Version) int64 { return v.Time }, f.Disk.Time, f.Offered.Time)
	}

	if !f.Disk.HasOtherNames || !d.ChangesAttrs() {
		return d
	}

	// The change would also reach the other names, so the file gets a copy of its own.
	if d.Reason == IsEqual {
		return Decision{Action: Replace, Reason: IsEqual, Mode: f.chooseMode(false)}
	}
	return Decision{Action: Leave, Reason: d.Reason}
}

// listGiven returns the versions from which the entry on the disk may have its mode and time.
func (f Facts) listGiven() Versions {
	isGiven := func(v Version) bool { return v.Marks&Given != 0 && v.Key.IsDir() == (f.Disk.Kind == KindDir) }
	alike := f.listSavedAlike()

	switch {
	case alike.hasMark(Found):
		return nil
	case alike.hasMark(Given):
		return alike.filter(isGiven)
	case len(alike) > 0:
		return alike
	}
	return f.Saved.filter(func(v Version) bool { return isGiven(v) && v.Marks&Found == 0 })
}

// mustFollow reports whether the value on the disk is one that a download has given, or the publisher has a new one. Otherwise it is
// the user's.
func mustFollow[T comparable](given Versions, valueOf func(Version) T, onDisk, offered T) bool {
	wasGiven := func(value T) bool {
		return slices.ContainsFunc(given, func(v Version) bool { return valueOf(v) == value })
	}
	return len(given) > 0 && onDisk != offered && (wasGiven(onDisk) || !wasGiven(offered))
}

// chooseMode returns the mode of the entry on the disk, with the changes of the publisher.
func (f Facts) chooseMode(isReplaced bool) fs.FileMode {
	known := f.listGiven().filter(func(v Version) bool { return v.Mode != 0 })
	var earlier fs.FileMode
	for _, v := range known {
		earlier |= v.Mode
	}
	if len(known) == 0 { // with the usual mode, only a private original takes rights away
		earlier = allMayRead | f.Offered.Mode&allMayRun
	}

	mode := f.Disk.Mode &^ findTakenRights(earlier, f.Offered.Mode, f.Disk.Kind == KindDir)
	if f.Disk.Kind == KindDir {
		return mode
	}

	isProgram := f.Offered.Mode&ownerMayRun != 0
	follows := mustFollow(known, func(v Version) bool { return v.Mode&ownerMayRun != 0 }, mode&ownerMayRun != 0, isProgram)
	if len(known) == 0 {
		follows = isProgram && (isReplaced || f.Consent == MayForce)
	}

	switch {
	case follows && isProgram: // others may run it only if they can read it
		return mode | ownerMayRun | (mode&allMayRead>>2)&f.Offered.Mode
	case follows:
		return mode &^ allMayRun
	}
	return mode
}

// findTakenRights returns the rights that the group and other users lose. Users who may no longer see an entry also lose what the
// owner of the copy has given them.
func findTakenRights(earlier, now fs.FileMode, isDir bool) fs.FileMode {
	taken := earlier &^ now & 0o077
	for _, class := range []fs.FileMode{0o070, 0o007} {
		if disk.FindReadRights(taken, isDir)&class != 0 {
			taken |= class &^ now
		}
	}
	return taken
}

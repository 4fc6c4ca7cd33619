package placing

import (
	"io/fs"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// A version that was current for longer than briefLife is what undoing a step brings back.
const briefLife = time.Minute

// life is how long a version was current. It is measured twice, because programs can give a file any time, and because a device that
// sleeps gets a version late and replaces it late. Mostly the two agree.
type life struct {
	dated time.Duration // from its modification time to that of its successor
	here  time.Duration // from the replacement of its predecessor on this disk to its own
}

func (l life) length() time.Duration { return max(l.dated, l.here) }

func (l life) isLasting() bool { return l.length() > briefLife }

// findCurrent returns the file at local, or nil if it was deleted.
func (a *Archive) findCurrent(local string) fs.FileInfo {
	info, err := a.Root.Lstat(local)
	if err != nil || !osfile.IsRegular(info) {
		return nil
	}
	return info
}

// measureLives sets the lives of the versions of one file, which begin with the oldest. current has followed the last one, and is nil
// if the file was deleted.
func (a *Archive) measureLives(versions []*oldVersion, current fs.FileInfo) {
	var began time.Time
	for i, v := range versions {
		next := current
		if i+1 < len(versions) {
			next = versions[i+1].info
		}
		moved := a.findTimeOfMove(v)
		written := v.info.ModTime()
		if written.After(began) && written.Before(moved) { // the user's own edits in between have left no old versions
			began = written
		}
		ended := moved
		if next != nil && v.isOfSameDay(next.ModTime()) && isBetween(began, next.ModTime(), moved) {
			ended = next.ModTime() // it is more exact, because thinning moves versions again
		}
		v.life = life{}
		if !began.IsZero() {
			v.life.here = ended.Sub(began)
		}
		if next != nil {
			v.life.dated = rateLife(v.info, next, moved)
		}
		began = ended
	}
}

// findTimeOfMove returns a time by which a version had left its path. Most disks record a rename in the ctime. Otherwise only the last
// move to its directory is known.
func (a *Archive) findTimeOfMove(v *oldVersion) time.Time {
	identity := disk.IdentityOf(v.info)
	if changed := time.Unix(0, identity.Ctime); !identity.Settable() && v.isOfSameDay(changed) {
		return changed
	}
	return a.Old.Old[v.dir]
}

// isOfSameDay reports whether t is in the day on which the version was replaced.
func (v oldVersion) isOfSameDay(t time.Time) bool { return t.Format(time.DateOnly) == dayOfDir(v.dir) }

// hasLastedOvernight reports whether the version was the current one when the day of its replacement began. Mostly that is the first
// old version of the day, but a device that was behind replaces an older one first.
func (v oldVersion) hasLastedOvernight() bool {
	return v.life.isLasting() && v.info.ModTime().Format(time.DateOnly) < dayOfDir(v.dir)
}

func isBetween(from, t, to time.Time) bool { return t.After(from) && t.Before(to) }

// rateLife returns life.dated of a version that had left its path by the time moved. If the next one has less than half of its size, the
// file may have been wiped by mistake, so the version counts as if it had lasted for at least an hour.
func rateLife(version, next fs.FileInfo, moved time.Time) time.Duration {
	ended := next.ModTime()
	if isBetween(version.ModTime(), moved, ended) { // there were other versions in between
		ended = moved
	}
	lived := ended.Sub(version.ModTime()).Abs()
	if next.Size() < version.Size()/2 {
		return max(lived, time.Hour)
	}
	return lived
}

// markLongestLived marks the version that was current for the longest time, or two if the measures disagree. It marks none if all
// lives were brief.
func markLongestLived(versions []*oldVersion) (marked bool) {
	for _, measure := range []func(life) time.Duration{
		func(l life) time.Duration { return l.dated },
		func(l life) time.Duration { return l.here },
	} {
		var longest *oldVersion
		most := briefLife
		for _, v := range versions {
			if lived := measure(v.life); lived > most {
				longest = v
				most = lived
			}
		}
		if longest != nil {
			longest.facts.vital = true
			marked = true
		}
	}
	return marked
}

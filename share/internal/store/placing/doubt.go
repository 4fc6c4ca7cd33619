package placing

import (
	"context"
	"os"
	"path"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// A program that writes to a file gives it a new time. A failing disk, a crash or a disk check does not. So other bytes with the same
// time are doubtful, at any size and at any path. The version before them may be the last intact one, and is kept for ever.

// HasTimeStayed reports whether a file has the time of its record. It is for the device that sees the file change. A record from right
// after a change proves nothing, because the next write may have fallen into the same tick of the disk's clock.
func HasTimeStayed(was, now disk.Identity) bool {
	return now.Mtime == was.Mtime && was.Ctime != disk.CtimeUnknown
}

// Witness is what the device that saw a change says about the time of the file.
type Witness int

const (
	TimeUnknown Witness = iota // the times are compared here
	TimeStayed
	TimeChanged // even if the version has the time of its predecessor
)

// RoundingMax is how much a disk may round a time.
const RoundingMax = 2 * time.Second

// isDoubtful reports whether next may be what damage has made of the file s.
func isDoubtful(s *Source, next *Target, now time.Time) bool {
	stored := s.Found.Mtime
	switch {
	case next.Chosen || next.Entry.ID == s.ID || s.Found.Size == 0:
		return false
	case isPlaceholder(stored) && next.Entry.Size != s.Found.Size: // each build would raise the alarm for each file
		return false
	case next.Witness != TimeUnknown:
		return next.Witness == TimeStayed
	case stored%int64(time.Second) == 0 && now.Sub(time.Unix(0, stored)).Abs() < briefLife: // two saves within one tick
		return false
	}
	return isStoredAs(next.Attrs.Time().UnixNano(), stored)
}

// isPlaceholder reports whether a time is one that reproducible builds give to all of their files: the start of 1970, the start of
// 1980 in any time zone as in zip files, or that of npm.
func isPlaceholder(mtime int64) bool {
	const zipEpoch, npmEpoch, day = 315532800, 499162500, 24 * 60 * 60
	seconds := mtime / int64(time.Second)
	isZipEpoch := zipEpoch-day <= seconds && seconds <= zipEpoch+day
	return mtime%int64(time.Second) == 0 && (isZipEpoch || slices.Contains([]int64{0, 1, npmEpoch}, seconds))
}

// isStoredAs reports whether a disk may have rounded an exact time to the stored one. The steps are those of NTFS, exFAT, HFS+ and FAT.
func isStoredAs(exact, stored int64) bool {
	for _, step := range []time.Duration{1, 100, 10 * time.Millisecond, time.Second, RoundingMax} {
		if stored%int64(step) == 0 && time.Duration(exact-stored).Abs() < step {
			return true
		}
	}
	return false
}

// mayBeLastIntact reports whether a file must be kept for ever when next follows it. Some programs keep the time at each edit, so only
// the first version with that time is kept.
func (b *Batch) mayBeLastIntact(s *Source, next *Target) bool {
	if s.At != s.Path || !isDoubtful(s, next, b.Now) {
		return false
	}
	for at, info := range b.VersionsOf(s.Path) {
		if IsOwn(at) && info.Size() > 0 && info.ModTime().UnixNano() == s.Found.Mtime {
			return false
		}
	}
	return b.IsEdit == nil || !b.IsEdit(s.ID, next.Entry.ID)
}

// KeepIfLastIntact is called before a file is set aside because it was moved to next on another device.
func (b *Batch) KeepIfLastIntact(s *Source, next *Target) {
	if b.mayBeLastIntact(s, next) {
		s.keepForEver()
	}
}

func (s *Source) keepForEver() {
	if s.Origin != catalog.Users {
		s.Origin = catalog.Users
		s.lastIntact = true
	}
}

// redateIfRepaired gives a damaged file a slightly later time when it has made way for the whole one. Otherwise mayBeLastIntact would
// take it for the intact version, and let the whole one expire after the next damage.
func (b *Batch) redateIfRepaired(s *Source, whole *Target) {
	isKeptAsEdit := IsOwn(s.At) && !s.lastIntact && whole.Witness != TimeStayed
	isLikeWhole := s.Found.Size == whole.Entry.Size && isStoredAs(whole.Attrs.Time().UnixNano(), s.Found.Mtime)
	if isKeptAsEdit && isLikeWhole && s.ID != whole.Entry.ID {
		disk.SetTime(b.Root, s.At, time.Unix(0, s.Found.Mtime).Add(RoundingMax)) // the repair has succeeded even if this fails
	}
}

// beginsWith reports whether a longer file begins with all bytes of s, so that it loses none of them.
func (b *Batch) beginsWith(ctx context.Context, at string, s *Source) bool {
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return b.Root.OpenFile(at, flag, 0) })
	if err != nil {
		return false
	}
	defer f.Close()
	if info.Size() <= s.Found.Size {
		return false
	}
	id, _, err := disk.Hash(ctx, f, s.Found.Size, true, func(int) {})
	return err == nil && id == s.ID
}

// Newcomers are the files that have appeared with new contents. They show where a file went that was damaged and then moved, if nothing
// else tells. The key is a time in steps of RoundingMax; nil: several files have that time, as after a build.
type Newcomers map[int64]*Target

func (n Newcomers) Add(t *Target) {
	step := t.Attrs.Time().UnixNano() / int64(RoundingMax)
	if _, taken := n[step]; taken {
		t = nil
	}
	n[step] = t
}

// FindMoved returns the newcomer that has the time of a vanished file, and its name or size. It returns nil if there is none.
func (n Newcomers) FindMoved(local string, was disk.Identity) *Target {
	t := n[was.Mtime/int64(RoundingMax)]
	if t == nil || isPlaceholder(was.Mtime) || !isStoredAs(t.Attrs.Time().UnixNano(), was.Mtime) {
		return nil
	}
	if path.Base(t.Local) != path.Base(local) && t.Entry.Size != was.Size {
		return nil
	}
	return t
}

// KeepMovedIfLastIntact calls KeepIfLastIntact for those removed files that seem to have become targets. It is for a caller that is
// not told of moves, and follows MoveLocal.
func (b *Batch) KeepMovedIfLastIntact(removed []*Source) {
	if len(removed) == 0 {
		return
	}
	newcomers := Newcomers{}
	known := map[content.ID]bool{}
	for _, s := range b.Leaving {
		known[s.ID] = true
	}
	for _, t := range b.Targets {
		if b.Leaving[t.Local] == nil && !known[t.Entry.ID] {
			newcomers.Add(t)
		}
	}
	for _, s := range removed {
		if t := newcomers.FindMoved(s.Path, s.Found); t != nil {
			b.KeepIfLastIntact(s, t)
		}
	}
}

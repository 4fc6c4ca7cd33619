package synced

import (
	"errors"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// If more than half of the files vanish, are emptied or become older, a disk may be missing, or the user may have made a
// mistake. These changes are then held back until they are undone, or the user has answered. All other changes go on, unless the
// journal has vanished as well, because the folder may then be the empty place of a disk. The scan collects the facts in this file,
// and the lossGuard (guard.go) does the rest. Package losses has the exceptions for few files and for working folders.

// holdBackDoubtfulChanges takes the changes that the user is asked about out of the scan, and applies the user's answer.
func (s *scan) holdBackDoubtfulChanges(whole bool) error {
	all, outdated := s.findDoubts()
	err := s.guard.reviewScan(s.root, scanFacts{doubts: all, outdated: outdated, gone: s.gone, scope: s.scope, whole: whole, hasLostItsData: s.hasLostItsData})
	if errors.Is(err, errInterrupted) {
		s.schedule.scanAll()
		s.wakeUp()
	}
	if err != nil {
		return err
	}
	s.found, s.gone = s.guard.dropAskedChanges(s.found, s.gone)
	return nil
}

// isLeftForLater reports whether a later scan has yet to enter the change of an entry.
func (s *scan) isLeftForLater(p names.Path) bool {
	local := s.state.FindLocalPath(p)
	_, held := s.unread.problems[local]
	return held || s.unread.readings.Has(local) || s.schedule.willScan(local)
}

// hasLostItsData reports whether a file was emptied but has kept its time. Programs do not do that, but a crash does.
func (s *scan) hasLostItsData() bool {
	return slices.ContainsFunc(s.found, func(e *foundFile) bool {
		was := s.state.Here.Get(e.path)
		isDoubtful := isEmptied(e.path, e.info, was) && placing.HasTimeStayed(was.Identity, disk.IdentityOf(e.info))
		return isDoubtful && !s.guard.holds(e.path) && !s.isEditedByProgram(e.local, was) && !s.isBeingSaved(e)
	})
}

// isBeingSaved reports whether a program writes to a file, or has done so since the walk. While the system empties the file for that
// program, it has its new size, and still its old time.
func (s *scan) isBeingSaved(e *foundFile) bool {
	file, _, err := inuse.OpenFile(s.root, e.local)
	if err != nil {
		return false
	}
	defer file.Close()
	if disk.HasWriter(file) {
		return true
	}
	now, err := disk.StatOpen(file)
	return err == nil && (now.Size() > 0 || !now.ModTime().Equal(e.info.ModTime()))
}

// findDoubts returns the files that were emptied, have become older, or have vanished and were not moved within the folder. A
// missing file counts as outdated if its absence is no deletion, for example because another device has changed it. Outdated files
// count neither as lost nor as remaining.
func (s *scan) findDoubts() (all doubts, outdated int64) {
	type likeness struct{ size, mtime int64 }
	all = doubts{}
	arrived := map[likeness]int{}
	leftByMove := map[names.Path]bool{}
	for _, e := range s.found {
		was := s.state.Here.Get(e.path)
		now := likeness{e.info.Size(), e.info.ModTime().UnixNano()}
		if now != (likeness{was.Identity.Size, was.Identity.Mtime}) {
			arrived[now]++
		}
		if (isEmptied(e.path, e.info, was) || isOlder(e.info, was)) && !s.predatesJoin(e.local) {
			// An earlier time alone proves nothing, because the times of all files on a FAT disk change with the time zone.
			all[e.path] = state.CountsAsLossIfGone(e.path, was) && now.size != was.Identity.Size
		}
	}
	for _, g := range s.gone {
		if was := (likeness{g.was.Identity.Size, g.was.Identity.Mtime}); arrived[was] > 0 || leftByMove[g.path] {
			arrived[was]--
			leftByMove[index.Parent(g.path)] = true
		} else if g.deleted {
			all[g.path] = state.CountsAsLossIfGone(g.path, g.was)
		} else if state.CountsAsLossIfGone(g.path, g.was) {
			outdated++
		}
	}
	return all, outdated
}

// delayEmptiedFiles takes the emptied files out of the scan until they are due, like deletions. It returns the function that
// reports whether a deletion is due.
func (s *scan) delayEmptiedFiles() (due func(names.Path) bool) {
	vanished := map[names.Path]bool{}
	for _, e := range s.found {
		if isEmptied(e.path, e.info, s.state.Here.Get(e.path)) && !s.predatesJoin(e.local) {
			vanished[e.path] = true
		}
	}
	for _, g := range s.gone {
		if g.deleted {
			vanished[g.path] = true
		}
	}
	delay := s.syncer.DeleteAfter
	if s.board.hasUnscannedChanges() { // they may show where the files are now
		delay = max(delay, retryMin)
	}
	due = s.guard.trackPendingDeletions(vanished, delay)
	s.found = slices.DeleteFunc(s.found, func(e *foundFile) bool {
		waits := vanished[e.path] && !due(e.path)
		if waits {
			s.schedule.scanPath(e.local, s.scope[e.local])
			s.guard.noteDelay()
		}
		return waits
	})
	return due
}

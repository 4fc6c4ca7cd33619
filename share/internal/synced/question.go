package synced

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/inuse"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If more than half of the files vanish, are emptied or become older, a disk may be missing, or the user may have made a
// mistake. These changes are then held back until they are undone, or the user has answered. All other changes go on, unless the
// journal has vanished as well, because the folder may then be the empty place of a disk.

// holdBackDoubtfulChanges takes the changes that the user is asked about out of the scan, and applies the user's answer.
func (s *scan) holdBackDoubtfulChanges(whole bool) error {
	v, wasAsked := s.guard, len(s.guard.asked)+len(s.guard.answered) == 0 && s.store.getRecord().Asked
	all, outdated := s.findDoubts()
	maps.DeleteFunc(v.answered, func(p names.Path, _ Answer) bool {
		_, has := all[p]
		return !has && index.IsAtOrBelowAny(s.state.FindLocalPath(p), s.scope)
	})
	maps.DeleteFunc(all, func(p names.Path, _ bool) bool { return v.answered[p] != "" })
	maps.DeleteFunc(v.asked, func(p names.Path, _ bool) bool { _, has := all[p]; return !has })
	held := v.asked.countLost()
	if held == 0 {
		clear(v.asked)
	}
	lost := all.countLost() - held
	left := v.countPresent(s.state, held) - lost - outdated
	facts := loss{
		lost:               lost,
		left:               left,
		most:               v.most - outdated,
		askedBeforeRestart: wasAsked,
		askedJustNow:       held > 0 && time.Since(v.askedAt) < s.syncer.DeleteAfter,
		fromBackup:         v.restored,
		emptiedByCrash:     lost > 0 && s.hasLostItsData(),
		onlyDownloadsLeft:  lost > 0 && s.wasEmptiedDuringDownload(all),
	}
	if verdict := judgeLoss(facts); verdict != lossIsOrdinary {
		if !whole { // more may have vanished, which the answer must cover as well
			s.schedule.scanAll()
			s.wakeUp()
			return errInterrupted
		}
		s.syncer.Log.Info("changes of a synced folder wait for an answer", "dir", s.dir, "why", verdict)
		v.askAbout(all, facts, outdated)
	}
	if s.guard.answering != "" {
		s.applyAnswer()
	}
	s.store.setQuestionPending(len(v.asked) > 0 || v.isRestoring())
	if len(v.asked) > 0 && s.store.inFolder.Mark == (state.JournalMark{}) {
		return v.newQuestion(report.KeySyncDiskMissing, "%d of %s have vanished here; its disk may be missing")
	}
	if whole || v.taken {
		s.guard.forgetDownloaded()
	}
	if whole && len(all) == 0 && s.store.journalGone && time.Since(s.store.inFolder.Failed) >= retryMin { // only the old versions were deleted
		s.store.inFolder.Failed, s.store.journalGone = time.Time{}, false
	}
	s.dropAskedChanges()
	return nil
}

// forgetEnteredAnswers keeps only the answers about the files that this scan has left for a later one.
func (s *scan) forgetEnteredAnswers() {
	v := s.guard
	maps.DeleteFunc(v.answered, func(p names.Path, _ Answer) bool {
		local := s.state.FindLocalPath(p)
		_, held := s.unread.problems[local]
		return !held && !s.unread.readings.Has(local) && !s.schedule.willScan(local)
	})
	s.store.setQuestionPending(len(v.asked) > 0 || v.isRestoring())
}

func (s *scan) applyAnswer() {
	v := s.guard
	for p := range v.asked {
		v.answered[p], v.since[p] = s.guard.answering, time.Time{} // due at once
		if s.store.lacksRules(s.root, p) {
			v.answered[p] = Restore
		}
	}
	clear(v.asked)
	s.guard.forgetDownloaded()
	s.store.inFolder.Failed = time.Time{} // the folder stays, so it gets its journal back at once
}

// dropAskedChanges takes the changes that the question is about out of the scan. Deleted files that the user wants back count as
// only missing, so that they are downloaded again.
func (s *scan) dropAskedChanges() {
	v, stays := s.guard, map[names.Path]bool{}
	for p := range v.asked {
		for ; p != "." && !stays[p]; p = index.Parent(p) {
			stays[p] = true
		}
	}
	s.gone = slices.DeleteFunc(s.gone, func(g goneFile) bool { return stays[g.path] })
	s.found = slices.DeleteFunc(s.found, func(e *foundFile) bool { return stays[e.path] && !e.info.IsDir() })
	restores := map[names.Path]bool{}
	for i, g := range s.gone {
		if v.answered[g.path] == Restore || restores[g.path] {
			s.gone[i].deleted, restores[index.Parent(g.path)] = false, true
		}
	}
}

// hasLostItsData reports whether a file was emptied but has kept its time. Programs do not do that, but a crash does.
func (s *scan) hasLostItsData() bool {
	return slices.ContainsFunc(s.found, func(e *foundFile) bool {
		was := s.state.Here.Get(e.path)
		_, asked := s.guard.asked[e.path]
		return isEmptied(e.path, e.info, was) && disk.IdentityOf(e.info).Mtime == was.Identity.Mtime && was.Identity.Ctime != disk.CtimeUnknown && !asked &&
			!s.isBeingSaved(e)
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

// noteDownloaded records a file that was saved where there was none.
func (lg *lossGuard) noteDownloaded(p names.Path) {
	if lg.added == nil {
		lg.added = map[names.Path]bool{}
		lg.store.setAddedSince(lg.store.state.Here.Get(p).Identity.Ctime)
	}
	lg.added[p], lg.taken = true, false
}

func (lg *lossGuard) noteDownloadedBeforeCrash(p names.Path) {
	if lg.added == nil {
		lg.added = map[names.Path]bool{}
	}
	lg.added[p] = true
}

func (lg *lossGuard) forgetDownloaded() {
	lg.added = nil
	lg.store.setAddedSince(0)
}

func (st *store) setAddedSince(ctime int64) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.record.AddedSince != ctime {
		st.record.AddedSince = ctime
		st.saveRecord()
	}
}

// wasEmptiedDuringDownload reports whether all files from before the last downloads were deleted. The files that have arrived
// since then must not outweigh them.
func (s *scan) wasEmptiedDuringDownload(all doubts) bool {
	added := s.guard.added
	if len(added) == 0 {
		return false
	}
	earlier, lost := s.state.Counted, all.countLost()
	for p := range added {
		if state.CountsAsLossIfGone(p, s.state.Here.Get(p)) {
			earlier--
		}
		if all[p] {
			lost--
		}
	}
	for _, g := range s.gone {
		if !g.deleted && !added[g.path] && state.CountsAsLossIfGone(g.path, g.was) {
			earlier--
		}
	}
	return lost > 0 && lost >= earlier
}

// findDoubts returns the files that were emptied, have become older, or have vanished and were not moved within the folder. A
// missing file counts as outdated if its absence is no deletion, for example because another device has changed it. Outdated files
// count neither as lost nor as remaining.
func (s *scan) findDoubts() (all doubts, outdated int64) {
	type likeness struct{ size, mtime int64 }
	all = doubts{}
	arrived, leftByMove := map[likeness]int{}, map[names.Path]bool{}
	for _, e := range s.found {
		was, now := s.state.Here.Get(e.path), likeness{e.info.Size(), e.info.ModTime().UnixNano()}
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
	due, s.guard.delayed = s.guard.trackPendingDeletions(vanished, delay), false
	s.found = slices.DeleteFunc(s.found, func(e *foundFile) bool {
		waits := vanished[e.path] && !due(e.path)
		if waits {
			s.schedule.scanPath(e.local, s.scope[e.local])
			s.guard.delayed = true
		}
		return waits
	})
	return due
}

func (st *store) setQuestionPending(asked bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.record.Asked != asked {
		st.record.Asked = asked
		st.saveRecord()
	}
}

// openDirOrAskUser opens the folder. If it is missing, it returns a question, or creates it again after the answer.
func (lg *lossGuard) openDirOrAskUser() (*os.Root, error) {
	root, err := os.OpenRoot(lg.dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return root, err
	}
	if lg.answering == "" {
		lg.store.setQuestionPending(true)
		return nil, report.WithKey(question("the folder has vanished here; its disk may be missing; if you have moved it, run p2pshare sync with its new path"), report.KeySyncFolderVanished, nil)
	}
	if err := os.MkdirAll(lg.dir, 0o777); err != nil { // it gets its mode before its files
		return nil, err
	}
	return os.OpenRoot(lg.dir)
}

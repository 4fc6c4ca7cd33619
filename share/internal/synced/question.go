package synced

import (
	"errors"
	"fmt"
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

// Answer is the user's decision about files that have vanished, or come from a backup.
type Answer string

const (
	Accept  Answer = "accept"  // make the other devices like this one
	Restore Answer = "restore" // make this device like the others
	Dismiss Answer = "dismiss" // take the lost files off the list; it answers no question

	// acceptVanished is Accept for a question that has not mentioned a backup. It must not undo the changes of other devices.
	acceptVanished Answer = "accept vanished"
)

// keyRestored is the key of the question about a backup.
const keyRestored = "sync.restored"

// limitTo returns the answer as far as it concerns the question that the user has seen.
func (a Answer) limitTo(asked error) Answer {
	if key, _ := report.KeyOf(asked); a == Accept && key != keyRestored {
		return acceptVanished
	}
	return a
}

// question is the error of a folder that waits for an Answer.
type question string

func (q question) Error() string { return string(q) }

func isQuestion(err error) bool {
	_, is := errors.AsType[question](err)
	return is
}

// mostFor is how long the largest number of files is remembered, because files may vanish in several steps.
const mostFor = time.Hour

// vanishings remembers which files have vanished lately.
type vanishings struct {
	since   map[names.Path]time.Time // the deleted and emptied files that are not entered yet
	last    time.Time                // when the last of them was noticed
	most    int64                    // the largest number of files since mostAt
	mostAt  time.Time
	emptied map[names.Path]bool // since mostAt, and entered

	asked      doubts    // what the open question is about
	askedAt    time.Time // when that has last grown
	before, of int64     // for its text: the losses that were entered before it, and the number of files that these have left
	ofBackup   bool
	answered   map[names.Path]Answer // the changes that are not entered yet, of those that it was about

	added map[names.Path]bool // the files that were downloaded since a scan has last known all changes
	taken bool                // the next scan knows the changes up to the last of these downloads
}

func newVanishings() vanishings {
	return vanishings{since: map[names.Path]time.Time{}, emptied: map[names.Path]bool{}, asked: doubts{}, answered: map[names.Path]Answer{}}
}

// doubts are changes that may be accidents. The value is true if the change counts as the loss of a file.
type doubts map[names.Path]bool

func (d doubts) countLost() (lost int64) {
	for _, counts := range d {
		if counts {
			lost++
		}
	}
	return lost
}

// justWritten is how close the time of a file is to that of its last change if a program has just saved it.
const justWritten = time.Minute

// isOlder reports whether a file may have been replaced by an older version, for example from a backup. A file that was just
// saved is not, even if its predecessor came from a device whose clock is ahead.
func isOlder(e *foundFile, was state.LocalFile) bool {
	now := disk.IdentityOf(e.info)
	changed := time.Unix(0, now.Ctime)
	if now.Settable() {
		changed = time.Now()
	}
	return index.IsFile(was.ID) && !e.info.IsDir() && now.Mtime < was.Identity.Mtime && changed.Sub(e.info.ModTime()) > justWritten
}

func isEmptied(e *foundFile, was state.LocalFile) bool {
	return state.CountsAsLossIfGone(e.path, was) && was.Identity.Size > 0 && !e.info.IsDir() && e.info.Size() == 0
}

// holdBackDoubtfulChanges takes the changes that the user is asked about out of the scan, and applies the user's answer.
func (s *scan) holdBackDoubtfulChanges(whole bool) error {
	v, wasAsked := &s.vanished, len(s.vanished.asked)+len(s.vanished.answered) == 0 && s.getRecord().Asked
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
	left := s.countPresent(held) - lost - outdated
	if lost > 0 && (2*left < v.most-outdated || wasAsked || s.restored || s.hasLostItsData() || s.wasEmptiedDuringDownload(all) || held > 0 && lost > 1 && time.Since(v.askedAt) < s.syncer.DeleteAfter) {
		if !whole { // more may have vanished, which the answer must cover as well
			s.rescan["."] = false
			s.wakeUp()
			return errInterrupted
		}
		if held == 0 {
			v.of, v.before, v.ofBackup = left+lost+outdated, max(0, v.most-left-lost-outdated), s.restored && 2*left >= v.most-outdated
		}
		v.asked, v.askedAt, v.most = all, time.Now(), left
	}
	if s.answering != "" {
		s.applyAnswer()
	}
	s.setQuestionPending(len(v.asked) > 0 || v.isRestoring())
	if len(v.asked) > 0 && s.inFolder.Mark == (state.JournalMark{}) {
		return v.newQuestion("sync.disk_missing", "%d of %s have vanished here; its disk may be missing")
	}
	if whole || v.taken {
		s.forgetDownloaded()
	}
	if whole && len(all) == 0 && s.journalGone && time.Since(s.inFolder.Failed) >= retryMin { // only the old versions were deleted
		s.inFolder.Failed, s.journalGone = time.Time{}, false
	}
	s.dropAskedChanges()
	return nil
}

// isRestoring reports whether files that the user wants back may not be entered yet, for example because they are in use. A
// restart forgets the answer, and must then ask again.
func (v *vanishings) isRestoring() bool {
	return slices.Contains(slices.Collect(maps.Values(v.answered)), Restore)
}

// forgetEnteredAnswers keeps only the answers about the files that this scan has left for a later one.
func (s *scan) forgetEnteredAnswers() {
	v := &s.vanished
	maps.DeleteFunc(v.answered, func(p names.Path, _ Answer) bool {
		local := s.state.FindLocalPath(p)
		_, held := s.unscanned[local]
		return !held && !s.readings.Has(local) && !index.IsAtOrBelowAny(local, s.rescan)
	})
	s.setQuestionPending(len(v.asked) > 0 || v.isRestoring())
}

// countPresent returns the number of files before this scan, without those that were lost before. It keeps the largest number
// in vanishings.most.
func (s *scan) countPresent(held int64) int64 {
	v := &s.vanished
	if time.Since(v.mostAt) > mostFor {
		clear(v.emptied)
	}
	maps.DeleteFunc(v.emptied, func(p names.Path, _ bool) bool {
		return s.state.Here.Get(p).ID.IsZero() || s.state.Here.Get(p).Identity.Size > 0
	})
	present := s.state.Counted - held - int64(len(v.emptied))
	if present >= v.most || time.Since(v.mostAt) > mostFor {
		v.most, v.mostAt = present, time.Now()
	}
	return present
}

func (s *scan) applyAnswer() {
	v := &s.vanished
	for p := range v.asked {
		v.answered[p], v.since[p] = s.answering, time.Time{} // due at once
		if s.lacksRules(s.root, p) {
			v.answered[p] = Restore
		}
	}
	clear(v.asked)
	s.forgetDownloaded()
	s.inFolder.Failed = time.Time{} // the folder stays, so it gets its journal back at once
}

// dropAskedChanges takes the changes that the question is about out of the scan. Deleted files that the user wants back count as
// only missing, so that they are downloaded again.
func (s *scan) dropAskedChanges() {
	v, stays := &s.vanished, map[names.Path]bool{}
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

// findQuestion returns the question that holds back some files, or nil.
func (f *folder) findQuestion() error {
	v := &f.vanished
	if differ := int64(f.fromBackup); differ > 0 || len(v.asked) > 0 && v.ofBackup {
		differ += v.asked.countLost()
		text := fmt.Sprintf("the folder seems to come from a backup, and differs from the other devices in %s", report.Count(int(differ), "file"))
		return report.WithKey(question(text), keyRestored, report.Values{"n": differ})
	}
	if len(v.asked) > 0 {
		return v.newQuestion("sync.most_vanished", "%d of %s have vanished here, were emptied, or were replaced by older ones")
	}
	return nil
}

func (v *vanishings) newQuestion(key, format string) error {
	lost := v.asked.countLost()
	of := max(v.of, lost)
	text := fmt.Sprintf(format, lost, report.Count(int(of), "file"))
	if v.before > 0 {
		text += fmt.Sprintf("; %d more went shortly before, and can be brought back from the history after your answer", v.before)
	}
	return report.WithKey(question(text), key, report.Values{"n": lost, "of": of})
}

// hasLostItsData reports whether a file was emptied but has kept its time. Programs do not do that, but a crash does.
func (s *scan) hasLostItsData() bool {
	return slices.ContainsFunc(s.found, func(e *foundFile) bool {
		was := s.state.Here.Get(e.path)
		_, asked := s.vanished.asked[e.path]
		return isEmptied(e, was) && disk.IdentityOf(e.info).Mtime == was.Identity.Mtime && was.Identity.Ctime != disk.CtimeUnknown && !asked &&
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
func (f *folder) noteDownloaded(p names.Path) {
	v := &f.vanished
	if v.added == nil {
		v.added = map[names.Path]bool{}
		f.setAddedSince(f.state.Here.Get(p).Identity.Ctime)
	}
	v.added[p], v.taken = true, false
}

func (f *folder) forgetDownloaded() {
	f.vanished.added = nil
	f.setAddedSince(0)
}

func (f *folder) setAddedSince(ctime int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.record.AddedSince != ctime {
		f.record.AddedSince = ctime
		f.saveRecord()
	}
}

// wasEmptiedDuringDownload reports whether all files from before the last downloads were deleted. The files that have arrived
// since then must not outweigh them.
func (s *scan) wasEmptiedDuringDownload(all doubts) bool {
	added := s.vanished.added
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
		if (isEmptied(e, was) || isOlder(e, was)) && !s.predatesJoin(e.local) {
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
		if isEmptied(e, s.state.Here.Get(e.path)) && !s.predatesJoin(e.local) {
			vanished[e.path] = true
		}
	}
	for _, g := range s.gone {
		if g.deleted {
			vanished[g.path] = true
		}
	}
	delay := s.syncer.DeleteAfter
	if s.hasUnscannedChanges() { // they may show where the files are now
		delay = max(delay, retryMin)
	}
	due, s.delayed = s.vanished.trackPendingDeletions(vanished, delay), false
	s.found = slices.DeleteFunc(s.found, func(e *foundFile) bool {
		waits := vanished[e.path] && !due(e.path)
		if waits {
			s.rescan[e.local], s.delayed = s.scope[e.local], true
		}
		return waits
	})
	return due
}

// trackPendingDeletions records when files have vanished, and forgets those that are back. It returns a function that reports
// whether a deletion is due. A deletion is due after the given delay, because programs remove a file for a moment while they save
// it. While more files vanish, a deletion waits up to six times as long. So if everything is removed slowly, the user is asked
// before any deletion reaches other devices.
func (v *vanishings) trackPendingDeletions(vanished map[names.Path]bool, delay time.Duration) (due func(names.Path) bool) {
	now := time.Now()
	maps.DeleteFunc(v.since, func(p names.Path, _ time.Time) bool { return !vanished[p] })
	for p := range vanished {
		if _, known := v.since[p]; !known {
			v.since[p], v.last = now, now
		}
	}
	return func(p names.Path) bool { return now.Sub(v.last) >= delay || now.Sub(v.since[p]) >= 6*delay }
}

func (f *folder) getUserAnswer() (a Answer) {
	f.withLock(func() { a = f.answer })
	return a
}

func (f *folder) setQuestionPending(asked bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.record.Asked != asked {
		f.record.Asked = asked
		f.saveRecord()
	}
}

// openDirOrAskUser opens the folder. If it is missing, it returns a question, or creates it again after the answer.
func (f *folder) openDirOrAskUser() (*os.Root, error) {
	root, err := os.OpenRoot(f.dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return root, err
	}
	if f.answering == "" {
		f.setQuestionPending(true)
		return nil, report.WithKey(question("the folder has vanished here; its disk may be missing; if you have moved it, run p2pshare sync with its new path"), "sync.folder_vanished", nil)
	}
	if err := os.MkdirAll(f.dir, 0o777); err != nil { // it gets its mode before its files
		return nil, err
	}
	return os.OpenRoot(f.dir)
}

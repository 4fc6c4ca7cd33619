package synced

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// If more than half of the files vanish, a disk may be missing, or the user may have made a mistake. The folder then sends and
// applies nothing until the files are back, or the user has answered.

// Answer is the user's decision about files that have vanished.
type Answer string

const (
	Accept  Answer = "accept"  // delete them on all devices
	Restore Answer = "restore" // get them back from the other devices
)

// question is the error of a folder that waits for an Answer.
type question string

func (q question) Error() string { return string(q) }

// mostFor is how long the largest number of files is remembered, because files may vanish in several steps.
const mostFor = time.Hour

// vanishings remembers which files have vanished lately.
type vanishings struct {
	since  map[names.Path]time.Time // the deletions that are not entered yet
	last   time.Time                // when the last of them was noticed
	most   int64                    // the largest value of state.counted since mostAt
	mostAt time.Time

	added map[names.Path]bool // the files that were downloaded since a scan has last known all changes
	taken bool                // the next scan knows the changes up to the last of these downloads
}

// countsAsLossIfGone reports whether it matters if this entry vanishes. Git replaces most of its files whenever
// it packs them.
func countsAsLossIfGone(p names.Path, f localFile) bool {
	return index.IsFile(f.ID) && !index.IsInGitDir(p)
}

// wasReplacedByOlder reports whether a file was replaced by an older version, for example from a backup. An earlier modification
// time alone proves nothing, because the times of all files on a FAT disk change with the time zone. Before the file is read,
// only its size shows that it differs.
func wasReplacedByOlder(e *foundFile, was localFile) bool {
	differs := e.info.Size() != was.Identity.Size || !e.now.ID.IsZero() && e.now.ID != was.ID
	return differs && index.IsFile(was.ID) && !e.info.IsDir() && e.info.ModTime().UnixNano() < was.Identity.Mtime
}

// guardAgainstMassDeletion returns a question if more than half of the files have vanished or become older, unless the
// user has answered it. The question stays until all of them are back, because the user may be copying them.
func (s *scan) guardAgainstMassDeletion() error {
	lost, outdated := s.countLost()
	v := &s.vanished
	if s.state.counted >= v.most || time.Since(v.mostAt) > mostFor {
		v.most, v.mostAt = s.state.counted, time.Now()
	}
	left := s.state.counted - lost - outdated
	if lost == 0 || 2*left >= v.most-outdated && !s.wasEmptiedDuringDownload() && !s.getRecord().Asked {
		if _, whole := s.scope["."]; whole || v.taken {
			s.forgetDownloaded()
		}
		s.setQuestionPending(false)
		if s.restored {
			s.cancelDeletions()
		}
		return nil
	}
	if _, whole := s.scope["."]; !whole { // more may have vanished, which the answer must cover as well
		s.rescan["."] = false
		s.wakeUp()
		return errInterrupted
	}
	answer := s.getUserAnswer()
	s.setQuestionPending(answer == "")
	if answer != "" {
		s.forgetDownloaded()
		s.inFolder.failed = time.Time{} // the folder stays, so it gets its journal back at once
	}
	switch answer {
	case Accept:
		v.most = left
		for _, g := range s.gone {
			v.since[g.path] = time.Time{} // due at once
		}
	case Restore:
		s.joining, s.restore, v.most = true, true, left
		s.cancelDeletions()
	default:
		text := fmt.Sprintf("%d of %s have vanished here, or were replaced by older ones", v.most-left, report.Count(int(v.most), "file"))
		return report.WithKey(question(text), "sync.most_vanished", report.Values{"n": v.most - left, "of": v.most})
	}
	return nil
}

// noteDownloaded records a file that was saved where there was none.
func (f *folder) noteDownloaded(p names.Path) {
	v := &f.vanished
	if v.added == nil {
		v.added = map[names.Path]bool{}
		f.setAddedSince(f.state.here[p].Identity.Ctime)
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

// listAddedSince returns vanishings.added as it was when this peer ended.
func (s *state) listAddedSince(ctime int64) map[names.Path]bool {
	if ctime == 0 {
		return nil
	}
	added := map[names.Path]bool{}
	for p, file := range s.here {
		if file.Identity.Ctime >= ctime {
			added[p] = true
		}
	}
	return added
}

// wasEmptiedDuringDownload reports whether all files from before the last downloads were deleted. The files that have arrived
// since then must not outweigh them.
func (s *scan) wasEmptiedDuringDownload() bool {
	added := s.vanished.added
	if len(added) == 0 {
		return false
	}
	earlier := s.state.counted
	for p := range added {
		if countsAsLossIfGone(p, s.state.here[p]) {
			earlier--
		}
	}
	without := *s
	without.gone = slices.DeleteFunc(slices.Clone(s.gone), func(g goneFile) bool { return added[g.path] })
	lost, outdated := without.countLost()
	return lost > 0 && lost >= earlier-outdated
}

// cancelDeletions marks the vanished files as only missing, so that they are downloaded again.
func (s *scan) cancelDeletions() {
	for i := range s.gone {
		s.gone[i].deleted = false
	}
}

// countLost counts the files that have become older, or have vanished and were not moved within the folder. A missing file counts
// as outdated if its absence is no deletion, for example because another device has changed it. Outdated files count neither as
// lost nor as remaining.
func (s *scan) countLost() (lost, outdated int64) {
	type likeness struct{ size, mtime int64 }
	arrived := map[likeness]int{}
	for _, e := range s.found {
		was, now := s.state.here[e.path], likeness{e.info.Size(), e.info.ModTime().UnixNano()}
		if now != (likeness{was.Identity.Size, was.Identity.Mtime}) {
			arrived[now]++
		}
		if countsAsLossIfGone(e.path, was) && wasReplacedByOlder(e, was) {
			lost++
		}
	}
	for _, g := range s.gone {
		if was := (likeness{g.was.Identity.Size, g.was.Identity.Mtime}); arrived[was] > 0 {
			arrived[was]--
		} else if g.deleted && countsAsLossIfGone(g.path, g.was) {
			lost++
		} else if countsAsLossIfGone(g.path, g.was) {
			outdated++
		}
	}
	return lost, outdated
}

// trackPendingDeletions records when files have vanished, and forgets those that are back. It returns a function that reports
// whether a deletion is due. A deletion is due after the given delay, because programs remove a file for a moment while they save
// it. While more files vanish, a deletion waits up to six times as long. So if everything is removed slowly, the user is asked
// before any deletion reaches other devices.
func (v *vanishings) trackPendingDeletions(gone []goneFile, isBack func(names.Path) bool, delay time.Duration) (due func(names.Path) bool) {
	now := time.Now()
	maps.DeleteFunc(v.since, func(p names.Path, _ time.Time) bool { return isBack(p) })
	for _, g := range gone {
		if _, known := v.since[g.path]; !known && g.deleted {
			v.since[g.path], v.last = now, now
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
	if f.getUserAnswer() == "" {
		f.setQuestionPending(true)
		return nil, report.WithKey(question("the folder has vanished here; its disk may be missing; if you have moved it, run p2pshare sync with its new path"), "sync.folder_vanished", nil)
	}
	if err := os.MkdirAll(f.dir, 0o777); err != nil {
		return nil, err
	}
	return os.OpenRoot(f.dir)
}

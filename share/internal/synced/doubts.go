package synced

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Answer is the user's decision about files that have vanished, or come from a backup.
type Answer string

const (
	Accept  Answer = "accept"  // make the other devices like this one
	Restore Answer = "restore" // make this device like the others
	Dismiss Answer = "dismiss" // take the lost files off the list; it answers no question

	// acceptVanished is Accept for a question that has not mentioned a backup. It must not undo the changes of other devices.
	acceptVanished Answer = "accept vanished"
)

// LimitTo returns the answer as far as it concerns the question that the user has seen.
func (a Answer) LimitTo(asked error) Answer {
	if key, _ := report.KeyOf(asked); a == Accept && key != report.KeySyncRestored {
		return acceptVanished
	}
	return a
}

// question is the error of a folder that waits for an Answer.
type question string

func (q question) Error() string { return string(q) }

// isQuestion reports whether err is a question, or wraps one.
func isQuestion(err error) bool {
	_, is := errors.AsType[question](err)
	return is
}

// mostFor is how long the largest number of files is remembered, because files may vanish in several steps.
const mostFor = time.Hour

// lossGuard keeps accidents on this device from reaching the others. question.go collects the facts, and judgeLoss decides.
type lossGuard struct {
	site
	store *store

	vanishings
	answering  Answer // the user's answer that this update applies
	delayed    bool   // deleted or emptied files wait for their delay
	restored   bool   // the folder comes from a backup, which may lack files; true until it is scanned
	fromBackup int    // number of files in update.restoredFiles
}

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

// newVanishings returns a value that remembers nothing.
func newVanishings() vanishings {
	return vanishings{since: map[names.Path]time.Time{}, emptied: map[names.Path]bool{}, asked: doubts{}, answered: map[names.Path]Answer{}}
}

// doubts are changes that may be accidents. The value is true if the change counts as the loss of a file.
type doubts map[names.Path]bool

// countLost returns the number of changes that count as the loss of a file.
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
func isOlder(info fs.FileInfo, was state.LocalFile) bool {
	now := disk.IdentityOf(info)
	changed := time.Unix(0, now.Ctime)
	if now.Settable() {
		changed = time.Now()
	}
	return index.IsFile(was.ID) && !info.IsDir() && now.Mtime < was.Identity.Mtime && changed.Sub(info.ModTime()) > justWritten
}

// isEmptied reports whether a file that matters has lost all of its bytes.
func isEmptied(p names.Path, info fs.FileInfo, was state.LocalFile) bool {
	return state.CountsAsLossIfGone(p, was) && was.Identity.Size > 0 && !info.IsDir() && info.Size() == 0
}

// isRestoring reports whether files that the user wants back may not be entered yet, for example because they are in use. A
// restart forgets the answer, and must then ask again.
func (v *vanishings) isRestoring() bool {
	return slices.Contains(slices.Collect(maps.Values(v.answered)), Restore)
}

// countPresent returns the number of files before this scan, without those that were lost before. It keeps the largest number
// in vanishings.most.
func (v *vanishings) countPresent(s *state.Folder, held int64) int64 {
	if time.Since(v.mostAt) > mostFor {
		clear(v.emptied)
	}
	maps.DeleteFunc(v.emptied, func(p names.Path, _ bool) bool {
		return s.Here.Get(p).ID.IsZero() || s.Here.Get(p).Identity.Size > 0
	})
	present := s.Counted - held - int64(len(v.emptied))
	if present >= v.most || time.Since(v.mostAt) > mostFor {
		v.most, v.mostAt = present, time.Now()
	}
	return present
}

// askAbout opens a question about these changes, or widens the open one. outdated is the second result of scan.findDoubts.
func (v *vanishings) askAbout(all doubts, l loss, outdated int64) {
	if len(v.asked) == 0 {
		v.of = l.left + l.lost + outdated
		v.before = max(0, l.most-l.left-l.lost)
		v.ofBackup = l.fromBackup && !l.measure().IsOfMost()
	}
	v.asked, v.askedAt = all, time.Now()
	v.most = l.left
}

// findQuestion returns the question that holds back some files, or nil. differ counts the files of a restored backup that wait.
func (v *vanishings) findQuestion(differ int64) error {
	if differ > 0 || len(v.asked) > 0 && v.ofBackup {
		differ += v.asked.countLost()
		text := fmt.Sprintf("the folder seems to come from a backup, and differs from the other devices in %s", report.Count(int(differ), "file"))
		return report.WithKey(question(text), report.KeySyncRestored, report.Values{"n": differ})
	}
	if len(v.asked) > 0 {
		return v.newQuestion(report.KeySyncMostVanished, "%d of %s have vanished here, were emptied, or were replaced by older ones")
	}
	return nil
}

// newQuestion asks about v.asked. format has places for the number of lost files, and for that of all files.
func (v *vanishings) newQuestion(key, format string) error {
	lost := v.asked.countLost()
	of := max(v.of, lost)
	text := fmt.Sprintf(format, lost, report.Count(int(of), "file"))
	if v.before > 0 {
		text += fmt.Sprintf("; %d more went shortly before, and can be brought back from the history after your answer", v.before)
	}
	return report.WithKey(question(text), key, report.Values{"n": lost, "of": of})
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

// followRename keeps the question about a file, or its answer, when another device renames the file's directory.
func (v *vanishings) followRename(from, to names.Path) {
	if isLoss, asked := v.asked[from]; asked {
		v.asked[to] = isLoss
		delete(v.asked, from)
	}
	if answer := v.answered[from]; answer != "" {
		v.answered[to] = answer
		delete(v.answered, from)
	}
}

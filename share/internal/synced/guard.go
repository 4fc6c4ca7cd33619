package synced

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/losses"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// mostFor is how long the largest number of files is remembered, because files may vanish in several steps.
const mostFor = time.Hour

// lossGuard keeps accidents on this device from reaching the others. A scan collects the facts (question.go), and judgeLoss
// decides. Only its own methods write its fields.
type lossGuard struct {
	site
	store *store

	vanishings
	answering  Answer // the user's answer that this update applies
	delayed    bool   // deleted or emptied files wait for their delay
	restored   bool   // the folder comes from a backup, which may lack files; true until it is scanned
	fromBackup int64  // number of files in update.restoredFiles
}

// vanishings is the part of a lossGuard that is only valid for one state of the folder.
type vanishings struct {
	since   map[names.Path]time.Time // the deleted and emptied files that are not entered yet
	last    time.Time                // when the last of them was noticed
	emptied map[names.Path]bool      // since losses.MostAt, and entered
	settled losses.Doubts            // in a working folder: the settled files among the doubts of the last scan

	unasked        doubts       // those of the last scan, if they take most files and need no question
	unaskedEntered []names.Path // those of them that it has entered

	losses     losses.Guard // has the files of the open question
	before, of int64        // for its text: the losses that were entered before it, and the number of files that these have left
	ofBackup   bool
	ofCrash    bool
	ofFault    bool                  // see loss.mayBeFault
	answered   map[names.Path]Answer // the changes that are not entered yet, of those that it was about

	added map[names.Path]bool // the files that were downloaded since a scan has last known all changes
	taken bool                // the next scan knows the changes up to the last of these downloads
}

// beginWithState forgets what was true of the state that the store had before. The caller holds mu.
func (lg *lossGuard) beginWithState() {
	lg.vanishings = vanishings{
		since:    map[names.Path]time.Time{},
		emptied:  map[names.Path]bool{},
		losses:   losses.Guard{MostFor: mostFor, BurstFor: lg.syncer.DeleteAfter},
		answered: map[names.Path]Answer{},
		added:    lg.store.state.ListAddedSince(lg.store.record.AddedSince),
	}
}

// beginUpdate takes the answer that the next update applies, which is empty if the user has given none.
func (lg *lossGuard) beginUpdate(answer Answer) { lg.answering = answer }

// openDirOrAskUser opens the folder. If it is missing, it returns a question, or creates it again after the answer.
func (lg *lossGuard) openDirOrAskUser() (*os.Root, error) {
	root, err := os.OpenRoot(lg.dir)
	if !errors.Is(err, fs.ErrNotExist) {
		return root, err
	}
	if lg.answering == "" {
		lg.store.saveQuestionPending(true)
		return nil, report.WithKey(question("the folder has vanished here; its disk may be missing; if you have moved it, run p2pshare sync with its new path"), report.KeySyncFolderVanished, nil)
	}
	if err := os.MkdirAll(lg.dir, 0o777); err != nil { // it gets its mode before its files
		return nil, err
	}
	return os.OpenRoot(lg.dir)
}

// scanFacts is what a scan has found.
type scanFacts struct {
	doubts   doubts // see scan.findDoubts
	outdated int64
	gone     []goneFile
	scope    map[string]bool
	whole    bool

	hasLostItsData func() bool // it opens files, so it is only called after a loss
}

// reviewScan opens, widens or ends the question, and applies the user's answer. It returns errInterrupted if it needs a scan of
// the whole folder, and a question if nothing at all may be entered.
func (lg *lossGuard) reviewScan(root *os.Root, facts scanFacts) error {
	askedBeforeRestart := !lg.losses.IsAsking() && len(lg.answered) == 0 && lg.store.getRecord().Asked
	lg.dropAnsweredDoubts(facts)
	lacksJournal := len(facts.doubts) > 0 && (lg.store.lacksJournal() || lg.store.hasOtherJournal(root)) // it may have gone during the walk
	if lg.store.getRecord().LossAccepted {
		lg.reviewSettledFiles(facts, lacksJournal)
	}
	l := lg.weighLoss(facts)
	l.lacksJournal = lacksJournal
	l.askedBeforeRestart = askedBeforeRestart
	verdict := judgeLoss(l)
	lg.unasked = nil
	if verdict == lossIsOrdinary && l.measure().IsOfMost() {
		lg.unasked = facts.doubts
	}
	if verdict != lossIsOrdinary {
		if !facts.whole { // more may have vanished, which the answer must cover as well
			return errInterrupted
		}
		lg.syncer.Log.Info("changes of a synced folder wait for an answer", "dir", lg.dir, "why", verdict)
		lg.askAbout(facts, l)
	}
	if lg.answering != "" {
		lg.applyAnswer(root)
	}
	lg.storeQuestion()
	if lg.losses.IsAsking() && lg.store.lacksJournal() {
		return lg.newQuestion(report.KeySyncDiskMissing, "%d of %s have vanished here; its disk may be missing")
	}
	if facts.whole || lg.taken {
		lg.forgetDownloaded()
	}
	if facts.whole && len(facts.doubts) == 0 {
		lg.store.noteFilesStayed()
	}
	return nil
}

// dropAnsweredDoubts takes the changes out of facts.doubts that the user has decided about. It forgets the answers about files
// that are back.
func (lg *lossGuard) dropAnsweredDoubts(facts scanFacts) {
	maps.DeleteFunc(lg.answered, func(p names.Path, _ Answer) bool {
		_, isDoubtful := facts.doubts[p]
		return !isDoubtful && index.IsAtOrBelowAny(lg.store.state.FindLocalPath(p), facts.scope)
	})
	maps.DeleteFunc(facts.doubts, func(p names.Path, _ bool) bool { return lg.answered[p] != "" })
}

// weighLoss compares the doubts with the files that the folder has had lately.
func (lg *lossGuard) weighLoss(facts scanFacts) loss {
	now := time.Now()
	before := lg.store.state.Counted - lg.countEmptied(now)
	size := lg.losses.Weigh(facts.doubts, before, before-facts.doubts.countLost(), now)
	return loss{
		isRoutine:         lg.isRoutine(size, facts, now),
		lost:              size.Lost,
		left:              size.Left - facts.outdated,
		most:              size.Most - facts.outdated,
		askedJustNow:      size.AskedJustNow,
		fromBackup:        lg.restored,
		emptiedByCrash:    size.Lost > 0 && facts.hasLostItsData(),
		onlyDownloadsLeft: size.Lost > 0 && lg.wasEmptiedDuringDownload(facts),
	}
}

// reviewSettledFiles finds the settled files that a working folder lacks, and ends the question if its own are back.
func (lg *lossGuard) reviewSettledFiles(facts scanFacts, lacksJournal bool) {
	findArrival := func(p names.Path) losses.Arrival { return lg.store.state.Here.Get(p).Arrived }
	lg.settled = losses.SelectSettled(facts.doubts, findArrival, time.Now())
	if !lg.ofFault && !lacksJournal && lg.answering == "" {
		lg.losses.EndUnlessHoldsAny(lg.settled)
	}
}

// isRoutine reports whether a loss needs no question, even if it takes most files.
func (lg *lossGuard) isRoutine(size losses.Loss, facts scanFacts, now time.Time) bool {
	if lg.store.getRecord().LossAccepted {
		return !lg.losses.TakesMostSettled(lg.settled, func() int64 { return lg.countSettledLeft(facts, now) }, now)
	}
	size.Lost += facts.outdated // they have vanished as well
	size.Left -= facts.outdated
	return size.IsOfFew()
}

// countSettledLeft returns the number of settled files that keep some content. It leaves out those that wait for a newer version.
func (lg *lossGuard) countSettledLeft(facts scanFacts, now time.Time) (left int64) {
	for p, file := range lg.store.state.Here.All() {
		counts := state.CountsAsLossIfGone(p, file) && file.Identity.Size > 0 && file.Arrived.IsSettled(now)
		if counts && !facts.doubts[p] && lg.store.state.Get(p).ID == file.ID {
			left++
		}
	}
	return left
}

// countEmptied returns the number of files that were emptied lately, and are still empty.
func (lg *lossGuard) countEmptied(now time.Time) int64 {
	if lg.losses.IsMostOutdated(now) {
		clear(lg.emptied)
	}
	maps.DeleteFunc(lg.emptied, func(p names.Path, _ bool) bool {
		file := lg.store.state.Here.Get(p)
		return file.ID.IsZero() || file.Identity.Size > 0
	})
	return int64(len(lg.emptied))
}

// wasEmptiedDuringDownload reports whether all files from before the last downloads were deleted. The files that have arrived
// since then must not outweigh them.
func (lg *lossGuard) wasEmptiedDuringDownload(facts scanFacts) bool {
	if len(lg.added) == 0 {
		return false
	}
	earlier := lg.store.state.Counted
	lost := facts.doubts.countLost()
	for p := range lg.added {
		if state.CountsAsLossIfGone(p, lg.store.state.Here.Get(p)) {
			earlier--
		}
		if facts.doubts[p] {
			lost--
		}
	}
	for _, g := range facts.gone {
		if !g.deleted && !lg.added[g.path] && state.CountsAsLossIfGone(g.path, g.was) {
			earlier--
		}
	}
	return lost > 0 && lost >= earlier
}

// askAbout opens a question about the doubts, or widens the open one.
func (lg *lossGuard) askAbout(facts scanFacts, l loss) {
	if !lg.losses.IsAsking() {
		lg.of = l.left + l.lost + facts.outdated
		lg.before = l.measure().CountEarlier()
		lg.ofBackup = l.fromBackup && !l.measure().IsOfMost()
		lg.ofCrash = l.emptiedByCrash
		lg.ofFault = false
	}
	lg.ofFault = lg.ofFault || l.mayBeFault()
	lg.losses.Ask(facts.doubts, l.left, time.Now())
}

func (lg *lossGuard) applyAnswer(root *os.Root) {
	accepts := lg.answering == Accept || lg.answering == acceptVanished
	isOfWork := lg.losses.IsAsking() && !lg.ofBackup && !lg.ofCrash
	if accepts && isOfWork {
		lg.store.saveLossAccepted()
	}
	for p := range lg.losses.Asked {
		lg.answered[p] = lg.answering
		lg.since[p] = time.Time{} // due at once
		if lg.store.lacksRules(root, p) {
			lg.answered[p] = Restore
		}
	}
	lg.losses.NoteAnswer()
	lg.forgetDownloaded()
	lg.store.noteFolderStays()
}

// storeQuestion records whether a restart must ask again. It must also do so if files that the user wants back may not be entered
// yet, for example because they are in use, because it forgets the answer.
func (lg *lossGuard) storeQuestion() {
	isRestoring := slices.Contains(slices.Collect(maps.Values(lg.answered)), Restore)
	lg.store.saveQuestionPending(lg.losses.IsAsking() || isRestoring)
}

// dropAskedChanges returns the changes of a scan without those that the question is about. Deleted files that the user wants back
// count as only missing, so that they are downloaded again.
func (lg *lossGuard) dropAskedChanges(found []*foundFile, gone []goneFile) ([]*foundFile, []goneFile) {
	stays := map[names.Path]bool{}
	for p := range lg.losses.Asked {
		for ; p != "." && !stays[p]; p = index.Parent(p) {
			stays[p] = true
		}
	}
	gone = slices.DeleteFunc(gone, func(g goneFile) bool { return stays[g.path] })
	found = slices.DeleteFunc(found, func(e *foundFile) bool { return stays[e.path] && !e.info.IsDir() })
	restores := map[names.Path]bool{}
	for i, g := range gone {
		if lg.isWantedBack(g.path) || restores[g.path] {
			gone[i].deleted = false
			restores[index.Parent(g.path)] = true
		}
	}
	return found, gone
}

// deletionDelaysMax is the number of delays that a deletion waits while more files vanish.
const deletionDelaysMax = 6

// trackPendingDeletions records when files have vanished, and forgets those that are back. It returns a function that reports
// whether a deletion is due. A deletion is due after the given delay, because programs remove a file for a moment while they save
// it. While more files vanish, a deletion waits up to six times as long. So if everything is removed slowly, the user is asked
// before any deletion reaches other devices.
func (lg *lossGuard) trackPendingDeletions(vanished map[names.Path]bool, delay time.Duration) (due func(names.Path) bool) {
	now := time.Now()
	lg.delayed = false
	maps.DeleteFunc(lg.since, func(p names.Path, _ time.Time) bool { return !vanished[p] })
	for p := range vanished {
		if _, known := lg.since[p]; !known {
			lg.since[p] = now
			lg.last = now
		}
	}
	return func(p names.Path) bool {
		return now.Sub(lg.last) >= delay || now.Sub(lg.since[p]) >= deletionDelaysMax*delay
	}
}

// noteDelay records that the scan leaves a deleted or emptied file to a later one.
func (lg *lossGuard) noteDelay() { lg.delayed = true }

// noteEntered records that a scan has entered what is at a path.
func (lg *lossGuard) noteEntered(p names.Path) {
	delete(lg.since, p)
	if lg.settled[p] && !lg.isAnswered(p) {
		lg.losses.NoteSettledLoss(time.Now())
	}
	if lg.unasked[p] && !lg.isAnswered(p) {
		lg.unaskedEntered = append(lg.unaskedEntered, p)
	}
}

// takeUnaskedLoss returns the files that the last scan has entered as part of a loss of most files, without a question.
func (lg *lossGuard) takeUnaskedLoss() []names.Path {
	lost := lg.unaskedEntered
	lg.unaskedEntered = nil
	return lost
}

// noteEmptied records that a scan has entered the loss of all bytes of a file.
func (lg *lossGuard) noteEmptied(p names.Path) { lg.emptied[p] = true }

// noteDeparture records that a file has left this disk, although the user has not deleted it here.
func (lg *lossGuard) noteDeparture() { lg.losses.NoteDeparture() }

// forgetEnteredAnswers keeps only the answers about the files that a scan has left for a later one.
func (lg *lossGuard) forgetEnteredAnswers(isLeftForLater func(names.Path) bool) {
	maps.DeleteFunc(lg.answered, func(p names.Path, _ Answer) bool { return !isLeftForLater(p) })
	lg.storeQuestion()
}

// followRename keeps the question about a file, or its answer, when another device renames the file's directory.
func (lg *lossGuard) followRename(from, to names.Path) {
	lg.losses.NoteRename(from, to)
	if answer := lg.answered[from]; answer != "" {
		lg.answered[to] = answer
		delete(lg.answered, from)
	}
}

// noteDownloaded records a file that was saved where there was none.
func (lg *lossGuard) noteDownloaded(p names.Path) {
	if lg.added == nil {
		lg.added = map[names.Path]bool{}
		lg.store.saveAddedSince(lg.store.state.Here.Get(p).Identity.Ctime)
	}
	lg.added[p] = true
	lg.taken = false
}

// noteBuilt follows noteDownloaded for files that were placed with their directories. Such files keep the ctimes of their download, of
// which this is the earliest.
func (lg *lossGuard) noteBuilt(ctime int64) {
	if ctime > 0 && ctime < lg.store.getRecord().AddedSince {
		lg.store.saveAddedSince(ctime)
	}
}

func (lg *lossGuard) noteDownloadedBeforeCrash(p names.Path) {
	if lg.added == nil {
		lg.added = map[names.Path]bool{}
	}
	lg.added[p] = true
}

func (lg *lossGuard) forgetDownloaded() {
	lg.added = nil
	lg.store.saveAddedSince(0)
}

// noteNotificationsTaken records that the next scan knows all changes up to now.
func (lg *lossGuard) noteNotificationsTaken() { lg.taken = true }

// holds reports whether the change of an entry waits for the user's answer.
func (lg *lossGuard) holds(p names.Path) bool { return lg.losses.Holds(p) }

// isAnswered reports whether the user has decided about a change that is not entered yet.
func (lg *lossGuard) isAnswered(p names.Path) bool { return lg.answered[p] != "" }

// isWantedBack reports whether the user has decided to undo such a change.
func (lg *lossGuard) isWantedBack(p names.Path) bool { return lg.answered[p] == Restore }

// findQuestion returns the question that holds back some files, or nil.
func (lg *lossGuard) findQuestion() error {
	if lg.fromBackup > 0 || (lg.losses.IsAsking() && lg.ofBackup) {
		differ := lg.fromBackup + losses.Count(lg.losses.Asked)
		text := fmt.Sprintf("the folder seems to come from a backup, and differs from the other devices in %s", report.Count(int(differ), "file"))
		return report.WithKey(question(text), report.KeySyncRestored, report.Values{"n": differ})
	}
	if lg.losses.IsAsking() {
		return lg.newQuestion(report.KeySyncMostVanished, "%d of %s have vanished here, were emptied, or were replaced by older ones")
	}
	return nil
}

// newQuestion asks about the files that are held back. format has places for the number of lost files, and for that of all files.
func (lg *lossGuard) newQuestion(key, format string) error {
	lost := losses.Count(lg.losses.Asked)
	of := max(lg.of, lost)
	text := fmt.Sprintf(format, lost, report.Count(int(of), "file"))
	if lg.before > 0 {
		text += fmt.Sprintf("; %d more went shortly before, and can be brought back from the history after your answer", lg.before)
	}
	return report.WithKey(question(text), key, report.Values{"n": lost, "of": of})
}

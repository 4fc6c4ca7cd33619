package synced

import (
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// board has what the loop shows to the user and to the other devices between two updates. Only its methods write its fields.
// status.go decides the state of the folder, and reads the board for the user.
type board struct {
	site
	store  *store
	news   chans.Bell // rings when the other devices should ask for news
	meters workProgress
	kept   placing.KeptFiles

	// store.mu guards the fields below.
	status    report.Synced
	answer    Answer              // the user's answer that the next update applies
	announced progress            // as the other devices know it
	watched   *watch.Tree         // nil while the folder does not run
	ignorable map[string]bool     // local paths whose notifications are no changes of the user
	hidden    map[names.Path]bool // see hideExcluded; the map never changes
	settled   bool                // the last update has read the disk, and has tried all that the index wants
	uncounted bool                // it has settled before its end, so status.Missing may be too low
	working   bool                // an update runs, or files are read or downloaded; not only a deletion waits
	reads     bool                // files are read beside the loop, so this device does not know yet what it has
	lostAt    int64               // the time of the newest version that was given up
	unasked   unaskedLoss
	links     linkCount
	failure   report.SyncFailure
}

// noteStart is called when the loop begins, with the tree that gets its notifications.
func (b *board) noteStart(watched *watch.Tree) {
	b.store.withLock(func() { b.watched = watched })
}

// noteEnd is called when the loop has ended.
func (b *board) noteEnd() {
	b.showNowhere(0, 0)
	b.store.withLock(func() {
		b.settled = false
		b.watched = nil
	})
}

func (b *board) showNotRunning() {
	b.store.withLock(func() {
		b.status.State = report.FollowWaiting
		b.status.Err = errNotRunning
	})
}

// showResumed withdraws the state of a loop that was stopped, because the next one has not looked at the disk yet.
func (b *board) showResumed() {
	b.store.withLock(func() {
		b.status.State = report.FollowUpdating
		b.status.Err = nil
	})
}

// showBusy ends the state "up to date" until the result of this update is known.
func (b *board) showBusy() {
	defer b.syncer.changed.Ring()
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	if b.status.State == report.FollowCurrent {
		b.status.State = report.FollowUpdating
		b.working = true
	}
}

// outcome is the result of an update; see the fields of board and of report.Synced.
type outcome struct {
	failure                 report.SyncFailure // see loop.findFailure
	state                   report.FollowState
	reason                  error
	missing, held           int64
	problems                *report.Problems
	scanEvery               time.Duration
	settled, working, reads bool
	links                   linkCount
}

// showOutcome shows the result of an update to the user and to the other devices. The caller holds mu.
func (b *board) showOutcome(o outcome) {
	b.status.State = o.state
	b.status.Err = o.reason
	b.status.Missing = o.missing
	b.status.Held = o.held
	b.status.Problems = o.problems.First
	b.status.ProblemCount = o.problems.Count
	b.status.ScanEvery = int64(o.scanEvery / time.Second)
	b.failure = o.failure
	b.settled = o.settled
	b.uncounted = false
	b.working = o.working
	b.reads = o.reads
	b.links = o.links
	b.announceProgress()
}

func (b *board) showOldSize(size int64) {
	b.store.withLock(func() { b.status.OldSize = size })
}

// showNowhere shows the files that this device has freed, and that no other one has.
func (b *board) showNowhere(files, size int64) {
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	if b.status.Nowhere != files || b.status.NowhereSize != size {
		b.status.Nowhere = files
		b.status.NowhereSize = size
		b.syncer.changed.Ring()
	}
}

// settle records, before the end of an update, that it has tried all that the index wants.
func (b *board) settle() {
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	b.uncounted = b.uncounted || !b.settled
	b.settled = true
}

// unsettle records that the index has changed. The caller holds mu.
func (b *board) unsettle() { b.settled = false }

// knowsOwnFiles reports whether other devices may ask which contents this one has. The caller holds mu.
func (b *board) knowsOwnFiles() bool { return b.settled && !b.reads }

// noteScanned is called after a scan, with the local paths whose notifications are no changes of the user. The board keeps the map.
func (b *board) noteScanned(ignorable map[string]bool) {
	b.store.withLock(func() { b.ignorable = ignorable })
}

// noteOwnWrite records that an update has changed an entry, so that the notification does not count as a change of the user.
func (b *board) noteOwnWrite(local string) {
	b.store.withLock(func() {
		if b.ignorable != nil {
			b.ignorable[local] = true
		}
	})
}

// hasUnscannedChanges reports whether the system has reported changes of the user that no scan has looked at.
func (b *board) hasUnscannedChanges() bool {
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	return b.watched != nil && b.watched.HasChanged(func(local string) bool { return !b.ignorable[local] })
}

// postUserAnswer passes an answer to the loop. It returns ErrRefused if the folder does not ask.
func (b *board) postUserAnswer(a Answer) error {
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	if b.status.State != report.FollowAsking || b.store.record.Paused {
		return newRefusal(report.KeySyncNoQuestion, "%s: there is no question to answer", names.Escape(b.dir))
	}
	b.answer = a.LimitTo(b.status.Err)
	b.status.State = report.FollowUpdating
	b.status.Err = nil
	b.wakeUp()
	return nil
}

func (b *board) forgetUserAnswer() {
	b.store.withLock(func() { b.answer = "" })
}

func (b *board) getUserAnswer() (a Answer) {
	b.store.withLock(func() { a = b.answer })
	return a
}

// progress is what the other devices can learn about this one.
type progress struct {
	stamps      uint64 // number of known stamps
	missing     int64
	behind      bool // the disk may lack something that the index has
	waits       bool // changes of the user can't be sent
	asks        bool
	failure     report.SyncFailure
	partial     bool
	early       bool // its index is; see early.go
	files, away int64
	links       linkCount
}

// measureProgress returns the present progress. The caller holds mu.
func (b *board) measureProgress() progress {
	now := progress{missing: b.status.Missing, behind: !b.settled || b.uncounted || b.status.Missing > 0,
		waits: b.status.Held > 0, asks: b.status.State == report.FollowAsking}
	now.failure = b.failure
	now.links = b.links
	now.early = b.store.record.Reading || b.store.record.EarlyStamp != index.Stamp{}
	if b.store.state != nil {
		now.partial = b.store.state.HasChoices()
		if now.partial || b.store.hasOwnRules() { // the others count what it lacks
			now.files = b.store.state.Files
			now.away = b.store.state.AwayFiles
		}
		for _, number := range b.store.state.Known {
			now.stamps += number
		}
	}
	return now
}

// announceProgress tells the other devices to ask for news, if there are any. The caller holds mu.
func (b *board) announceProgress() {
	if now := b.measureProgress(); now != b.announced {
		b.announced = now
		b.news.Ring()
	}
}

// announceChanges is announceProgress for a caller that does not hold mu.
func (b *board) announceChanges() { b.store.withLock(b.announceProgress) }

// tellProgress returns the progress for the answer to a pull. If that says "behind", the end of it will be announced. The caller
// holds mu.
func (b *board) tellProgress() messages.Summary {
	behind := b.measureProgress().behind
	b.announced.behind = b.announced.behind || behind
	answer := messages.Summary{Behind: behind, Waits: b.announced.waits, Asks: b.announced.asks, Failure: string(b.announced.failure)}
	if b.links.isKnown {
		answer.Links = new(b.links.count)
	}
	return answer
}

// listLost shows the files whose newest version was given up.
func (b *board) listLost() {
	b.store.mu.Lock()
	defer b.store.mu.Unlock()

	var lost []names.Path
	for p, v := range listUnseenLosses(b.store.state, b.store.record.LostSeen) {
		if !b.isHidden(p) {
			b.lostAt = max(b.lostAt, v.Time)
			lost = append(lost, p)
		}
	}

	slices.Sort(lost)
	b.status.Lost = int64(len(lost))
	b.status.LostPaths = lost[:min(len(lost), pathsShown)]
}

// forgetLost takes the lost files and old versions off the list.
func (b *board) forgetLost() error {
	b.store.mu.Lock()
	defer b.store.mu.Unlock()
	b.status.Lost = 0
	b.status.LostPaths = nil
	b.unasked = unaskedLoss{}
	return b.store.saveLossesSeen(b.lostAt)
}

package synced

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/history"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/inuse"
	"github.com/p2pshare/p2pshare/share/internal/synced/members"
	"github.com/p2pshare/p2pshare/share/internal/synced/messages"
	"github.com/p2pshare/p2pshare/share/internal/synced/readings"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/watch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// retryMin and retryMax are the shortest and the longest pause before a step that has failed is repeated.
	retryMin = 2 * time.Second
	retryMax = time.Minute
	// pollEvery is how often the folder is scanned if the system does not report its changes.
	pollEvery = 3 * time.Second
	// restFactor limits the time that repeated scans take: the pause is that many times as long as the scan.
	restFactor = 20
	// tidyEvery is how often old versions and the versions of deletions expire.
	tidyEvery = time.Hour
	// jumpMin is the smallest jump of the clock that begins a new run. A virtual machine may have been set back to a snapshot.
	jumpMin = time.Minute
)

// errInterrupted ends an update that the next one repeats at once.
var errInterrupted = errors.New("other changes come first")

// folder is one synced folder. One goroutine, the loop in keepUpdated, reads and writes its files and changes its state. Others
// talk to the devices, read large files, and download.
type folder struct {
	syncer  *Syncer
	id, dir string
	exclude []disk.Pattern
	wake    chan struct{} // has a value when the loop has something to do; capacity 1
	tasks   chan *task    // for the loop; unbuffered
	news    chans.Bell    // rings when the other devices should ask for news
	end     func()        // guarded by Syncer.mu: ends the goroutines and waits for them; nil: they do not run

	loopFields
	growing inuse.GrowingFiles
	kept    keptFiles
	history history.Log
	meters  workProgress

	mu         sync.Mutex // guards the fields below; the loop reads state without it
	record     state.Record
	members    members.Set
	devices    map[peer.ID]*device
	state      *state.Folder // nil until it is loaded
	inbox      []delivery
	heard      bool                  // a device has answered since the state was loaded
	retry      bool                  // a device may have content now that was missing
	settled    bool                  // the last update has read the disk, and has tried all that the index wants
	announced  progress              // as the other devices know it
	inOld      map[content.ID]string // wanted contents that were found among the old versions, with their absolute paths
	disclaimed map[names.Path]int    // see Handle.Disclaim
	answer     Answer                // the user's answer that the next update applies
	stopped    bool                  // the user has stopped syncing the folder, so nothing about it is stored any more
	status     report.Synced
	activity
}

// loopFields belong to the loop of a folder.
type loopFields struct {
	home             *os.Root // Config.Dir
	tree             *watch.Tree
	inFolder, inHome state.Journal
	system           disk.System
	key              catalog.Key     // of the folder's files in the catalog
	verified         bool            // the catalog has all files of the state, except perhaps those in unshared
	unshared         map[string]bool // by local path
	old              catalog.OldVersions
	oldMeasureAt     time.Time // when tendOldVersions runs again

	modes    modeProbe
	dirNames disk.NameCache // a scan of the whole folder empties it

	readings  *readings.Queue
	readers   *sync.WaitGroup
	downloads *jobList
	answering Answer // the user's answer that this update applies
	task      *task  // that this update runs; may be nil

	wholeScans     []time.Duration // how long the last ones took
	polledEvery    time.Duration   // 0: the system reports changes
	rereadAt       time.Time       // see retryUnreadable
	rereadPause    time.Duration
	journalGone    bool            // the journal in the folder has vanished, and is not written until a scan has found the files
	delayed        bool            // deleted or emptied files wait for their delay
	rescan         map[string]bool // the local paths for the next scan; see watch.Tree.Take
	takenAt        time.Time       // see takeNotifications
	scanTook       time.Duration   // how long the last scan took
	scanAt, tidied time.Time       // when the whole folder is scanned again; when expireOld last ran
	looked         time.Time       // when the last update began
	vanished       vanishings
	restored       bool                      // the folder comes from a backup, which may lack files; true until it is scanned
	compared       bool                      // a scan has ended since the state was loaded, so a joining device has only the files in late left
	late           map[string]bool           // local paths that the scan of a joining device had to skip
	unscanned      map[string]report.Problem // by local path

	applyAt          time.Time // when the index is applied again; zero: it is applied completely
	backlog          backlog
	pause            time.Duration
	missing          int64
	unapplied        *report.Problems
	succeeded        []string            // see update.succeeded
	fromBackup       int                 // number of files in update.restoredFiles
	firstUnavailable names.Path          // of the files that no device can send now; empty: there is none
	searched         map[content.ID]bool // missing contents that were looked for among the old versions
}

// delivery is the news of one device, for the loop.
type delivery struct {
	news   index.News
	state  *state.Folder // for which they were requested
	merged chan struct{} // closed by the loop
}

// keepInSync runs the loop of the folder, watches its disk and asks its devices for news, until ctx ends.
func (f *folder) keepInSync(ctx context.Context) {
	if f.awaitEndOfPause(ctx) != nil {
		return
	}
	f.loopFields = loopFields{tree: watch.NewTree(f.dir), inFolder: state.Journal{Name: state.JournalInFolder}, inHome: state.Journal{Name: f.id + journalSuffix},
		rescan: map[string]bool{}, late: map[string]bool{}, unscanned: map[string]report.Problem{}, unapplied: new(report.Problems), looked: time.Now(),
		readings: new(readings.Queue), readers: new(sync.WaitGroup), downloads: newJobList()}
	f.withLock(func() { f.old, f.watched = cloneOld(f.record.OldVersions), f.tree })
	var running sync.WaitGroup
	running.Go(func() { f.tree.Run(ctx) })
	running.Go(func() { f.syncer.Catalog.PreloadSynced(ctx, f.dir) }) // while the loop loads the journal
	running.Go(func() { f.keepPullingAll(ctx) })
	f.keepUpdated(ctx)
	f.downloads.stop()
	f.readers.Wait()
	f.meters.reset()
	running.Wait()
	f.withLock(func() {
		f.record.OldVersions = cloneOld(f.old)
		f.saveRecord()
		f.state, f.settled, f.inbox, f.watched = nil, false, nil, nil
	})
	if f.home != nil {
		f.home.Close()
	}
}

func cloneOld(o catalog.OldVersions) catalog.OldVersions {
	return catalog.OldVersions{Old: maps.Clone(o.Old), Clock: o.Clock}
}

func (f *folder) withLock(fn func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fn()
}

func (f *folder) wakeUp() { chans.TrySend(f.wake, struct{}{}) }

func (f *folder) keepUpdated(ctx context.Context) {
	defer f.endTask(context.Canceled)
	for {
		f.answering = f.getUserAnswer()
		err := f.updateOnce(ctx)
		if ctx.Err() != nil {
			return
		}
		if f.answering != "" { // clear the answer even after an error, or it could be applied to a later question, such as one about a missing disk
			f.withLock(func() { f.answer = "" })
		}
		f.reportUpdateResult(err)
		if f.endTask(err); f.task != nil {
			continue
		}
		if len(f.downloads.jobs) > 0 && time.Since(f.takenAt) > watch.Quiet && f.hasUnscannedChanges() {
			f.takeNotifications() // the downloads may keep the folder from becoming quiet
			f.wakeUp()
		}
		select {
		case <-f.tree.Quiet():
			f.takeNotifications()
		case t := <-f.tasks:
			f.beginTask(t)
		case <-f.wake:
		case <-time.After(f.choosePause(err)):
		case <-ctx.Done():
			return
		}
	}
}

// takeNotifications adds the changes that the system has reported to the next scan.
func (f *folder) takeNotifications() {
	if f.vanished.taken, f.takenAt = true, time.Now(); f.hasUnscannedChanges() {
		f.showBusy()
	}
	for local, written := range f.tree.Take() {
		f.rescan[local] = f.rescan[local] || written
	}
}

// choosePause returns the time until the next update if nothing happens.
func (f *folder) choosePause(err error) time.Duration {
	if err != nil && !errors.Is(err, errInterrupted) {
		return min(max(retryMin, restFactor*f.scanTook, time.Until(f.applyAt)), retryMax)
	}
	pause := min(time.Until(f.scanAt), messages.Heartbeat) // the system does not report that a disk was removed
	if !f.applyAt.IsZero() {
		pause = min(pause, time.Until(f.findApplyTime()))
	}
	if len(f.rescan) > 0 {
		pause = min(pause, max(retryMin, restFactor*f.scanTook), f.syncer.DeleteAfter)
	}
	if f.status.Held > 0 { // only the loop writes it
		pause = min(pause, max(retryMin, time.Until(f.rereadAt)))
	}
	return pause
}

// updateOnce enters the user's changes, merges the news of other devices, and makes the disk like the index. Each step is saved
// before the next one, and a crash between them leaves only work that the next scan recognizes.
func (f *folder) updateOnce(ctx context.Context) (err error) {
	root, err := f.openRootAndLoadState()
	if root != nil {
		defer root.Close()
	}
	if err != nil {
		f.rescan["."], f.verified, f.modes = false, false, modeProbe{}
		f.downloads.stop()
		return err
	}
	defer f.tendOldVersions(root)
	defer func() { f.deleteOldVersionsIfFull(root, err) }()
	f.beginRunIfClockJumped()
	f.withLock(f.trackChanges)
	f.expireOld(root)
	f.readUnknownGitIndexes(root)
	if f.getRecord().Joining && !f.mergeReceivedNews() {
		return errNoAnswer // the files here must be compared with those of the others, and not be taken for new ones
	}
	if err := f.scanChanges(ctx, root); err != nil {
		if isQuestion(err) {
			f.downloads.stop()
			f.applyAt = time.Now()
		}
		return err
	}
	f.mergeReceivedNews()
	if err := f.saveState(root); err != nil {
		return err
	}
	if err := f.applyFirstChoice(root); err != nil {
		return err
	}
	f.runTask(root)
	if err := f.placeDownloads(ctx, root); err != nil || !f.isApplyDue() {
		return err
	}
	return f.applyIndex(ctx, root)
}

func (f *folder) isApplyDue() bool {
	return !f.applyAt.IsZero() && !time.Now().Before(f.findApplyTime())
}

// isWorking reports whether files are read or downloaded beside the loop.
func (f *folder) isWorking() bool { return len(f.downloads.jobs) > 0 || !f.readings.IsEmpty() }

// openRootAndLoadState opens the folder, and loads the state if necessary. The caller closes the root, even
// after an error.
func (f *folder) openRootAndLoadState() (root *os.Root, err error) {
	if f.home == nil {
		if f.home, err = os.OpenRoot(f.syncer.Dir); err != nil {
			return nil, err
		}
	}
	if err = f.syncer.Mounts.Check(f.dir); err == nil {
		root, err = f.openDirOrAskUser()
	}
	if err = cmp.Or(f.loadStateIfNeeded(root), err); err != nil || f.verified {
		return root, err
	}
	if f.key == 0 {
		f.system = f.syncer.System.On(root)
		f.key, err = f.syncer.Catalog.OpenSynced(f.dir, f.syncer.Node.ID())
	}
	return root, disk.NoSpace(err)
}

// replaceState replaces the state with one that was loaded from a journal. If loaded is nil, the device has to join again with
// the files that it has.
func (f *folder) replaceState(loaded *state.Folder) (err error) {
	f.rescan["."], f.verified, f.applyAt, f.vanished = false, false, time.Now(), newVanishings()
	f.compared = false
	f.kept.noteAdded()  // they may have been counted while the disk was away
	defer f.news.Ring() // the streams end, because their devices believe that this one knows other stamps
	f.mu.Lock()
	defer f.mu.Unlock()
	f.state, f.heard, f.settled = cmp.Or(loaded, state.New()), false, false
	f.vanished.added = f.state.ListAddedSince(f.record.AddedSince)
	if loaded == nil && len(f.members.Changes) > 1 {
		f.record.Joining = true
		return f.saveRecord()
	}
	return nil
}

func (f *folder) getRecord() (r state.Record) {
	f.withLock(func() { r = f.record })
	return r
}

// beginRunIfClockJumped begins a new run if the clock has jumped since the last call.
func (f *folder) beginRunIfClockJumped() {
	now := time.Now()
	if (now.Round(0).Sub(f.looked.Round(0)) - now.Sub(f.looked)).Abs() > jumpMin {
		f.withLock(func() { f.state.Run = state.NewRandomRunID() })
	}
	f.looked = now
}

// mergeReceivedNews merges the news that have arrived. It reports whether another device has ever answered, or
// there is none.
func (f *folder) mergeReceivedNews() (heard bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer f.guardIgnoreFiles()()
	for _, d := range f.inbox {
		if d.state == f.state {
			if d.news.Known[f.state.Run] > f.state.Known[f.state.Run] { // this device was set back to a snapshot
				f.state.Run = state.NewRandomRunID()
			}
			f.state.Learn(d.news)
			f.reclaimGivenUp(d.news.Versions.All())
			f.heard, f.settled = true, false
		}
		close(d.merged)
	}
	if len(f.inbox) > 0 || f.retry && f.missing > 0 {
		f.applyAt, f.pause = time.Now(), 0
		f.downloads.forgetFailures()
	}
	f.inbox, f.retry = nil, false
	f.trackChanges()
	return f.heard || len(f.devices) == 0
}

// expireOld lets old versions, the history and the versions of deletions expire, at the start and then regularly.
func (f *folder) expireOld(root *os.Root) {
	ran := time.Since(f.tidied)
	if f.tidied.IsZero() {
		ran = 0
	} else if ran < min(tidyEvery, f.syncer.KeepOld) {
		return
	}
	f.tidied = time.Now()
	err := placing.ExpireOld(&f.old, root, time.Now(), ran, f.syncer.KeepOld)
	if err = errors.Join(err, f.history.Expire(f.old.Clock, f.syncer.KeepOld)); err != nil {
		f.syncer.Log.Warn("deleting old versions failed", "dir", f.dir, "err", err)
	}
	other := excludes.FindOtherSyncProgram(f.dir)
	f.withLock(func() {
		f.record.AlsoSyncedBy = other
		f.state.ForgetOldDeletions(time.Now())
		f.record.OldVersions = cloneOld(f.old)
		f.saveRecord()
	})
}

// deleteOldVersionsIfFull deletes the oldest old versions after the disk was too full for the journal.
func (f *folder) deleteOldVersionsIfFull(root *os.Root, err error) {
	if errors.Is(err, report.ErrNoSpace) {
		(&placing.Batch{Root: root, Old: &f.old}).MakeRoom(f.inFolder.Mark.Size, placing.RecentFor)
	}
}

// setLocalFile records what is on the disk at p.
func (f *folder) setLocalFile(p names.Path, now state.LocalFile) {
	f.withLock(func() { f.state.SetLocalFile(p, now) })
}

func (f *folder) makeAbsolute(local string) string {
	return filepath.Join(f.dir, filepath.FromSlash(local))
}

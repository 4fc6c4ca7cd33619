package synced

import (
	"cmp"
	"context"
	"errors"
	"os"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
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

// loop is the goroutine that reads and writes the files of a folder, and changes its state. It calls the steps in their order.
type loop struct {
	site
	store    *store
	board    *board
	exchange *exchange
	tasks    <-chan *task

	// These belong to the loop alone, and begin anew after a pause.
	schedule *schedule
	guard    *lossGuard
	disk     *localDisk
	served   *servedFiles
	unread   *unreadFiles
	old      *oldVersions
	scanner  *scanner
	updater  *updater
	task     *task     // that this update runs; may be nil
	tidied   time.Time // when expireOld last ran
	recorded time.Time // when storeRecordIfChanged last ran
	hasRest  bool      // the state has the rest of an early index, and the record does not say so yet
}

// newLoop gives each part of the loop the others that it needs.
func (f *folder) newLoop() *loop {
	l := &loop{site: f.site, store: f.store, board: f.board, exchange: f.exchange, tasks: f.tasks}
	l.schedule = &schedule{deleteAfter: f.syncer.DeleteAfter}
	l.guard = &lossGuard{site: f.site, store: f.store}
	l.disk = &localDisk{site: f.site, store: f.store, schedule: l.schedule, stignores: map[string]parsedStignore{}}
	l.served = &servedFiles{site: f.site}
	l.unread = &unreadFiles{site: f.site, problems: map[string]report.Problem{}}
	l.old = &oldVersions{site: f.site, store: f.store, board: f.board, holdings: f.holdings, served: l.served,
		record: cloneOld(f.store.getRecord().OldVersions), searched: map[content.ID]bool{}}
	l.scanner = &scanner{site: f.site, store: f.store, board: f.board, holdings: f.holdings,
		schedule: l.schedule, guard: l.guard, disk: l.disk, served: l.served, unread: l.unread, listKeepers: f.exchange.listKeepers,
		tree: watch.NewTree(f.dir), late: map[string]bool{}, offSince: f.store.getRecord().LastContact()}
	l.updater = &updater{site: f.site, store: f.store, board: f.board, holdings: f.holdings, exchange: f.exchange,
		schedule: l.schedule, guard: l.guard, disk: l.disk, served: l.served, unread: l.unread, old: l.old,
		downloads: newJobList(), unapplied: new(report.Problems)}
	return l
}

// run updates the folder, watches its disk and asks its devices for news, until ctx ends.
func (l *loop) run(ctx context.Context) {
	l.store.open()
	defer l.store.close()
	l.board.noteStart(l.scanner.tree)
	var running sync.WaitGroup
	running.Go(func() { l.scanner.tree.Run(ctx) })
	running.Go(func() { l.syncer.Catalog.PreloadSynced(ctx, l.dir) }) // while the loop loads the journal
	running.Go(func() { l.exchange.keepPullingAll(ctx) })
	running.Go(func() { l.exchange.keepCountingSoleFiles(ctx) })
	l.keepUpdated(ctx)
	l.updater.downloads.stop()
	l.scanner.readers.Wait()
	l.board.meters.reset()
	running.Wait()
	l.board.noteEnd()
	l.exchange.dropAllNews()
	l.store.noteOldVersions(l.old.record)
	l.exchange.storeDevices()
}

func (l *loop) keepUpdated(ctx context.Context) {
	defer l.endTask(context.Canceled)
	for {
		l.guard.beginUpdate(l.board.getUserAnswer())
		err := l.updateOnce(ctx)
		if ctx.Err() != nil {
			return
		}
		if l.guard.answering != "" { // clear the answer even after an error, or it could be applied to a later question, such as one about a missing disk
			l.board.forgetUserAnswer()
		}
		l.exchange.storeUnsavedContacts()
		l.reportUpdateResult(err)
		l.endTask(err)
		if l.task != nil {
			continue
		}
		if len(l.updater.downloads.jobs) > 0 && time.Since(l.scanner.takenAt) > watch.Quiet && l.board.hasUnscannedChanges() {
			l.scanner.takeNotifications() // the downloads may keep the folder from becoming quiet
			l.wakeUp()
		}
		select {
		case <-l.scanner.tree.Quiet():
			l.scanner.takeNotifications()
		case t := <-l.tasks:
			l.beginTask(t)
		case <-l.wake:
		case <-time.After(l.schedule.choosePause(time.Now(), err != nil && !errors.Is(err, errInterrupted), l.updater.findApplyTime())):
		case <-ctx.Done():
			return
		}
	}
}

// updateOnce enters the user's changes, merges the news of other devices, and makes the disk like the index. Each step is saved
// before the next one, and a crash between them leaves only work that the next scan recognizes.
func (l *loop) updateOnce(ctx context.Context) (err error) {
	root, err := l.openRootAndLoadState()
	if root != nil {
		defer root.Close()
	}
	if err != nil {
		l.schedule.scanAll()
		l.served.verified = false
		l.disk.modes = saving.DiskModes{}
		l.updater.downloads.stop()
		return err
	}
	defer l.old.tendOldVersions(root)
	defer func() { l.old.deleteOldVersionsIfFull(root, err) }()
	l.store.beginRunIfClockJumped()
	l.store.changeState(l.store.trackChanges)
	if err := l.updater.completeIntents(ctx, root); err != nil {
		return err
	}
	if !l.scanner.compared { // the first scan may take long
		l.hideExcluded(root)
	}
	defer l.hideExcluded(root)
	l.expireOld(root)
	if time.Since(l.recorded) >= recordEvery {
		l.storeRecordIfChanged()
	}
	l.store.readUnknownGitIndexes(root)
	if l.store.getRecord().Joining && !l.mergeReceivedNews() {
		return errNoAnswer // the files here must be compared with those of the others, and not be taken for new ones
	}
	if err := l.scanner.scanChanges(ctx, root); err != nil {
		if isQuestion(err) {
			l.updater.downloads.stop()
			l.schedule.applyNow()
		}
		return err
	}
	l.mergeReceivedNews()
	l.updater.adoptOrphans()
	l.updater.checkPromisedOldVersions()
	if err := l.store.saveState(root); err != nil {
		return err
	}
	if l.hasRest {
		l.hasRest = false
		l.store.saveIndexComplete()
	}
	if err := l.updater.applyFirstChoice(root); err != nil {
		return err
	}
	l.runTask(root)
	if err := l.updater.placeDownloads(ctx, root); err != nil || !l.updater.isApplyDue() {
		return err
	}
	return l.updater.applyIndex(ctx, root)
}

// openRootAndLoadState opens the folder, and loads the state if necessary. The caller closes the root, even
// after an error.
func (l *loop) openRootAndLoadState() (root *os.Root, err error) {
	if err := l.store.openHome(); err != nil {
		return nil, err
	}
	if err = l.syncer.Mounts.Check(l.dir); err == nil {
		root, err = l.guard.openDirOrAskUser()
	}
	if err = cmp.Or(l.loadStateIfNeeded(root), err); err != nil || l.served.verified {
		return root, err
	}
	if l.served.key == 0 {
		l.disk.system = l.syncer.System.On(root)
		l.scanner.holdings.uploadRules.setSystem(l.disk.system)
		l.served.key, err = l.syncer.Catalog.OpenSynced(l.dir, l.syncer.Node.ID())
	}
	return root, disk.NoSpace(err)
}

// loadStateIfNeeded loads the state at the start. It loads the state again if the journal in the folder is not the one that this
// process last wrote. root is nil if the folder can't be opened.
func (l *loop) loadStateIfNeeded(root *os.Root) error {
	l.store.checkJournalInHome()
	if root != nil && l.store.hasOtherJournal(root) {
		l.schedule.scanAll()
		if loaded, restored := l.store.loadFromFolder(root); loaded != nil {
			l.old.noteJournalIsBack()
			l.guard.noteLoaded(restored)
			return l.replaceState(loaded)
		}
		if l.store.inFolder.Fault == nil {
			l.store.noteJournalGone()
			l.old.noteIfRemoved(root)
		}
	}
	if l.store.state != nil {
		return nil
	}
	if root != nil && l.store.inFolder.Mark.ID == "" {
		l.old.noteIfRemoved(root)
		l.store.checkJournalInFolder(root) // the damage may be in the ID of the folder
	}
	loaded, err := l.store.loadFromHome()
	if err != nil {
		return err
	}
	return l.replaceState(loaded)
}

// replaceState replaces the state with one that was loaded from a journal. If loaded is nil, the device has to join again with
// the files that it has.
func (l *loop) replaceState(loaded *state.Folder) (err error) {
	l.schedule.scanAll()
	l.schedule.applyNow()
	l.served.verified = false
	l.scanner.compared = false
	l.hasRest = false
	l.board.kept.NoteAdded()  // they may have been counted while the disk was away
	defer l.board.news.Ring() // the streams end, because their devices believe that this one knows other stamps
	defer l.exchange.restartPulls()
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	l.store.replaceState(loaded)
	l.exchange.forgetHeard()
	l.board.unsettle()
	l.guard.beginWithState()
	if loaded == nil && len(l.exchange.members.Changes) > 1 {
		return l.store.saveRejoining()
	}
	return nil
}

// mergeReceivedNews merges the news that have arrived. It reports whether another device has ever answered, or
// there is none.
func (l *loop) mergeReceivedNews() (heard bool) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	if l.store.record.Reading && !l.store.record.Joining {
		return false // they may be about files that are not read yet
	}

	defer l.guard.guardIgnoreFiles()()
	inbox, retry := l.exchange.takeNews()
	for _, d := range inbox {
		if d.state == l.store.state {
			if d.isEarly && len(d.state.Known) == 0 && !l.store.record.Reading {
				l.store.saveEarlyIndex(d.news.Known)
			}
			l.hasRest = l.hasRest || d.hasRest
			l.store.learnNews(d.news, d.apartSince)
			l.exchange.noteHeard()
			l.board.unsettle()
		}
		close(d.merged)
	}
	if len(inbox) > 0 || (retry && l.updater.missing > 0) {
		l.schedule.applyAfresh()
		l.updater.downloads.forgetFailures()
	}
	l.store.trackChanges()
	return l.exchange.heard || len(l.exchange.devices) == 0
}

// expireOld lets old versions, the history and the versions of deletions expire, at the start and then regularly.
func (l *loop) expireOld(root *os.Root) {
	ran := time.Since(l.tidied)
	if l.tidied.IsZero() {
		ran = 0
	} else if ran < min(tidyEvery, l.syncer.KeepOld) {
		return
	}
	l.tidied = time.Now()
	l.old.changed = true
	err := l.old.open(root).Expire(time.Now(), ran, l.syncer.KeepOld)
	if err = errors.Join(err, l.store.history.Expire(l.old.record.Clock, l.syncer.KeepOld)); err != nil {
		l.syncer.Log.Warn("deleting old versions failed", "dir", l.dir, "err", err)
	}
	if (&placing.Batch{Archive: *l.old.open(root)}).ClearLeftovers() {
		l.board.kept.NoteAdded()
	}
	l.store.changeState(func() { l.store.state.ForgetOldDeletions(time.Now(), l.exchange.isKnownToAll) })
	l.store.noteOtherSyncProgram(excludes.FindOtherSyncProgram(l.dir))
	l.storeRecordIfChanged()
}

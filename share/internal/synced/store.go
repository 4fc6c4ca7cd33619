package synced

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/synced/history"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// store has what a folder remembers, and writes it to the disk: the record (record.go), the two journals (see state.Journal) and the
// history. The other parts may read its fields, but only its methods write them.
type store struct {
	site
	history history.Log
	links   atomic.Pointer[disk.KnownLinks] // see getLinks

	// mu is the one lock of a folder. It guards the fields below, and those of board, exchange and holdings.
	mu      sync.Mutex
	record  state.Record
	exclude []disk.Pattern // those of the record
	state   *state.Folder  // nil until it is loaded; only the loop changes it, and so reads it without mu
	stopped bool           // the user has stopped syncing the folder, so nothing about it is stored any more

	journals
	superseded supersededContents
}

// journals belong to the loop.
type journals struct {
	home             *os.Root // Config.Dir; nil until the first update
	inFolder, inHome state.Journal
	journalGone      bool      // the journal in the folder has vanished, and is not written until a scan has found the files
	looked           time.Time // when the last update began
}

// init gives a new store the record that it has on the disk, or is about to get, and the patterns of that record.
func (st *store) init(r state.Record, exclude []disk.Pattern) {
	st.record = r
	st.exclude = exclude
	st.superseded = supersededContents{}
	st.history.Path = filepath.Join(st.syncer.Dir, st.id+historySuffix)
	st.history.SetAside = st.setAsideHistory
}

func (st *store) open() {
	st.journals = journals{inFolder: state.Journal{Name: state.JournalInFolder}, inHome: state.Journal{Name: st.id + journalSuffix}, looked: time.Now()}
}

func (st *store) close() {
	st.withLock(func() { st.state = nil })
	if st.home != nil {
		st.home.Close()
	}
}

func (st *store) withLock(fn func()) {
	st.mu.Lock()
	defer st.mu.Unlock()
	fn()
}

func (st *store) hasState(s *state.Folder) (has bool) {
	st.withLock(func() { has = st.state == s })
	return has
}

// readState calls read with the state, and reports whether it is loaded. It is for other goroutines than the loop.
func (st *store) readState(read func(*state.Folder)) (loaded bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	if st.state != nil {
		read(st.state)
	}
	return st.state != nil
}

// changeState lets the loop change the state. Other goroutines see all of the change, or nothing. change holds mu.
func (st *store) changeState(change func()) { st.withLock(change) }

// replaceState begins with a state that was loaded, or with an empty one if that is nil. The caller holds mu.
func (st *store) replaceState(loaded *state.Folder) { st.state = cmp.Or(loaded, state.New()) }

// learnNews merges the news of one device into the index. The caller holds mu.
func (st *store) learnNews(news index.News, apartSince time.Time) {
	defer st.state.CatchUpSince(apartSince)()
	if news.Known[st.state.Run] > st.state.Known[st.state.Run] { // this device was set back to a snapshot
		st.state.Run = state.NewRandomRunID()
	}
	renamedTwice := findDoubleRenames(st.state, news)
	st.noteSupersededBefore(news)
	st.state.Learn(news)
	st.saveDoubleRenames(renamedTwice)
	st.reclaimGivenUp(news.Versions.All(), true)
}

// setLocalFile records what is on the disk at p.
func (st *store) setLocalFile(p names.Path, now state.LocalFile) {
	st.withLock(func() { st.state.SetLocalFile(p, now) })
}

// beginRunIfClockJumped begins a new run if the clock has jumped since the last call.
func (st *store) beginRunIfClockJumped() {
	now := time.Now()
	if (now.Round(0).Sub(st.looked.Round(0)) - now.Sub(st.looked)).Abs() > jumpMin {
		st.withLock(func() { st.state.Run = state.NewRandomRunID() })
	}
	st.looked = now
}

// openHome opens the directory of the second journal, unless it is open.
func (st *store) openHome() (err error) {
	if st.home == nil {
		st.home, err = os.OpenRoot(st.syncer.Dir)
	}
	return err
}

// checkJournalInHome has that journal written anew if it is not the one that this process last wrote.
func (st *store) checkJournalInHome() {
	if st.inHome.Current && st.inHome.ReadMark(st.home, st.id) != st.inHome.Mark {
		st.inHome.Current = false
	}
}

// checkJournalInFolder lets the next saveState set that journal aside if it is damaged.
func (st *store) checkJournalInFolder(root *os.Root) { st.inFolder.CheckFile(root, st.id) }

// hasOtherJournal reports whether the journal in the folder is not the one that this process last wrote.
func (st *store) hasOtherJournal(root *os.Root) bool {
	return st.inFolder.ReadMark(root, st.id) != st.inFolder.Mark
}

// lacksJournal reports whether the folder had no journal at the last look.
func (st *store) lacksJournal() bool { return st.inFolder.Mark == (state.JournalMark{}) }

// loadFromFolder returns the state in the folder's journal, or nil. restored is true if the other journal is newer.
func (st *store) loadFromFolder(root *os.Root) (loaded *state.Folder, restored bool) {
	loaded = st.inFolder.LoadStateBeside(root, st.id, &st.inHome, st.home)
	if loaded == nil {
		return nil, false
	}
	last := st.inHome.ReadLastCommit(st.home)
	restored = loaded.Commit < last
	loaded.Commit = max(loaded.Commit, last)
	return loaded, restored
}

// loadFromHome returns the state in the journal in the data directory, or nil. Its only error is errStoredByLater.
func (st *store) loadFromHome() (*state.Folder, error) {
	loaded := st.inHome.LoadState(st.home, st.id)
	if loaded == nil && errors.Is(st.inHome.Fault, state.ErrTooNew) {
		return nil, errStoredByLater
	}
	return loaded, nil
}

// saveState writes the changes to both journals. It returns an error only if both fail. If the journal in the folder falls behind,
// it is removed, because it would look like a restored backup. The other one stays: even if it is outdated, it tells a folder whose
// disk is missing from that of a new device.
func (st *store) saveState(root *os.Root) error {
	st.recordChanges()
	journals := [...]*state.Journal{&st.inFolder, &st.inHome}
	roots := [...]*os.Root{root, st.home}
	st.setAsideJournal(&st.inFolder, root)
	st.setAsideJournal(&st.inHome, st.home)
	if st.state.HasUnsaved() {
		st.state.Commit++
	}
	var stored [2]bool
	var failure error
	for i, j := range journals {
		if j.Current || time.Since(j.Failed) > state.JournalRest || !journals[1-i].Current {
			err := j.StoreState(roots[i], st.id, st.state)
			stored[i] = err == nil
			failure = cmp.Or(failure, err)
		}
	}
	if !stored[0] && !stored[1] {
		return disk.NoSpace(failure)
	}
	if !stored[0] {
		disk.Remove(root, st.inFolder.Name) // ignore the error: the mark makes this process ignore the file
	}
	for i, j := range journals {
		if !stored[i] {
			j.Mark = j.ReadMark(roots[i], st.id)
			j.Current = false
		}
	}
	st.withLock(st.state.MarkSaved) // it changes the tree of paths
	return nil
}

// trackChanges begins the history when the folder has a second device, and this one has the first index. The caller holds mu.
func (st *store) trackChanges() {
	hasFirstIndex := !st.record.Reading && (!st.record.Joining || st.state.Len() > 0)
	st.state.TracksChanges = hasFirstIndex && len(st.record.Members) > 1
}

// recordChanges adds the changes of the index to the history. Syncing continues if that fails.
func (st *store) recordChanges() {
	var changes []state.Replaced
	st.withLock(func() { changes = st.state.SettleChanges() })
	if !st.state.TracksChanges {
		return
	}
	if st.getRecord().EarlyStamp != (index.Stamp{}) {
		changes = slices.DeleteFunc(changes, st.isOfFirstReading)
	}
	if err := st.history.Record(st.state, changes, st.syncer.readName(), time.Now()); err != nil {
		st.syncer.Log.Warn("storing the history of a synced folder failed", "dir", st.dir, "err", err)
	}
}

// noteJournalGone keeps the journal in the folder from being written for a while. The user may be deleting the folder, which a new
// file would prevent.
func (st *store) noteJournalGone() {
	st.inFolder.Failed = time.Now()
	st.journalGone = true
}

// noteFilesStayed ends that wait, if it has lasted a moment. A scan has found all files, so only the old versions were deleted.
func (st *store) noteFilesStayed() {
	if st.journalGone && time.Since(st.inFolder.Failed) >= retryMin {
		st.inFolder.Failed = time.Time{}
		st.journalGone = false
	}
}

// noteFolderStays lets the folder get its journal back at once.
func (st *store) noteFolderStays() { st.inFolder.Failed = time.Time{} }

// awaitsLostJournal reports whether the journal in the folder has just vanished, and was not written again.
func (st *store) awaitsLostJournal() bool {
	st.journalGone = st.journalGone && !st.inFolder.Current
	return st.journalGone && time.Since(st.inFolder.Failed) < state.JournalRest
}

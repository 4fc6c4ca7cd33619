package synced

import (
	"cmp"
	"encoding/json"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/history"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// store has what a folder remembers, and writes it to the disk: the record, the two journals (see state.Journal) and the history.
type store struct {
	site
	history history.Log

	// mu is the one lock of a folder. It guards the fields below, and those of board, exchange and holdings.
	mu      sync.Mutex
	record  state.Record
	exclude []disk.Pattern // those of the record
	state   *state.Folder  // nil until it is loaded; only the loop changes it, and so reads it without mu
	stopped bool           // the user has stopped syncing the folder, so nothing about it is stored any more

	journals
}

// journals belong to the loop.
type journals struct {
	home             *os.Root // Config.Dir; nil until the first update
	inFolder, inHome state.Journal
	journalGone      bool      // the journal in the folder has vanished, and is not written until a scan has found the files
	looked           time.Time // when the last update began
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

func (st *store) getRecord() (r state.Record) {
	st.withLock(func() { r = st.record })
	return r
}

func (st *store) hasState(s *state.Folder) (has bool) {
	st.withLock(func() { has = st.state == s })
	return has
}

// saveRecord stores the record. It logs an error, because most callers can continue: the record is stored again every hour, and
// other devices have the members as well. The caller holds mu.
func (st *store) saveRecord() error {
	r := &st.record
	r.V = state.RecordVersion
	if st.state != nil {
		r.Files, r.Size, r.AwayFiles, r.AwaySize = st.state.Files, st.state.Size, st.state.AwayFiles, st.state.AwaySize
	}
	if st.stopped {
		return nil
	}
	data, err := json.Marshal(r)
	if err == nil {
		path := filepath.Join(st.syncer.Dir, st.id+recordSuffix)
		err = disk.NoSpace(disk.Change(disk.StepWrite, "", path, func() error { return osfile.WriteFile(path, data) }))
	}
	if err != nil {
		st.syncer.Log.Warn("storing a synced folder failed", "dir", st.dir, "err", err)
	} else {
		st.storeCopyOfRecord(data)
	}
	return err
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

// saveState writes the changes to both journals. It returns an error only if both fail. If the journal in the folder falls behind,
// it is removed, because it would look like a restored backup. The other one stays: even if it is outdated, it tells a folder whose
// disk is missing from that of a new device.
func (st *store) saveState(root *os.Root) error {
	st.recordChanges()
	journals, roots := [...]*state.Journal{&st.inFolder, &st.inHome}, [...]*os.Root{root, st.home}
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
			stored[i], failure = err == nil, cmp.Or(failure, err)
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
			j.Mark, j.Current = j.ReadMark(roots[i], st.id), false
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
	if err := st.history.Record(st.state, changes, st.syncer.readName(), time.Now()); err != nil {
		st.syncer.Log.Warn("storing the history of a synced folder failed", "dir", st.dir, "err", err)
	}
}

// awaitsLostJournal reports whether the journal in the folder has just vanished, and was not written again.
func (st *store) awaitsLostJournal() bool {
	st.journalGone = st.journalGone && !st.inFolder.Current
	return st.journalGone && time.Since(st.inFolder.Failed) < state.JournalRest
}

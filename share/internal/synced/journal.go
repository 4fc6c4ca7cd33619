package synced

import (
	"cmp"
	"errors"
	"os"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

// A folder has two journals; see state.Journal.

// saveState writes the changes to both journals. It returns an error only if both fail. If the journal in the folder falls behind,
// it is removed, because it would look like a restored backup. The other one stays: even if it is outdated, it tells a folder whose
// disk is missing from that of a new device.
func (f *folder) saveState(root *os.Root) error {
	f.recordChanges()
	journals, roots := [...]*state.Journal{&f.inFolder, &f.inHome}, [...]*os.Root{root, f.home}
	f.setAsideJournal(&f.inFolder, root)
	f.setAsideJournal(&f.inHome, f.home)
	if f.state.Unsaved.Len() > 0 {
		f.state.Commit++
	}
	var stored [2]bool
	var failure error
	for i, j := range journals {
		if j.Current || time.Since(j.Failed) > state.JournalRest || !journals[1-i].Current {
			err := j.StoreState(roots[i], f.id, f.state)
			stored[i], failure = err == nil, cmp.Or(failure, err)
		}
	}
	if !stored[0] && !stored[1] {
		return disk.NoSpace(failure)
	}
	if !stored[0] {
		disk.Remove(root, f.inFolder.Name) // ignore the error: the mark makes this process ignore the file
	}
	for i, j := range journals {
		if !stored[i] {
			j.Mark, j.Current = j.ReadMark(roots[i], f.id), false
		}
	}
	f.withLock(f.state.Unsaved.Clear) // it changes the tree of paths
	return nil
}

// trackChanges begins the history when the folder has a second device, and this one has the first index. The caller holds mu.
func (f *folder) trackChanges() {
	f.state.TracksChanges = len(f.members.Changes) > 1 && (!f.record.Joining || f.state.Len() > 0)
}

// recordChanges adds the changes of the index to the history. Syncing continues if that fails.
func (f *folder) recordChanges() {
	var changes []state.Replaced
	if f.withLock(func() { changes = f.state.SettleChanges() }); !f.state.TracksChanges {
		return
	}
	if err := f.history.Record(f.state, changes, f.syncer.readName(), time.Now()); err != nil {
		f.syncer.Log.Warn("storing the history of a synced folder failed", "dir", f.dir, "err", err)
	}
}

// loadStateIfNeeded loads the state at the start. It loads the state again if the journal in the folder is not the one that this
// process last wrote. root is nil if the folder can't be opened.
func (f *folder) loadStateIfNeeded(root *os.Root) error {
	if f.inHome.Current && f.inHome.ReadMark(f.home, f.id) != f.inHome.Mark {
		f.inHome.Current = false
	}
	var loaded *state.Folder
	if root != nil && f.inFolder.ReadMark(root, f.id) != f.inFolder.Mark {
		loaded, f.rescan["."] = f.inFolder.LoadStateBeside(root, f.id, &f.inHome, f.home), false
		if loaded == nil && f.inFolder.Fault == nil {
			f.inFolder.Failed, f.journalGone = time.Now(), true // the user may be deleting the folder, which a new file would prevent
		} else if loaded != nil {
			last := f.inHome.ReadLastCommit(f.home)
			f.restored = loaded.Commit < last
			loaded.Commit = max(loaded.Commit, last)
		}
	}
	if loaded == nil && f.state != nil {
		return nil
	}
	if loaded == nil && root != nil && f.inFolder.Mark.ID == "" {
		f.inFolder.CheckFile(root, f.id) // the damage may be in the ID of the folder
	}
	if loaded == nil {
		loaded = f.inHome.LoadState(f.home, f.id)
	}
	if loaded == nil && errors.Is(f.inHome.Fault, state.ErrTooNew) {
		return errStoredByLater
	}
	return f.replaceState(loaded)
}

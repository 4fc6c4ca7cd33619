package synced

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/patience"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// leaveMax is how long a device that stops tries to tell the others.
const leaveMax = 3 * time.Second

// Stop stops syncing the folder at dir. Its files and old versions stay, and so does its journal, so that deleted files
// do not come back if it joins again. Its unfinished downloads are deleted. The devices that can be reached now learn that this
// one has left, and tell the others.
func (s *Syncer) Stop(ctx context.Context, dir string) (report.Synced, error) {
	s.editing.Lock()
	defer s.editing.Unlock()
	if u, ok := s.findUnloaded(dir); ok {
		if err := os.Remove(u.path); err != nil {
			return u.describe(), err
		}
		s.removeJournalInHome(u.id)
		if u.Dir != u.path { // otherwise the folder's path is unknown
			s.deleteParts(dir)
		}
		return u.describe(), s.forgetFolder(u.id, dir)
	}
	f, err := s.findByDir(dir)
	if err != nil {
		return report.Synced{}, err
	}
	last := f.describeFolder()
	if err := f.store.removeRecord(); err != nil {
		return last, err
	}
	s.removeFolder(f)
	s.deleteParts(f.dir)
	f.endInvitations(ctx)
	f.exchange.leaveAndTellDevices(ctx)
	if last.Err == errStoredByLater || !f.lacksOwnJournal() {
		s.removeJournalInHome(f.id)
	}
	return last, s.forgetFolder(f.id, f.dir)
}

func (s *Syncer) deleteParts(dir string) {
	if err := placing.DeleteParts(dir); err != nil {
		s.Log.Warn("deleting unfinished downloads failed", "dir", dir, "err", err)
	}
}

// lacksOwnJournal reports whether the folder has files but no journal, as after a full disk. The journal in the data directory must
// then stay for a later join.
func (at *site) lacksOwnJournal() bool {
	return hasEntries(at.dir) && state.ReadFolderID(at.dir) != at.id
}

func hasEntries(dir string) bool {
	entries, _ := os.ReadDir(dir) // a directory that is gone has none
	return len(entries) > 0
}

// dropJournalOfOtherDir removes a journal that Stop has kept, unless it describes the files in dir.
func (s *Syncer) dropJournalOfOtherDir(id, dir string) {
	home, err := os.OpenRoot(s.Dir)
	if err != nil {
		return
	}
	defer home.Close()
	kept := (&state.Journal{Name: id + journalSuffix}).LoadState(home, id)
	if kept == nil {
		return
	}
	if info, err := disk.Stat(dir); err != nil || isOtherDir(kept, info) || !hasEntries(dir) {
		s.removeJournalInHome(id)
	}
}

func (s *Syncer) removeJournalInHome(id string) {
	os.Remove(filepath.Join(s.Dir, id+journalSuffix)) // ignore the error: a join deletes nothing, whatever the journal says
}

// forgetFolder removes the rest of what the data directory has about a folder.
func (s *Syncer) forgetFolder(id, dir string) error {
	s.changed.Ring()
	for _, suffix := range []string{copySuffix, historySuffix, recordSuffix + asideSuffix, copySuffix + asideSuffix, journalSuffix + asideSuffix, historySuffix + asideSuffix} {
		os.Remove(filepath.Join(s.Dir, id+suffix)) // ignore the error: the file may be missing, and does no harm
	}
	return s.removeFromCatalog(dir)
}

func (s *Syncer) removeFromCatalog(dir string) error {
	key, err := s.Catalog.OpenSynced(dir, s.Node.ID())
	if err != nil {
		return err
	}
	return s.Catalog.Remove(key)
}

func (x *exchange) leaveAndTellDevices(ctx context.Context) {
	if x.commitMemberChange(x.getMembers().NewRemoval(x.syncer.Node.ID())...) != nil {
		return // it was removed already
	}
	ctx, cancel := patience.WithTimeout(ctx, leaveMax)
	defer cancel()
	var telling sync.WaitGroup
	defer telling.Wait()
	x.store.mu.Lock()
	defer x.store.mu.Unlock()
	for p, d := range x.devices {
		addr := d.ToAddrInfo(p)
		telling.Go(func() { x.dialAndGreetDevice(ctx, addr) }) // the greeting delivers the removal; ignore the refusal that follows
	}
}

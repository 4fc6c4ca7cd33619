package synced

import (
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// A device treats an entry that it excludes as if it did not have it, whenever the rule was made. So it has no record of the entry,
// and finds a new one when the rule ends. It also withdraws the versions that the others may expect from it: it gives them up, and
// a device that has such a file reclaims it; see missing.go.

// forgetExcluded forgets the entries in the scope of the scan that a rule excludes by now.
func (s *scan) forgetExcluded() error {
	var excluded []names.Path
	for p, was := range s.state.ListInScope(s.scope) {
		if s.seen.Has(p) || was.ID.IsZero() || p == state.FolderEntry {
			continue
		}
		if isExcluded, _ := s.rules.Excludes(s.state.FindLocalPath(p), was.ID == index.Dir); isExcluded { // the walk reports the error
			excluded = append(excluded, p)
		}
	}
	return s.forgetEntries(excluded)
}

// forgetEntries ends the uploads of entries, drops their records, and withdraws their versions. If no other device has ever joined,
// the index forgets them, so that not even their names are sent.
func (s *scan) forgetEntries(paths []names.Path) error {
	if len(paths) == 0 {
		return nil
	}
	defer s.holdings.recheckUploads()

	var files []string
	for _, p := range paths {
		if index.IsFile(s.state.Here.Get(p).ID) {
			files = append(files, s.state.FindLocalPath(p))
		}
	}
	if err := s.served.unshareFiles(files); err != nil {
		return err
	}

	keepers := s.listKeepers()
	s.store.changeState(func() {
		wasAlwaysAlone := len(s.store.record.Members) == 1
		for _, p := range paths {
			was := s.state.Here.Get(p)
			s.state.SetLocalFile(p, state.LocalFile{})
			if state.CountsAsLossIfGone(p, was) && !s.guard.holds(p) {
				s.guard.noteDeparture()
			}

			switch v := s.state.Get(p); {
			case wasAlwaysAlone:
				s.state.Put(p, index.Version{})
			case index.IsFile(v.ID) && v.ID == was.ID && !keepers[v.By]:
				s.withdrawVersion(p, v)
			}
		}
	})
	return nil
}

// withdrawVersion gives up the version v of p. The caller holds mu.
func (s *scan) withdrawVersion(p names.Path, v index.Version) {
	gone := s.newDeletionVersion(v.ID)
	gone.Mode = v.Mode
	gone.GivenUp = true
	gone.Withheld = true
	s.state.Enter(p, gone)
}

// listKeepers returns the names of the other devices that free no files. Such a device can send the versions that it has entered,
// or withdraws them itself.
func (x *exchange) listKeepers() map[string]bool {
	x.store.mu.Lock()
	defer x.store.mu.Unlock()

	keepers := map[string]bool{}
	for p, d := range x.devices {
		keepers[x.members.ByPeer[p].Name] = !d.Partial
	}
	delete(keepers, x.syncer.readName())
	return keepers
}

// isKnownToAll reports whether each other device has said that it knows a stamp. The caller holds mu.
func (x *exchange) isKnownToAll(stamp index.Stamp) bool {
	for _, d := range x.devices {
		if !d.known.Has(stamp) {
			return false
		}
	}
	return true
}

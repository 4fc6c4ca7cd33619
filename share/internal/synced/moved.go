package synced

import (
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// A folder is recognized at another path by the journal in it. A copy has that journal as well, so the folder counts as moved only
// if it is no longer at its old path.

// findMovedTo returns the folder that was moved to dir, or nil.
func (s *Syncer) findMovedTo(dir string) *folder {
	id := state.ReadFolderID(dir)
	if f := s.findFolder(func(f *folder) bool { return f.id == id }); f != nil && f.dir != dir && f.hasLeftFor(dir) {
		return f
	}
	return nil
}

// hasLeftFor reports whether the folder may continue at dir. Its old path may have become a link to dir, an empty mount point, or a
// new directory that a program has made.
func (f *folder) hasLeftFor(dir string) bool {
	old, err := os.Stat(f.dir)
	if err != nil || !old.IsDir() {
		return !errors.Is(err, fs.ErrPermission)
	}
	if now, err := os.Stat(dir); err == nil && os.SameFile(old, now) {
		return true
	}
	if state.ReadFolderID(f.dir) == f.id {
		return false
	}
	entries, err := os.ReadDir(f.dir)
	return (err == nil && len(entries) == 0) || f.store.getRecord().Asked || (state.ReadFolderID(dir) == f.id && disk.IsGone(f.makeAbsolute(disk.OldDir)))
}

// moveFolder replaces f by a folder at dir, and returns it. If dir does not have the journal of f, its files are merged as in a
// join. The caller holds editing.
func (s *Syncer) moveFolder(f *folder, dir string) (*folder, error) {
	s.removeFolder(f)
	f.store.handOverRecord()
	f.exchange.storeDevices() // only updates the record in memory
	before := f.store.getRecord()
	f.board.news.Ring() // ends the streams of the other devices
	r := before
	r.Dir = dir
	r.Asked = false
	if state.ReadFolderID(dir) != f.id {
		r.Joining = true
		r.AddedSince = 0
		s.removeJournalInHome(f.id) // it describes other files
	}
	if err := s.createFolder(f.id, r); err != nil {
		if f, err := s.newFolder(f.id, before); err == nil {
			s.addFolder(f)
		}
		return nil, err
	}
	return s.findFolder(func(moved *folder) bool { return moved.id == f.id }), s.removeFromCatalog(f.dir)
}

// checkSamePatterns refuses new patterns for a folder that moves, because its files are not where they could be checked.
func (f *folder) checkSamePatterns(exclude []string) error {
	if len(exclude) > 0 && !slices.Equal(excludes.WithoutEmpty(exclude), f.store.getRecord().Exclude) {
		return newRefusal("sync.other_patterns", "the folder was moved from %s: run the command without --exclude first, and then change the patterns", names.Escape(f.dir))
	}
	return nil
}

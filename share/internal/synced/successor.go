package synced

import (
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

// A file is not deleted while its successor is missing, or the other devices would have neither. The device of the user does not
// enter the deletion before it has read the successor. The others do not carry it out before they have saved the successor.

// findSuccessors sets goneFile.next. A file that was only moved, but can't be read now, gets its last content at the new path, so
// that the other devices can move theirs.
func (s *scan) findSuccessors() {
	byInode := map[uint64]*goneFile{}
	for i, g := range s.gone {
		if g.deleted && index.IsFile(g.was.ID) && g.was.Identity.Ino != 0 {
			byInode[g.was.Identity.Ino] = &s.gone[i]
		}
	}
	for _, e := range s.found {
		now := disk.IdentityOf(e.info)
		g := byInode[now.Ino]
		if g == nil || e.info.IsDir() {
			continue
		}
		if same, _ := s.isSameFile(g.was.Identity, e.place); !same && e.now.ID != g.was.ID {
			continue
		}
		g.next = e
		moved := path.Base(g.local) == e.info.Name() || now.Size == g.was.Identity.Size && now.Mtime == g.was.Identity.Mtime
		if e.unread != nil && moved && (g.was.DiskMode == 0 || !isMoreOpen(e, g.was)) && s.state.Here.Get(e.path).ID.IsZero() && s.state.Get(e.path).ID.IsZero() {
			e.now.ID, e.now.Identity = g.was.ID, g.was.Identity
		}
	}
}

// keepFilesOfFailedUndo enters the files on this disk again that an undo was about to remove. It is called when a deleted file can't
// be brought back, because any of them may be what became of it. The caller holds mu.
func (f *folder) keepFilesOfFailedUndo() {
	for _, p := range slices.Sorted(f.state.Differing()) {
		if v := f.state.Get(p); v.ID.IsZero() && v.Cause == index.ByUndo && index.IsFile(v.Was) && v.Was == f.state.Here.Get(p).ID {
			own := f.newVersionFromLocalFile(p)
			own.Cause, own.CausedBy = index.ByUndo, v.By
			f.state.Enter(p, own)
		}
	}
	f.state.RestoreParents()
}

func isFailedUndo(v index.Version) bool { return v.GivenUp && v.ID.IsZero() && v.Cause == index.ByUndo }

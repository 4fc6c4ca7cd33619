package synced

import (
	"iter"
	"path"
	"slices"

	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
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
		moved := path.Base(g.local) == e.info.Name() || (now.Size == g.was.Identity.Size && now.Mtime == g.was.Identity.Mtime)
		if e.unread != nil && moved && (g.was.DiskMode == 0 || !isMoreOpen(e, g.was)) && s.state.Here.Get(e.path).ID.IsZero() && s.state.Get(e.path).ID.IsZero() {
			e.now.ID = g.was.ID
			e.now.Identity = g.was.Identity
		}
	}
}

// keepFilesOfFailedUndo enters the files on this disk again that an undo was about to remove. It is called when a deleted file can't
// be brought back, because any of them may be what became of it. The caller holds mu.
func (st *store) keepFilesOfFailedUndo() {
	for _, p := range slices.Sorted(st.state.Differing()) {
		if v := st.state.Get(p); v.ID.IsZero() && v.Cause == index.ByUndo && index.IsFile(v.Was) && v.Was == st.state.Here.Get(p).ID {
			own := st.newVersionFromLocalFile(p)
			own.Cause = index.ByUndo
			own.CausedBy = v.By
			st.state.Enter(p, own)
		}
	}
	st.state.RestoreParents()
}

func isFailedUndo(v index.Version) bool { return v.GivenUp && v.ID.IsZero() && v.Cause == index.ByUndo }

// awaitedFiles are the files that an update has not saved.
type awaitedFiles struct {
	paths map[names.Path]bool
	files placing.Awaited

	undone bool // an undo is to bring back a deleted one
}

// collectAwaited returns those of the wanted files that are not on the disk.
func collectAwaited(s *state.Folder, wanted []names.Path) awaitedFiles {
	a := awaitedFiles{paths: map[names.Path]bool{}}
	for _, p := range wanted {
		v := s.Get(p)
		was := s.Here.Get(p)
		if !index.IsFile(v.ID) || v.ID == was.ID {
			continue
		}
		a.paths[p] = true
		a.files.Add(p, v.ID, v.By, was.ID.IsZero())
		if was.ID.IsZero() || index.IsInGitDir(p) {
			a.undone = a.undone || v.Cause == index.ByUndo
		}
	}
	return a
}

// followRenames yields the paths that the file at p has had since, in order. The renames may form a circle.
func followRenames(get func(names.Path) index.Version, p names.Path) iter.Seq[names.Path] {
	return func(yield func(names.Path) bool) {
		seen := map[names.Path]bool{}
		for next := get(p).Next; next != "" && !seen[next] && yield(next); next = get(next).Next {
			seen[next] = true
		}
	}
}

// lacksSuccessor reports whether the deleted file at p may live on in one that has not arrived.
func (a awaitedFiles) lacksSuccessor(s *state.Folder, p names.Path) bool {
	v := s.Get(p)
	was := s.Here.Get(p)
	if !index.IsFile(was.ID) {
		return false
	}
	for next := range followRenames(s.Get, p) {
		if a.paths[next] {
			return true
		}
	}
	isPartOfUndo := a.undone && v.Cause == index.ByUndo
	return isPartOfUndo || a.files.HasSuccessorOf(p, v.By, was.ID, v.Was)
}

package renames

import (
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/names"
)

// Awaited are the files that an update has not saved.
type Awaited struct {
	paths    map[names.Path]bool
	contents map[content.ID]bool
	alike    map[string]Likenesses // of the new ones, by the device that has made them
	offline  map[string]bool       // the devices that have made a new one which nobody can send now
	undone   bool                  // an undo is to bring back a deleted one
}

// CollectAwaited returns those of the wanted files that are not on the disk. The maps say why some can't be downloaded.
func CollectAwaited(s *state.Folder, wanted []names.Path, tooLarge, unavailable map[names.Path]bool) Awaited {
	a := Awaited{map[names.Path]bool{}, map[content.ID]bool{}, map[string]Likenesses{}, map[string]bool{}, false}
	for _, p := range wanted {
		v, was := s.Get(p), s.Here.Get(p)
		if !index.IsFile(v.ID) || v.ID == was.ID {
			continue
		}
		if a.paths[p], a.contents[v.ID] = true, true; !was.ID.IsZero() && !index.IsInGitDir(p) {
			continue
		}
		if a.alike[v.By] == nil {
			a.alike[v.By] = Likenesses{}
		}
		a.alike[v.By].Add(p, !tooLarge[p]) // the user may be deleting similar files to make room
		a.undone = a.undone || v.Cause == index.ByUndo
		a.offline[v.By] = a.offline[v.By] || unavailable[p]
	}
	return a
}

// renamesMax is the number of renames of one file that are followed.
const renamesMax = 100

// LacksSuccessor reports whether the deleted file at p may live on in one that has not arrived.
func (a Awaited) LacksSuccessor(s *state.Folder, p names.Path) bool {
	v, was := s.Get(p), s.Here.Get(p)
	if !index.IsFile(was.ID) {
		return false
	}
	for next, i := v.Next, 0; next != "" && i < renamesMax; next, i = s.Get(next).Next, i+1 {
		if a.paths[next] {
			return true
		}
	}
	return a.contents[was.ID] || a.contents[v.Was] || a.offline[v.By] || a.alike[v.By].Has(p) || a.undone && v.Cause == index.ByUndo
}

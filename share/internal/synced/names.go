package synced

import (
	"path"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Names that this disk does not allow, or does not distinguish, are changed here, and keep their spelling in the index.

// nameKey is the same for two names in a directory if this disk can't have both.
func (u *update) nameKey(dir names.Path, name string) string {
	if u.disk.system.FoldCase {
		return string(dir) + "/" + names.Caseless(name)
	}
	return string(dir) + "/" + names.Normalize(name)
}

func (u *update) collectTakenNames(wanted []names.Path) {
	dirs := map[names.Path]bool{}
	for _, p := range wanted {
		if u.state.Here.Get(p) == (state.LocalFile{}) && (u.disk.system.FoldCase || len(u.state.Renamed) > 0) {
			dirs[index.Parent(p)] = true
		}
	}
	u.taken = map[string]names.Path{}
	for dir := range dirs {
		for p := range u.state.Here.In(dir) {
			u.taken[u.nameKey(dir, u.state.FindLocalName(p))] = p
		}
	}
}

// reserveName chooses the name of a new entry on this disk. If it differs from that in the index, it is recorded before the entry
// is saved, so that the entry never looks like a new one. The result is false if the name is still used by an entry that is about
// to be removed.
func (u *update) reserveName(p names.Path) (reserved bool) {
	if u.state.Here.Get(p) != (state.LocalFile{}) {
		return true
	}
	dir := index.Parent(p)
	allowed, _ := u.disk.system.Name(names.Name(path.Base(string(p))))
	for number := 1; ; number++ {
		name := disk.NumberedName(allowed, number)
		other, taken := u.taken[u.nameKey(dir, name)]
		taken = taken && other != p // an attempt to rename a directory may have reserved it
		if taken && u.state.Get(other).ID.IsZero() {
			return false
		}
		if owner := index.JoinPath(dir, name); !taken && (owner == p || u.state.Get(owner).ID.IsZero()) {
			u.taken[u.nameKey(dir, name)] = p
			u.store.setLocalFile(p, state.LocalFile{Name: state.NameIfOther(p, name)})
			return true
		}
	}
}

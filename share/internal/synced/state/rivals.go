package state

import (
	"cmp"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
)

// ListRivals returns a function that finds a version on this disk of a file that is in a conflict, or zero. Its argument is the path of the
// file or of a conflict copy.
func (s *Folder) ListRivals() (find func(names.Path) content.ID) {
	rivals := map[names.Path]content.ID{} // by the path of the original
	for _, p := range s.Copies() {
		original := index.FindOriginal(p)
		rivals[original] = cmp.Or(s.Here.Get(original).ID, s.Here.Get(p).ID, rivals[original])
	}
	return func(p names.Path) content.ID { return rivals[index.FindOriginal(p)] }
}

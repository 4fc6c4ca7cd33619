package replica

import (
	"cmp"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share/content"
)

// A name that is pinned again keeps the labels from before its unpin. So the replicas also note each device's last unpin.
// Otherwise that device would seem to rely on the name again as soon as the group's state has forgotten the unpin.

// unpinNote is the stored form of a binding without content.
type unpinNote struct {
	Lookup string      `json:"lookup"`
	By     pinset.Peer `json:"by"`
	Index  uint64      `json:"index"`
}

// collectUnpins returns the notes for a pinned content. It inherits those of the other versions, because these may go first.
func (lb *Labels) collectUnpins(view View, id content.ID, earlier []unpinNote) []unpinNote {
	notes := slices.Clone(earlier)
	for lookup := range view.State.NamesOf(id) {
		notes = append(notes, lb.findUnpinNotes(lookup)...)
		for _, b := range view.State.History(lookup) {
			if b.ID.IsZero() {
				notes = append(notes, unpinNote{lookup, b.By, b.Index})
			}
		}
	}
	return selectLastUnpins(notes)
}

// ListUnpins returns the last unpin of each device that this member has noted for a name, as bindings without content.
func (lb *Labels) ListUnpins(lookup string) (list []pinset.Binding) {
	for _, n := range selectLastUnpins(lb.findUnpinNotes(lookup)) {
		list = append(list, pinset.Binding{Name: lookup, By: n.By, Index: n.Index})
	}
	return list
}

func (lb *Labels) findUnpinNotes(lookup string) (notes []unpinNote) {
	for _, id := range lb.copies.findLabeled(lb.group, lookup) {
		p, _ := lb.copies.findPurpose(id, lb.group)
		for _, n := range p.note.Unpins {
			if n.Lookup == lookup {
				notes = append(notes, n)
			}
		}
	}
	return notes
}

// selectLastUnpins keeps one note for each name and device. It changes notes.
func selectLastUnpins(notes []unpinNote) []unpinNote {
	slices.SortFunc(notes, func(a, b unpinNote) int {
		return cmp.Or(cmp.Compare(a.Lookup, b.Lookup), cmp.Compare(a.By, b.By), cmp.Compare(b.Index, a.Index))
	})
	return slices.CompactFunc(notes, func(a, b unpinNote) bool { return a.Lookup == b.Lookup && a.By == b.By })
}

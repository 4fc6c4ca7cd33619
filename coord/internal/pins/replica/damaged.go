package replica

import (
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share/content"
)

// damagedListedMax limits the names in a member's status.
const damagedListedMax = 8

// ListDamagedNames returns the lookup forms of some pinned names of which this member has a damaged earlier version.
func (lb *Labels) ListDamagedNames(state *pinset.State) (lookups []string) {
	for _, id := range lb.copies.listDamaged() {
		for _, l := range lb.findLabels(state, id) {
			current, _ := state.Resolve(l.Lookup)
			if !current.ID.IsZero() && current.ID != id {
				lookups = append(lookups, l.Lookup)
			}
		}
	}
	slices.Sort(lookups)
	lookups = slices.Compact(lookups)
	return lookups[:min(len(lookups), damagedListedMax)]
}

func (cs *Inventory) listDamaged() (ids []content.ID) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for id, x := range cs.have {
		if x.Damaged {
			ids = append(ids, id)
		}
	}
	return ids
}

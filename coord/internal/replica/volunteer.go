package replica

import (
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
	"github.com/p2pshare/p2pshare/share/content"
)

// The plan charges a directory with its whole size, because it does not know the files. But a member may have most of them
// already, for example from a dated copy of the same folder. So if the plan has no room for a directory, the members that come
// next try to store it anyway. Their stores charge only what it adds. A member that fails deletes nothing for it, and does not
// try again.

// Volunteers reports whether this member tries to store a pin for which the plan has no room.
func (r *Replicator) Volunteers(plan *pinset.Plan, id content.ID) bool {
	pin, pinned := plan.State().Pin(id)
	if !pinned || pin.Kind != pinset.KindDir {
		return false
	}
	place, _ := plan.Place(id)
	next := place.Reserve[:min(len(place.Reserve), place.Wanted)]
	if place.Lack != pinset.LackRoom || !slices.Contains(next, r.Self) {
		return false
	}
	self, _ := plan.State().Member(r.Self)
	isNeeded := len(pin.Copies) < place.Wanted && pin.Size <= self.Capacity
	r.mu.Lock()
	hasDeclined := r.declined[id] == pin.Index
	r.mu.Unlock()
	return r.Copies.Has(id) || (isNeeded && !hasDeclined)
}

// addVolunteered adds to d the directories that this member volunteers for. Their downloads wait until the planned ones were
// tried, so that they take no room from these.
func (r *Replicator) addVolunteered(d *storeDiff, plan *pinset.Plan) {
	isBusy := r.isAnyUntried(d.missing)
	r.volunteered = map[content.ID]bool{}
	for id := range plan.ShortDirs() {
		if !r.Volunteers(plan, id) {
			continue
		}
		r.volunteered[id] = true
		d.planned[id] = true
		if !isBusy && !r.Copies.Has(id) {
			d.missing = append(d.missing, id)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.declined, func(id content.ID, index uint64) bool {
		pin, _ := plan.State().Pin(id)
		return pin.Index != index
	})
}

func (r *Replicator) decline(pin pinset.Pin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.declined[pin.ID] = pin.Index
}

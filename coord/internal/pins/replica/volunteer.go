package replica

import (
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share/content"
)

// The plan charges a directory with its whole size, because it does not know the files. But a member may have most of them
// already, for example from a dated copy of the same folder. So if the plan has no room for a directory, the members that come
// next try to store it anyway. Their stores charge only what it adds. Members also volunteer for holders that are offline: see
// standin.go. A volunteer that fails deletes nothing for the pin, and tries again only when all of it fits.

// declineMin is the shortest time until a volunteer tries a pin again.
const declineMin = 10 * time.Minute

// declinedPin is a pin for which this member has volunteered in vain.
type declinedPin struct {
	index uint64 // of the pin
	at    time.Time
}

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
	return r.Copies.Has(id) || (len(pin.Copies) < place.Wanted && r.mayFit(plan.State(), pin))
}

// mayFit reports whether it is worth trying to store a pin that the plan assigns to others.
func (r *Replicator) mayFit(state *pinset.State, pin pinset.Pin) bool {
	self, _ := state.Member(r.Self)

	r.mu.Lock()
	defer r.mu.Unlock()
	return pin.Size <= self.Capacity && r.declined[pin.ID].index != pin.Index
}

// addVolunteered adds to d the pins that this member volunteers for. Their downloads wait until the planned ones were
// tried, so that they take no room from these.
func (r *Replicator) addVolunteered(d *storeDiff, plan *pinset.Plan) {
	r.forgetDeclined(plan.State())

	ids := r.listStandIns(plan)
	for id := range plan.ShortDirs() {
		if r.Volunteers(plan, id) {
			ids = append(ids, id)
		}
	}

	isBusy := r.Problems.isAnyUntried(d.missing)
	r.volunteered = map[content.ID]bool{}
	for _, id := range ids {
		if !isBusy && !r.volunteered[id] && !r.Copies.Has(id) {
			d.missing = append(d.missing, id)
		}
		r.volunteered[id] = true
		d.planned[id] = true
	}
}

func (r *Replicator) decline(pin pinset.Pin) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.declined[pin.ID] = declinedPin{pin.Index, time.Now()}
}

func (r *Replicator) forgetDeclined(state *pinset.State) {
	r.mu.Lock()
	isEmpty := len(r.declined) == 0
	r.mu.Unlock()
	if isEmpty {
		return
	}
	usage := r.Copies.Store.Usage()

	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.declined, func(id content.ID, x declinedPin) bool {
		pin, _ := state.Pin(id)
		fits := pin.Size <= usage.Quota-usage.Used && (usage.Free < 0 || pin.Size <= usage.Free)
		return pin.Index != x.index || (fits && time.Since(x.at) >= declineMin)
	})
}

package replica

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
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

// Volunteer chooses the pins that this member stores although the plan assigns them to others. It owns these choices, and
// the pins that it has tried in vain.
type Volunteer struct {
	self     pinset.Peer
	raft     *raftnode.Node
	copies   *Inventory
	member   Member
	problems *Problems
	wakeLoop signal

	volunteered map[content.ID]bool // only used by the Replicator's loop
	standIns    standIns            // its lock is taken before mu

	mu       sync.Mutex
	declined map[content.ID]declinedPin // guarded by mu
}

func newVolunteer(c Config, problems *Problems, wakeLoop signal) *Volunteer {
	return &Volunteer{
		self:     c.Self,
		raft:     c.Raft,
		copies:   c.Copies,
		member:   c.Member,
		problems: problems,
		wakeLoop: wakeLoop,
		standIns: standIns{chosen: map[content.ID]bool{}},
		declined: map[content.ID]declinedPin{},
	}
}

// Volunteers reports whether this member tries to store a pin for which the plan has no room.
func (vo *Volunteer) Volunteers(plan *pinset.Plan, id content.ID) bool {
	pin, pinned := plan.State().Pin(id)
	if !pinned || pin.Kind != pinset.KindDir {
		return false
	}
	place, _ := plan.Place(id)
	next := place.Reserve[:min(len(place.Reserve), place.Wanted)]
	if place.Lack != pinset.LackRoom || !slices.Contains(next, vo.self) {
		return false
	}
	return vo.copies.Has(id) || (len(pin.Copies) < place.Wanted && vo.mayFit(plan.State(), pin))
}

// mayFit reports whether it is worth trying to store a pin that the plan assigns to others.
func (vo *Volunteer) mayFit(state *pinset.State, pin pinset.Pin) bool {
	self, _ := state.Member(vo.self)

	vo.mu.Lock()
	defer vo.mu.Unlock()
	return pin.Size <= self.Capacity && vo.declined[pin.ID].index != pin.Index
}

// addVolunteered adds to d the pins that this member volunteers for. Their downloads wait until the planned ones were
// tried, so that they take no room from these.
func (vo *Volunteer) addVolunteered(d *storeDiff, plan *pinset.Plan) {
	vo.forgetDeclined(plan.State())

	ids := vo.listStandIns(plan)
	for id := range plan.ShortDirs() {
		if vo.Volunteers(plan, id) {
			ids = append(ids, id)
		}
	}

	isBusy := vo.problems.isAnyUntried(d.missing)
	vo.volunteered = map[content.ID]bool{}
	for _, id := range ids {
		if !isBusy && !vo.volunteered[id] && !vo.copies.Has(id) {
			d.missing = append(d.missing, id)
		}
		vo.volunteered[id] = true
		d.planned[id] = true
	}
}

// hasVolunteered reports whether the last call of addVolunteered has added a pin.
func (vo *Volunteer) hasVolunteered(id content.ID) bool { return vo.volunteered[id] }

func (vo *Volunteer) declinePin(pin pinset.Pin) {
	vo.mu.Lock()
	defer vo.mu.Unlock()
	vo.declined[pin.ID] = declinedPin{pin.Index, time.Now()}
}

func (vo *Volunteer) forgetDeclined(state *pinset.State) {
	vo.mu.Lock()
	isEmpty := len(vo.declined) == 0
	vo.mu.Unlock()
	if isEmpty {
		return
	}
	usage := vo.copies.Store.Usage()

	vo.mu.Lock()
	defer vo.mu.Unlock()
	maps.DeleteFunc(vo.declined, func(id content.ID, x declinedPin) bool {
		pin, _ := state.Pin(id)
		fits := pin.Size <= usage.Quota-usage.Used && (usage.Free < 0 || pin.Size <= usage.Free)
		return pin.Index != x.index || (fits && time.Since(x.at) >= declineMin)
	})
}

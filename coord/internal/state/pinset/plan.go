package pinset

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

// Plan assigns the replicas of all pinned content to members. It is a pure function of a State, so all
// members compute the same plan. It is not modified later, and is safe for concurrent use.
//
//	plan := pinset.NewPlan(s.Clone())
//	plan = plan.Update(s.Clone()) // the same result as NewPlan, but faster
//
// The plan uses members that have the role storage and a capacity, and are neither away nor unproven. Each
// content has its own random order of these members (clock.go, fit.go). The orders are weighted so that each
// member gets its fair share, in proportion to its capacity. The first members that have space store the
// content, except members that would exceed their bound: 1.10 times their fair share of the content that was
// placed so far (place.go). As few replicas as possible are in the same zone. That is more important than the
// bound, so with zones a member may get more than its share.
//
// Content is placed in the order in which it was pinned. So a new pin does not move other content. If a bound
// changes, the content that was pinned last moves.
//
// The table compares two methods. Clocks are weighted rendezvous hashing, which is used here. The
// ring is consistent hashing (Karger et al. 1997), which an earlier version used. They were
// measured with 100,000 contents of 1 KiB to 1 GiB (logarithmically uniform; run the tests with
// -plan.all, and BenchmarkPlan). load is the load of the fullest member, divided by its fair
// share. moved is the number of bytes that move when the last member joins or leaves, divided by
// the number of bytes that this member stores:
//
//	                              clocks            ring of 1,024 points
//	copies  members               load   moved      load   moved
//	3       5 equal               1.010  1.000      1.014  1.000
//	3       10 equal              1.022  1.001      1.054  1.002
//	3       20 equal              1.027  1.011      1.049  1.038
//	3       20, 4 to 1            1.059  1.038      1.067  1.128
//	1       20 equal              1.064  1.056      1.072  1.022
//	1       20, 4 to 1            1.086  1.095      1.109  1.249
//	3       5, 8:4:2:1:1          1.016  1.000      1.012  1.001
//
// Both methods used the same weights and bounds. The positions on a ring are permanently unfair to some
// members by a few percent. So more content reaches a bound, and moves with each change. The time for clocks
// grows with the number of members: for content with 3 replicas, 0.5, 0.75 and 1.8 µs with 5, 20 and 100
// members. The ring takes 0.5, 0.6 and 1.0 µs.
//
// More than 1.10 times the necessary bytes move if a member stores a replica of nearly every content, or if
// both replication factors and capacities differ: up to 1.24 times with 5 members whose capacities are
// 4:3:2:1:1, and 3 replicas. No plan can avoid this for every member that might leave. Suppose that a member
// stores a fraction x of all content. When another member leaves, the first one has to get a larger share,
// but only from content that it does not have. For x above 0.76 with 2 replicas, or 0.80 with 3, the other
// members do not have enough of this content. Weights that are closer to the capacities were not better.
//
// Sources: Mirrokni, Thorup and Zadimoghaddam, "Consistent Hashing with Bounded Loads" (2018), with bytes
// instead of balls; Thaler and Ravishankar, "Using Name-Based Mappings to Increase Hit Rates" (1998), for
// rendezvous hashing.
type Plan struct {
	state   *State
	planned []Member // members that the plan uses, by descending capacity, then by peer ID
	byPeer  map[Peer]member
	entries []entry  // oldest pins first
	holders []member // members that store each content, in the order of entries
	clocks  []startedClocks
	saved   []placementProgress // copies of the progress at regular intervals, so that a change need not place all pins again
	end     placementProgress   // progress after all entries
}

// member is the index of a member in Plan.planned.
type member uint16

type entry struct {
	id    *content.ID
	index uint64 // log index of the pin
	from  uint32 // index in Plan.holders of the first member with this content
	count uint16

	isShortDir bool // a directory with fewer holders than there could be
}

func (e entry) compare(f entry) int {
	if e.index != f.index {
		return cmp.Compare(e.index, f.index)
	}
	return bytes.Compare(e.id[:], f.id[:])
}

// startedClocks has the clocks (see clock.go) that choose the members for a part of Plan.entries. The field
// first is the index at which this part begins.
type startedClocks struct {
	first int
	*clocks
}

// Placement is the plan for the replicas of one content.
type Placement struct {
	Wanted  int    // number of replicas; for ReplicasAll, the number of members in the plan
	Holders []Peer // members that should store a replica, preferred ones first; fewer than Wanted only if Lack is set
	Reserve []Peer // other members that could replace a holder, preferred ones first
	Lack    Lack
}

// Lack is the reason why content has fewer holders than wanted.
type Lack uint8

const (
	LackNone    Lack = iota
	LackMembers      // too few members store replicas
	LackRoom         // no other member has space
)

// Load is what the plan assigns to a member.
type Load struct {
	Member
	Contents int // number of replicas
	Bytes    int64
	Share    int64 // the member's fair share in bytes; see Plan
	Out      Exclusion
}

// Exclusion is the reason why the plan does not use a member.
type Exclusion uint8

const (
	OutNot      Exclusion = iota // the plan uses the member
	OutRole                      // it lacks the role storage, or has NoStore
	OutCapacity                  // it has no capacity
	OutAway                      // it has been offline for longer than the group's grace time
	OutUnproven                  // it failed most proofs
)

// NewPlan returns the plan for s. It keeps s, so pass a Clone, and do not change it later.
func NewPlan(s *State) *Plan {
	p := &Plan{state: s, planned: s.plannedMembers()}
	p.indexMembers()
	p.end = newProgress(len(p.planned))
	p.appendPins(allPinsByAge(s))
	return p
}

// SimulatePlan returns a plan for given members and pins. It uses only the ID, size, replicas and index of pins,
// and skips members without capacity or with NoStore.
func SimulatePlan(members []Member, pins []Pin) *Plan {
	s := New()
	for _, m := range members {
		s.putMember(&m)
		s.setGrantedRoles(m.Peer, RoleStorage)
	}
	for _, x := range pins {
		putRecord(s, &s.pins, &pin{ref: &x.ID, size: x.Size, index: x.Index, replicas: uint8(x.Replicas), kind: x.Kind,
			origin: newOrigin(internPeer(x.By), internSource(x.Source)), bare: true})
	}
	return NewPlan(s)
}

func (s *State) plannedMembers() (list []Member) {
	for m := range s.members.all() {
		if s.placementExclusionReason(m) == OutNot {
			list = append(list, *m)
		}
	}
	slices.SortFunc(list, func(a, b Member) int {
		return cmp.Or(cmp.Compare(b.Capacity, a.Capacity), cmp.Compare(a.Peer, b.Peer))
	})
	return list
}

func (s *State) placementExclusionReason(m *Member) Exclusion {
	switch {
	case !s.Roles(m.Peer).Has(RoleStorage):
		return OutRole
	case m.Capacity <= 0:
		return OutCapacity
	case m.Unproven:
		return OutUnproven
	case m.Away:
		return OutAway
	}
	return OutNot
}

func (p *Plan) indexMembers() {
	p.byPeer = make(map[Peer]member, len(p.planned))
	for i, m := range p.planned {
		p.byPeer[m.Peer] = member(i)
	}
}

type agedPin struct {
	index uint64
	pin   *pin
}

func comparePinsByAge(a, b agedPin) int {
	if a.index != b.index {
		return cmp.Compare(a.index, b.index)
	}
	return comparePins(a.pin, b.pin)
}

func allPinsByAge(s *State) []agedPin {
	list := make([]agedPin, 0, s.pins.length)
	for x := range s.pins.all() {
		list = append(list, agedPin{x.index, x})
	}
	slices.SortFunc(list, comparePinsByAge)
	return list
}

// appendPins adds pins to the plan. They must be newer than all pins in the plan.
func (p *Plan) appendPins(pins []agedPin) {
	w := newPlacer(p)
	for _, a := range pins {
		at := len(p.entries)
		if at%savedEvery == 0 {
			p.saved = append(p.saved, p.end.clone())
		}
		w.recalibrateIfDue(at)

		from := len(p.holders)
		p.holders = w.placePin(a.pin, p.holders)

		count := len(p.holders) - from
		isShortDir := a.pin.kind == KindDir && count < min(p.wantedReplicas(a.pin), len(p.planned))
		p.entries = append(p.entries, entry{
			id:         a.pin.ref,
			index:      a.index,
			from:       uint32(from),
			count:      uint16(count),
			isShortDir: isShortDir,
		})
	}
}

// Update returns the plan for s, based on the previous plan p. The new plan refers to s, so do not change s
// later. Update may be called only once for each plan, because the result reuses the memory of p.
//
// It takes some microseconds for each new pin, and for each pin whose replicas changed. If a pin was removed
// or changed, all newer pins are placed again, which takes up to a second for a million. If members changed,
// all pins are placed again. So do not call Update for each single change if there are many.
func (p *Plan) Update(s *State) *Plan {
	members := s.plannedMembers()
	if !slices.EqualFunc(p.planned, members, leavesPlanUnchanged) {
		return NewPlan(s)
	}

	gone, came := diffTables(&p.state.pins, &s.pins)
	gone, came = dropPlanNeutralPins(p.state, s, gone, came)
	u := *p
	u.state = s
	u.planned = members
	if len(gone)+len(came) == 0 {
		return &u
	}

	first := len(p.entries)
	for _, x := range slices.Concat(gone, came) {
		at, _ := p.findEntryIndex(x)
		first = min(first, at)
	}

	fresh := make([]agedPin, 0, len(came))
	for _, x := range came {
		fresh = append(fresh, agedPin{x.index, x})
	}
	if first < len(p.entries) {
		fresh = append(fresh, u.rewindTo(first, gone)...)
	} else {
		u.end = p.end.clone()
	}

	slices.SortFunc(fresh, comparePinsByAge)
	u.appendPins(fresh)
	return &u
}

// rewindTo removes p.entries[first] and all later entries. Placing can only continue from a saved progress, so
// the entries since that progress are removed too. rewindTo returns the pins of the removed entries, except
// those in gone.
func (p *Plan) rewindTo(first int, gone []*pin) (stay []agedPin) {
	at := first / savedEvery
	first = at * savedEvery

	went := map[content.ID]bool{}
	for _, x := range gone {
		went[x.id()] = true
	}
	for _, e := range p.entries[first:] {
		if x, pinned := p.state.findPin(*e.id); pinned && !went[*e.id] {
			stay = append(stay, agedPin{e.index, x})
		}
	}

	p.end = p.saved[at].clone()
	p.holders = slices.Clone(p.holders[:p.entries[first].from])
	p.entries = slices.Clone(p.entries[:first])
	p.saved = slices.Clone(p.saved[:at])
	for len(p.clocks) > 0 && p.clocks[len(p.clocks)-1].first >= first {
		p.clocks = slices.Clone(p.clocks[:len(p.clocks)-1])
	}
	return stay
}

// leavesPlanUnchanged reports whether the plan stays the same when a member's record changes from a to b.
func leavesPlanUnchanged(a, b Member) bool {
	return a.Peer == b.Peer && a.Capacity == b.Capacity && a.Zone == b.Zone
}

// dropPlanNeutralPins removes from both lists the pins whose change does not affect the plan. The list gone has
// the old versions of changed pins, and the list came has the new ones.
func dropPlanNeutralPins(was, is *State, gone, came []*pin) (_, _ []*pin) {
	before := map[content.ID]*pin{}
	for _, x := range gone {
		before[x.id()] = x
	}

	came = slices.DeleteFunc(came, func(x *pin) bool {
		y := before[x.id()]
		same := y != nil && x.index == y.index && x.size == y.size && x.replicas == y.replicas &&
			slices.Equal(was.slots.sortedPeers(y.unprovenSlots()), is.slots.sortedPeers(x.unprovenSlots()))
		if same {
			delete(before, x.id())
		}
		return same
	})

	gone = slices.DeleteFunc(gone, func(x *pin) bool { return before[x.id()] == nil })
	return gone, came
}

// State returns the state that the plan was made from. Do not modify it.
func (p *Plan) State() *State { return p.state }

func (p *Plan) wantedReplicas(x *pin) int {
	if x.replicas == ReplicasAll {
		return len(p.planned)
	}
	return int(x.replicas)
}

func (p *Plan) findEntryIndex(x *pin) (int, bool) {
	return slices.BinarySearchFunc(p.entries, entry{id: x.ref, index: x.index}, entry.compare)
}

func (p *Plan) plannedHolders(e *entry) []member { return p.holders[e.from:][:e.count] }

// Place returns the plan for one content, or false if it is not pinned in the plan's state.
func (p *Plan) Place(id content.ID) (Placement, bool) {
	x, pinned := p.state.findPin(id)
	if !pinned {
		return Placement{}, false
	}

	at, _ := p.findEntryIndex(x)
	holders := p.plannedHolders(&p.entries[at])
	w := Placement{Wanted: p.wantedReplicas(x)}
	for _, m := range holders {
		w.Holders = append(w.Holders, p.planned[m].Peer)
	}

	o := p.newOrder(x, at)
	for i := range p.planned {
		m, _ := o.nthRankedMember(i)
		if !slices.Contains(holders, m) && !p.state.isUnproven(x, p.planned[m].Peer) {
			w.Reserve = append(w.Reserve, p.planned[m].Peer)
		}
	}

	switch {
	case len(w.Holders) >= w.Wanted && len(p.planned) > 0: // ReplicasAll wants none if no member stores anything
	case len(w.Reserve) == 0:
		w.Lack = LackMembers
	default:
		w.Lack = LackRoom
	}
	return w, true
}

// newOrder returns the order of the members for the pin at this index of p.entries.
func (p *Plan) newOrder(x *pin, at int) (o order) {
	for _, c := range p.clocks {
		if c.first <= at {
			o.reset(c.clocks, x.placementKey())
		}
	}
	return o
}

func (s *State) isUnproven(x *pin, peer Peer) bool {
	return x.extras != nil && slices.Contains(x.unprovenSlots(), s.slots.findMemberSlot(peer))
}

// AssignedTo yields the content that a member has to store, oldest pins first.
func (p *Plan) AssignedTo(peer Peer) iter.Seq[content.ID] {
	return func(yield func(content.ID) bool) {
		m, planned := p.byPeer[peer]
		if !planned {
			return
		}
		for i := range p.entries {
			if slices.Contains(p.plannedHolders(&p.entries[i]), m) && !yield(*p.entries[i].id) {
				return
			}
		}
	}
}

// ShortDirs yields the directories that have fewer holders than the members allow, usually for lack of room.
func (p *Plan) ShortDirs() iter.Seq[content.ID] {
	return func(yield func(content.ID) bool) {
		for i := range p.entries {
			if p.entries[i].isShortDir && !yield(*p.entries[i].id) {
				return
			}
		}
	}
}

// Loads returns what the plan assigns to each member of the group, sorted by peer ID.
func (p *Plan) Loads() []Load {
	contents := make([]int, len(p.planned))
	for _, m := range p.holders {
		contents[m]++
	}
	fair := fairShares(memberCapacities(p.planned), p.end.classes)

	var list []Load
	for m := range p.state.members.all() {
		l := Load{Member: *m, Out: p.state.placementExclusionReason(m)}
		if at, planned := p.byPeer[m.Peer]; planned {
			l.Contents = contents[at]
			l.Bytes = p.end.loads[at]
			l.Share = int64(fair[at])
		}
		list = append(list, l)
	}
	return list
}

// Moves compares p with another plan. It returns how many pinned files and directories have different holders
// in the other plan, and how many bytes would have to be copied. Content that is in only one of the plans
// does not count.
func (p *Plan) Moves(to *Plan) (contents int, bytes int64) {
	for i, j := 0, 0; i < len(p.entries) && j < len(to.entries); {
		e := &p.entries[i]
		f := &to.entries[j]
		switch c := e.compare(*f); {
		case c < 0:
			i++
			continue
		case c > 0:
			j++
			continue
		}
		i++
		j++

		fresh := int64(0)
		for _, m := range to.plannedHolders(f) {
			if was, planned := p.byPeer[to.planned[m].Peer]; !planned || !slices.Contains(p.plannedHolders(e), was) {
				fresh++
			}
		}

		if fresh > 0 || e.count > f.count {
			x, _ := to.state.findPin(*f.id)
			contents++
			bytes += fresh * x.size
		}
	}
	return contents, bytes
}

func memberCapacities(members []Member) []int64 {
	list := make([]int64, len(members))
	for i, m := range members {
		list[i] = m.Capacity
	}
	return list
}

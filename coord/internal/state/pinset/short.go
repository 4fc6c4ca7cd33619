package pinset

import (
	"iter"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

// Shortage describes a pin that has fewer replicas than the plan has holders for it. The replicas of members that are offline
// count until their grace time is over. Those of a member that is moving them to others do not.
type Shortage struct {
	ID      content.ID
	Missing int    // number of replicas
	Awaited []Peer // holders without a replica; at least Missing
}

// Shortages yields those that a member could help with, because it is in Placement.Reserve, and has no replica.
func (p *Plan) Shortages(helper Peer) iter.Seq[Shortage] {
	return func(yield func(Shortage) bool) {
		isPlanned := make([]bool, len(p.state.slots.peers)+1)
		for _, m := range p.planned {
			isPlanned[p.state.slots.findMemberSlot(m.Peer)] = true
		}

		for x := range p.state.pins.all() {
			s, isShort := p.findShortage(x, helper, func(at slot) bool { return isPlanned[at] })
			if isShort && !yield(s) {
				return
			}
		}
	}
}

// ShortageOf is like Shortages for one content.
func (p *Plan) ShortageOf(id content.ID, helper Peer) (_ Shortage, isShort bool) {
	x, pinned := p.state.findPin(id)
	if !pinned {
		return Shortage{}, false
	}

	return p.findShortage(x, helper, func(at slot) bool {
		_, isPlanned := p.byPeer[Peer(p.state.slots.peerInSlot(at).Value())]
		return isPlanned
	})
}

func (p *Plan) findShortage(x *pin, helper Peer, isPlanned func(slot) bool) (_ Shortage, isShort bool) {
	copies := 0
	for _, at := range x.holderSlots() {
		if isPlanned(at) {
			copies++
		}
	}
	if wanted := p.wantedReplicas(x); copies >= wanted || wanted >= len(p.planned) {
		return Shortage{}, false
	}

	at, _ := p.findEntryIndex(x)
	holders := p.plannedHolders(&p.entries[at])
	hasCopy := func(peer Peer) bool { return slices.Contains(x.holderSlots(), p.state.slots.findMemberSlot(peer)) }
	self, mayStore := p.byPeer[helper]
	if copies >= len(holders) || !mayStore {
		return Shortage{}, false
	}

	isInvolved := slices.Contains(holders, self) || hasCopy(helper) || p.state.isUnproven(x, helper)
	if isInvolved {
		return Shortage{}, false
	}

	s := Shortage{ID: x.id(), Missing: len(holders) - copies}
	for _, m := range holders {
		if peer := p.planned[m].Peer; !hasCopy(peer) {
			s.Awaited = append(s.Awaited, peer)
		}
	}
	return s, true
}

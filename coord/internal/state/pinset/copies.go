package pinset

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

// slot is the number of a member in a State, from 1. Pins store their holders as slots, which take two bytes
// each, because there may be millions of pins. Encoded states and the Hash use peer IDs instead. When a
// member is removed, its slot is free for another member.
type slot uint16

// inlineMax is how many members with a replica are stored in the pin itself. If there are more, they are
// stored in pinExtras.
const inlineMax = 4

// slots maps the members of a State to their slots, and back. A slots value is not modified once a State
// contains it, because copies of the State use the same value.
type slots struct {
	peers  []shared // slot 1 is at index 0; the zero value is a free slot
	byPeer map[shared]slot
}

// withMember returns a copy of s in which p has a slot, the lowest free one. It returns s itself if p already has
// a slot.
func (s *slots) withMember(p Peer) *slots {
	peer := internPeer(p)
	if _, known := s.byPeer[peer]; known {
		return s
	}
	w := s.clone()
	free := slices.Index(w.peers, shared{})
	if free < 0 {
		free = len(w.peers)
		w.peers = append(w.peers, shared{})
	}
	w.peers[free] = peer
	w.byPeer[peer] = slot(free + 1)
	return w
}

func (s *slots) withoutMember(p Peer) *slots {
	peer := internPeer(p)
	at, known := s.byPeer[peer]
	if !known {
		return s
	}
	w := s.clone()
	w.peers[at-1] = shared{}
	delete(w.byPeer, peer)
	return w
}

func (s *slots) clone() *slots {
	w := &slots{peers: slices.Clone(s.peers), byPeer: maps.Clone(s.byPeer)}
	if w.byPeer == nil {
		w.byPeer = map[shared]slot{}
	}
	return w
}

// findMemberSlot returns the short number (slot) of the member p, or 0 if p is not a member.
func (s *slots) findMemberSlot(p Peer) slot { return s.byPeer[internPeer(p)] }

func (s *slots) peerInSlot(x slot) shared { return s.peers[x-1] }

func (s *slots) sortedPeers(of []slot) (peers []Peer) {
	for _, x := range of {
		peers = append(peers, Peer(s.peerInSlot(x).Value()))
	}
	slices.Sort(peers)
	return peers
}

// holderSlots returns the members that have a replica. Do not modify the result.
func (p *pin) holderSlots() []slot {
	if p.extras != nil && len(p.extras.holders) > 0 {
		return p.extras.holders
	}
	if n := slices.Index(p.inline[:], 0); n >= 0 {
		return p.inline[:n]
	}
	return p.inline[:]
}

// unprovenSlots returns the members that failed to prove their replica. Do not modify the result.
func (p *pin) unprovenSlots() []slot {
	if p.extras == nil {
		return nil
	}
	return p.extras.unproven
}

func (p *pin) hasReplicaInfo() bool {
	return p.inline[0] != 0 || (p.extras != nil && len(p.extras.holders)+len(p.extras.unproven) > 0)
}

// setHolders sets the members that have a replica. It may keep the given slice, so the caller must not change
// it afterwards. The pin must not be in a table yet.
func (p *pin) setHolders(list []slot) {
	p.inline = [inlineMax]slot{}
	if len(list) <= inlineMax {
		copy(p.inline[:], list)
		list = nil
	}
	if list != nil || (p.extras != nil && p.extras.holders != nil) {
		p.editExtras(func(m *pinExtras) { m.holders = list })
	}
}

// setUnproven is like setHolders, but for the members that failed to prove their replica.
func (p *pin) setUnproven(list []slot) {
	if len(list) > 0 || (p.extras != nil && p.extras.unproven != nil) {
		p.editExtras(func(m *pinExtras) { m.unproven = list })
	}
}

func withSlot(list []slot, x slot) []slot {
	if slices.Contains(list, x) {
		return list
	}
	return append(list, x)
}

func withoutSlot(list []slot, x slot) []slot {
	return slices.DeleteFunc(list, func(y slot) bool { return x == y })
}

// editReplicaHolders changes which members have a replica of some content, and which members failed to prove their
// replicas. The function change gets copies of both lists. Content that is not pinned is ignored.
func (s *State) editReplicaHolders(ids []content.ID, change func(holders, unproven []slot) (_, _ []slot)) {
	for _, id := range ids {
		old, pinned := s.findPin(id)
		if !pinned {
			continue
		}
		holders, unproven := change(slices.Clone(old.holderSlots()), slices.Clone(old.unprovenSlots()))
		if slices.Equal(holders, old.holderSlots()) && slices.Equal(unproven, old.unprovenSlots()) {
			continue
		}
		p := *old
		p.setHolders(holders)
		p.setUnproven(unproven)
		s.putPin(&p, old)
	}
}

func (c *Copies) applyTo(s *State) (_ outcome, subject string) {
	x := s.slots.findMemberSlot(c.Peer)
	judge := s.isVoter(c.By) && c.By != c.Peer
	switch {
	case c.By != c.Peer && !s.isVoter(c.By), len(c.Unproven) > 0 && !s.isVoter(c.By):
		return refusedOutcome(Denied, needsVoter), ""
	case x == 0:
		return refusedOutcome(NotFound, notMember), ""
	}
	s.editReplicaHolders(c.Gone, func(holders, unproven []slot) (_, _ []slot) { return withoutSlot(holders, x), unproven })
	s.editReplicaHolders(c.Held, func(holders, unproven []slot) (_, _ []slot) {
		if judge {
			unproven = withoutSlot(unproven, x)
		}
		if slices.Contains(unproven, x) {
			return holders, unproven
		}
		return withSlot(holders, x), unproven
	})
	s.editReplicaHolders(c.Unproven, func(holders, unproven []slot) (_, _ []slot) {
		return withoutSlot(holders, x), withSlot(unproven, x)
	})
	return done, ""
}

// dropMemberReplicas removes a member from all pins, and frees its slot. It checks each pin, which takes 0.7 s for
// a million pins on 20 members.
func (s *State) dropMemberReplicas(peer Peer) {
	x := s.slots.findMemberSlot(peer)
	var ids []content.ID
	for p := range s.pins.all() {
		if p.hasReplicaInfo() && (slices.Contains(p.holderSlots(), x) || slices.Contains(p.unprovenSlots(), x)) {
			ids = append(ids, p.id())
		}
	}
	s.editReplicaHolders(ids, func(holders, unproven []slot) (_, _ []slot) { return withoutSlot(holders, x), withoutSlot(unproven, x) })
	s.slots = s.slots.withoutMember(peer)
}

func (c *Away) applyTo(s *State) (_ outcome, subject string) {
	if !s.isVoter(c.By) {
		return refusedOutcome(Denied, needsVoter), ""
	}
	var changed []string
	set := func(peers []Peer, word string, change func(*Member)) {
		for _, p := range peers {
			old, known := s.findMember(p)
			if !known {
				continue
			}
			m := *old
			change(&m)
			if m.Away != old.Away || m.Unproven != old.Unproven {
				putRecord(s, &s.members, &m)
				changed = append(changed, word+" "+string(p))
			}
		}
	}
	set(c.Away, "away", func(m *Member) { m.Away = true })
	set(c.Back, "back", func(m *Member) { m.Away = false })
	set(c.Unproven, "unproven", func(m *Member) { m.Unproven = true })
	set(c.Proven, "proven", func(m *Member) { m.Unproven = false })
	switch len(changed) {
	case 0:
		return done, ""
	case 1:
		return done, changed[0]
	}
	return done, fmt.Sprintf("%s and %d more", changed[0], len(changed)-1)
}

func (c *Settings) applyTo(s *State) (_ outcome, subject string) {
	if !s.isAdmin(c.By) {
		return refusedOutcome(Denied, needsAdmin), ""
	}
	g := *s.group
	g.Grace = *c.Grace
	replaceRecord(s, &s.group, &g)
	return done, fmt.Sprintf("grace %s", s.Grace())
}

// readOrWriteMembers writes or reads a list of slots as sorted peer IDs.
func (c *codec) readOrWriteMembers(list *[]slot) {
	var room [2 * inlineMax]shared
	peers := room[:0]
	for _, x := range *list {
		peers = append(peers, c.slots.peerInSlot(x))
	}
	slices.SortFunc(peers, compareInterned)
	n := c.readOrWriteLength(len(peers), MembersMax)
	if c.reading {
		*list = c.readMembers(n)
		return
	}
	for i := range peers {
		c.readOrWriteInterned(&peers[i])
	}
}

func (c *codec) readMembers(n int) (list []slot) {
	var before shared
	for i := range n {
		p := c.readInterned()
		x := c.slots.byPeer[p]
		c.failOnReason(reasonUnless(x != 0, "a copy is of no member"),
			reasonUnless(i == 0 || compareInterned(before, p) < 0, "copies are not in order"))
		list = append(list, x)
		before = p
	}
	return list
}

func compareInterned(a, b shared) int { return cmp.Compare(a.Value(), b.Value()) }

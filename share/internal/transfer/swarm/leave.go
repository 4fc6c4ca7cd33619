package swarm

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// Supply is what a peer would give to the others if the source left.
type Supply int

const (
	SuppliesNothing Supply = iota // or nothing that they can rely on
	SuppliesItsGroups
	SuppliesAll
)

// Departure describes the question whether a source can leave.
type Departure struct {
	Swarm    string          // its key
	Waiting  []peer.ID       // the peers that are still downloading
	Groups   []wire.GroupKey // all of the share; nil: unknown
	SupplyOf func(peer.ID) Supply
}

// CanLeave reports whether each waiting peer can get all groups from holders that it reaches, directly or through other downloads.
func (d *Dispatcher) CanLeave(q Departure) bool {
	s := d.swarms[q.Swarm]
	if s == nil {
		return false
	}
	members := map[peer.ID]*Member{}
	for _, m := range s.members {
		members[m.device.id] = m
	}

	var dependent holderSet // the downloads that reach no whole copy
	var circles []holderSet
	for _, p := range q.Waiting {
		m := members[p]
		if m == nil {
			return false
		}
		circle, hasAll := m.findCircle(members, q.SupplyOf)
		if hasAll {
			continue
		}
		dependent.add(m.device.number)
		if !slices.Contains(circles, circle) {
			circles = append(circles, circle)
		}
	}
	return len(circles) == 0 || d.ledger.covers(s, q.Groups, circles, dependent)
}

// findCircle returns the device of m, and those whose groups can reach it. hasAll is true if one of them has a whole copy.
func (m *Member) findCircle(members map[peer.ID]*Member, supplyOf func(peer.ID) Supply) (circle holderSet, hasAll bool) {
	circle.add(m.device.number)
	for next := []*Member{m}; len(next) > 0; next = next[1:] {
		for _, l := range next[0].holders {
			if l.requestsMax == 0 || l.isUnreachable || circle.has(l.holder()) {
				continue
			}

			supply := supplyOf(l.device.id)
			if supply == SuppliesAll && !l.hasFailed { // it no longer reports, so only its answers show that it is there
				return circle, true
			}
			if other := members[l.device.id]; supply == SuppliesItsGroups && other != nil {
				circle.add(l.holder())
				next = append(next, other)
			}
		}
	}
	return circle, false
}

// covers reports whether each circle has all groups, and each dependent device at least one. A device without any may still need the
// listing, which only the source has.
func (l *ledger) covers(s *swarm, groups []wire.GroupKey, circles []holderSet, dependent holderSet) bool {
	var begun holderSet
	for _, key := range slices.Backward(groups) { // the last ones arrive last
		g := l.groups[groupID{s, key}]
		if g == nil || slices.ContainsFunc(circles, func(c holderSet) bool { return !c.overlaps(&g.held) }) {
			return false
		}
		begun.addAll(&g.held)
	}
	return dependent.countWithout(&begun) == 0
}

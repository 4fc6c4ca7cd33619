package swarm

import (
	"math/bits"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// GroupsMax is how many chunk groups a source remembers, for all swarms together. They take about 10 MiB.
const GroupsMax = 1 << 16

// ledger records which devices have the latest chunk groups.
type ledger struct {
	groups map[groupID]*group
	byAge  []*group // the oldest first
}

type groupID struct {
	swarm *swarm
	key   wire.GroupKey
}

type group struct {
	groupID
	held     holderSet
	arriving holderSet     // devices that have requested it
	askedAt  time.Duration // of the latest request
	wants    int
}

// findOrAdd makes room by forgetting the oldest group. If that one is still wanted, the result is nil.
func (l *ledger) findOrAdd(id groupID) *group {
	if g := l.groups[id]; g != nil {
		return g
	}
	if len(l.byAge) == GroupsMax {
		oldest := l.byAge[0]
		l.byAge[0], l.byAge = nil, l.byAge[1:]
		if oldest.wants > 0 {
			l.byAge = append(l.byAge, oldest)
			return nil
		}
		delete(l.groups, oldest.groupID)
	}
	if l.groups == nil {
		l.groups = map[groupID]*group{}
	}
	g := &group{groupID: id}
	l.groups[id] = g
	l.byAge = append(l.byAge, g)
	return g
}

func (l *ledger) forgetHolder(s *swarm, h wire.Holder) {
	for _, g := range l.byAge {
		if g.swarm == s {
			g.held.remove(h)
			g.arriving.remove(h)
		}
	}
}

func (l *ledger) forgetSwarm(s *swarm) {
	for _, g := range l.byAge {
		if g.swarm == s {
			delete(l.groups, g.groupID)
		}
	}
	l.byAge = slices.DeleteFunc(l.byAge, func(g *group) bool { return g.swarm == s })
	if len(l.byAge) == 0 {
		*l = ledger{} // a map never shrinks
	}
}

const holderNumbers = 256

// DevicesMax is how many devices a swarm has. Further ones download alone until there is room.
const DevicesMax = holderNumbers - 1

type holderSet [holderNumbers / 64]uint64

func (s *holderSet) add(h wire.Holder)      { s[h/64] |= 1 << (h % 64) }
func (s *holderSet) remove(h wire.Holder)   { s[h/64] &^= 1 << (h % 64) }
func (s *holderSet) has(h wire.Holder) bool { return s[h/64]&(1<<(h%64)) != 0 }

func (s *holderSet) addAll(other *holderSet) {
	for i := range s {
		s[i] |= other[i]
	}
}

func (s *holderSet) overlaps(other *holderSet) bool {
	return s[0]&other[0]|s[1]&other[1]|s[2]&other[2]|s[3]&other[3] != 0
}

func (s *holderSet) countWithout(other *holderSet) (n int) {
	for i := range s {
		n += bits.OnesCount64(s[i] &^ other[i])
	}
	return n
}

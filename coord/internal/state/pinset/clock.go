package pinset

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

// clocks determine the order in which members are chosen to store a content. Members are sorted by descending
// capacity and divided into levels (see computeFairLoadLevels). Within a level, the order is random: each member has a
// simulated alarm clock for each content, and the members whose clocks ring first store the content (see
// fitClockRates).
type clocks struct {
	seeds   []uint64 // for each member: the seed for its random numbers
	periods []uint64 // for each member: average time until its clock rings; only the ratios matter
	levels  []level
	mix     []class // for each replication factor: its fraction of all bytes when these clocks were made; see byteSharePerReplicaCount
}

// mixParts is the precision of a mix, which says how the stored bytes are divided among the replication
// factors. Its fractions are multiples of 1/mixParts. A low precision keeps the plan stable, because all
// members get new simulated clocks whenever the mix changes.
const mixParts = 16

// peerHashSeed returns a hash of the member's peer ID, as the seed for its random numbers.
func peerHashSeed(p Peer) uint64 {
	digest := sha256.Sum256([]byte("p2pshare/clock/1\x00" + string(p)))
	return binary.BigEndian.Uint64(digest[:])
}

// byteSharePerReplicaCount returns for each replication factor its fraction of all bytes, in units of 1/mixParts. It
// omits fractions that are rounded to 0.
func byteSharePerReplicaCount(classes []class) (mix []class) {
	var sum uint64
	for _, c := range classes {
		sum += c.bytes
	}

	for _, c := range classes {
		if parts := (mulDivCapped(c.bytes, 2*mixParts, max(1, sum)) + 1) / 2; parts > 0 {
			mix = append(mix, class{c.copies, parts})
		}
	}
	return mix
}

func newClocks(seeds []uint64, capacities []int64, mix []class) *clocks {
	c := &clocks{
		seeds:   seeds,
		mix:     mix,
		levels:  computeFairLoadLevels(capacities, mix),
		periods: make([]uint64, len(seeds)),
	}
	for _, l := range c.levels {
		c.computeClockPeriods(l, capacities[l.first:l.end])
	}
	return c
}

// computeClockPeriods computes c.periods for the members of one level.
func (c *clocks) computeClockPeriods(l level, capacities []int64) {
	var parts, sum, always uint64
	for _, m := range c.mix {
		parts += m.bytes
	}
	for _, capacity := range capacities {
		sum += uint64(capacity)
	}

	var classes []levelClass
	for _, m := range c.mix {
		copies := m.copies - l.first
		weight := m.bytes * (one / parts)
		switch {
		case copies >= len(capacities):
			always += weight // each member of the level stores all content of this replication factor
		case copies > 0:
			classes = append(classes, levelClass{copies, weight})
		}
	}

	rates := make([]uint64, len(capacities))
	for i, capacity := range capacities {
		share := mulDivCapped(l.share*(one/parts), uint64(capacity), sum)
		rates[i] = max(share, always+1) - always
	}

	// Without fitClockRates, large members would get less data than they should: see fit.go.
	if n := len(classes); n > 0 && classes[n-1].copies > 1 && rates[0] != rates[len(rates)-1] {
		rates = fitClockRates(rates, classes)
	}

	greatest := slices.Max(rates)
	for i, r := range rates {
		c.periods[l.first+i] = mulDivCapped(one, max(1, greatest), max(1, r))
	}

	periods := c.periods[l.first:l.end]
	shift := min(20, bits.LeadingZeros64(slices.Max(periods))) // large numbers make the rounding in mulHigh insignificant
	for i := range periods {
		periods[i] <<= shift
	}
}

// mixBits mixes the bits of x. It is the finalizer of SplitMix64.
//
// Source: Steele, Lea and Flood, "Fast Splittable Pseudorandom Number Generators" (2014), with the constants
// of Stafford's variant 13.
func mixBits(x uint64) uint64 {
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// order has the members in the order in which they are chosen to store one content. It is only computed as
// far as it is needed.
type order struct {
	clocks  *clocks
	id      uint64
	yielded []member   // the part of the order that was already computed
	level   int        // index in clocks.levels of the next level
	rings   []ringTime // members of the current level that were not chosen yet, with the time at which each is chosen
	sorted  bool
}

// ringTime is the time at which a member's simulated clock rings: see clocks.
type ringTime struct {
	at     uint64
	member member
}

func (o *order) reset(c *clocks, id *content.ID) {
	o.clocks = c
	o.id = binary.BigEndian.Uint64(id[:])
	o.yielded = o.yielded[:0]
	o.level = 0
	o.rings = o.rings[:0]
	o.sorted = false
}

func (o *order) nthRankedMember(i int) (member, bool) {
	for len(o.yielded) <= i {
		if len(o.rings) == 0 && !o.scheduleNextLevel() {
			return 0, false
		}
		o.yieldNextMember()
	}
	return o.yielded[i], true
}

// scheduleNextLevel computes when the simulated clock of each member in the next level rings. It returns false if
// there is no next level.
func (o *order) scheduleNextLevel() (found bool) {
	if o.level == len(o.clocks.levels) {
		return false
	}

	l := o.clocks.levels[o.level]
	o.level++
	o.sorted = false

	for i := l.first; i < l.end; i++ {
		// -log2 of a random number between 0 and 1 is exponentially distributed.
		age := uint64(64)<<fractionBits - log2(mixBits(o.id^o.clocks.seeds[i])|3)
		o.rings = append(o.rings, ringTime{mulHigh(age<<(64-6-fractionBits), o.clocks.periods[i]), member(i)})
	}
	return true
}

// yieldNextMember finds the member whose simulated clock rings next (see fit.go), and moves it from o.rings to
// o.yielded.
func (o *order) yieldNextMember() {
	if !o.sorted && len(o.yielded) >= sortAfter {
		slices.SortFunc(o.rings, func(a, b ringTime) int { return -compareRingTimes(a, b) })
		o.sorted = true
	}

	first := len(o.rings) - 1
	if !o.sorted {
		for i := range o.rings {
			if compareRingTimes(o.rings[i], o.rings[first]) < 0 {
				first = i
			}
		}
	}

	last := len(o.rings) - 1
	o.yielded = append(o.yielded, o.rings[first].member)
	o.rings[first] = o.rings[last]
	o.rings = o.rings[:last]
}

// order.yieldNextMember yields members in the order in which their simulated clocks ring. After sortAfter members, it
// sorts the others, because this is faster than searching for the earliest one each time.
const sortAfter = 8

func compareRingTimes(a, b ringTime) int {
	switch {
	case a.at < b.at, a.at == b.at && a.member < b.member:
		return -1
	case a == b:
		return 0
	}
	return 1
}

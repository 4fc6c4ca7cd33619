package pinset

import (
	"cmp"
	"math/bits"
	"slices"
)

// placementProgress is the result of placing content so far. It determines where the next content is placed.
type placementProgress struct {
	loads   []int64     // bytes placed on each member
	placed  uint64      // total bytes: the sum of loads
	squares uint128     // sum of the squares of the sizes of all contents
	classes []class     // sizes of the placed content by replication factor
	next    int         // index in Plan.entries at which the bounds are updated again
	bounds  []loadBound // for each member
	refit   int         // index in Plan.entries at which the clocks are checked next; see updateClocks
}

// loadBound limits the load of a member, as long as other members have space.
type loadBound struct {
	fair  uint64 // fair share, as a fraction of all bytes in units of 2^-64
	slack uint64 // bytes by which the load may exceed the fair share
}

type uint128 struct{ hi, lo uint64 }

func (w *uint128) addSquare(x uint64) {
	hi, lo := bits.Mul64(x, x)
	var carry uint64
	w.lo, carry = bits.Add64(w.lo, lo, 0)
	w.hi, carry = bits.Add64(w.hi, hi, carry)
	if carry > 0 {
		w.hi, w.lo = ^uint64(0), ^uint64(0)
	}
}

func newProgress(members int) placementProgress {
	return placementProgress{loads: make([]int64, members), bounds: make([]loadBound, members)}
}

func (p *placementProgress) clone() placementProgress {
	c := *p
	c.loads = slices.Clone(p.loads)
	c.classes = slices.Clone(p.classes)
	c.bounds = slices.Clone(p.bounds)
	return c
}

const (
	savedEvery = 4096

	overload  = 10 // a member's load may exceed its fair share by 1/overload of this share
	deviation = 2  // a load may also exceed the fair share by this many standard deviations of a random load
)

// placer chooses the members that store each content, one content after the other.
type placer struct {
	plan       *Plan
	capacities []int64
	seeds      []uint64
	zones      []int // zone of each member; nil if no two members are in the same zone
	zoneCount  int

	*placementProgress
	order  order
	chosen []bool // for each member
	inZone []int  // number of chosen members in each zone
	banned []bool // whether each member failed to prove its replica of the current content
}

func newPlacer(p *Plan) *placer {
	w := &placer{
		plan:              p,
		capacities:        memberCapacities(p.planned),
		placementProgress: &p.end,
		chosen:            make([]bool, len(p.planned)),
		banned:            make([]bool, len(p.planned)),
	}

	byName := map[string]int{}
	zones := make([]int, len(p.planned))
	for i, m := range p.planned {
		w.seeds = append(w.seeds, peerHashSeed(m.Peer))
		z, known := byName[m.Zone]
		if !known || m.Zone == "" { // each member without a zone gets a zone of its own
			z = w.zoneCount
			w.zoneCount++
			byName[m.Zone] = z
		}
		zones[i] = z
	}

	if w.zoneCount < len(zones) {
		w.zones = zones
		w.inZone = make([]int, w.zoneCount)
	}
	return w
}

// recalibrateIfDue is called before the next content is placed. The parameter at is the index of this content in
// Plan.entries. If enough content was placed since the last update, recalibrateIfDue updates the limits for each
// member's load (see updateLoadBounds) and the order in which members are chosen (see clocks).
func (w *placer) recalibrateIfDue(at int) {
	if at >= w.refit {
		w.refit = max(16, 2*at)
		w.updateClocks(at)
	}
	if at >= w.next {
		w.next = at + max(16, at/64)
		w.updateLoadBounds()
	}
}

// updateClocks adds new clocks to the plan if the mix has changed since the last clocks were made. The clocks
// choose the members for each content (see clock.go). The mix says how the bytes are divided among the
// replication factors (see mixParts).
func (w *placer) updateClocks(at int) {
	mix := byteSharePerReplicaCount(w.classes)
	if len(mix) == 0 {
		return // nothing is placed yet; the method placePin makes the first clocks (see clock.go)
	}

	clocks := w.plan.clocks
	if n := len(clocks); n > 0 && slices.Equal(clocks[n-1].mix, mix) {
		return
	}
	w.plan.clocks = append(clocks, startedClocks{at, newClocks(w.seeds, w.capacities, mix)})
}

func (w *placer) updateLoadBounds() {
	if w.placed == 0 {
		return
	}

	deviations := deviation * squareRoot(w.squares.hi, w.squares.lo)
	var once uint64 // total size of the content, not multiplied by the number of replicas
	for _, c := range w.classes {
		once += c.bytes
	}

	for i, share := range fairShares(w.capacities, w.classes) {
		part := mulDivCapped(share, one, once) // fraction of the content that the member stores
		part = mulFractions(part, one-min(part, one))
		w.bounds[i] = loadBound{
			fair:  min(mulDivCapped(share, 1<<63, w.placed), 1<<63-1) << 1,
			slack: max(share/overload, mulDivCapped(deviations, squareRoot(0, part<<fractionBits), one)),
		}
	}
}

// placePin appends the members that will store x to holders.
func (w *placer) placePin(x *pin, holders []member) []member {
	copies := min(w.plan.wantedReplicas(x), len(w.capacities))
	if copies == 0 {
		return holders
	}

	if len(w.plan.clocks) == 0 {
		mix := []class{{copies, mixParts}}
		w.plan.clocks = append(w.plan.clocks, startedClocks{len(w.plan.entries), newClocks(w.seeds, w.capacities, mix)})
	}

	w.setUnprovenExcluded(x, true)
	w.order.reset(w.plan.clocks[len(w.plan.clocks)-1].clocks, x.placementKey())
	from := len(holders)
	holders = w.chooseHolders(x.size, copies, holders)
	w.setUnprovenExcluded(x, false)

	w.addLoads(x.size, holders[from:])
	return holders
}

func (w *placer) setUnprovenExcluded(x *pin, banned bool) {
	if x.extras == nil {
		return
	}
	for _, s := range x.unprovenSlots() {
		if m, planned := w.plan.byPeer[Peer(w.plan.state.slots.peerInSlot(s).Value())]; planned {
			w.banned[m] = banned
		}
	}
}

// chooseHolders appends the members that will store content of the given size. It takes members with enough
// space in the order of w.order, with two preferences. First, the members should be in different zones. Second,
// they should stay within their bounds (see hasSpaceFor).
func (w *placer) chooseHolders(size int64, copies int, list []member) []member {
	from := len(list)
	all := w.placed + uint64(copies)*uint64(size) // can't overflow: at most MembersMax * IntMax * 2
	quota := copies
	if w.zones != nil {
		quota = (copies + w.zoneCount - 1) / w.zoneCount
	}

	for ; ; quota++ {
		for _, bounded := range [2]bool{true, false} {
			for i := 0; len(list)-from < copies; i++ {
				m, more := w.order.nthRankedMember(i)
				if !more {
					break
				}
				isZoneFull := w.zones != nil && w.inZone[w.zones[m]] >= quota
				if w.chosen[m] || w.banned[m] || isZoneFull || !w.hasSpaceFor(m, size, all, bounded) {
					continue
				}
				list = append(list, m)
				w.markChosen(m, true)
			}
		}
		if len(list)-from == copies || quota >= copies {
			break
		}
	}

	for _, m := range list[from:] {
		w.markChosen(m, false)
	}
	return list
}

func (w *placer) markChosen(m member, chosen bool) {
	w.chosen[m] = chosen
	if w.zones == nil {
		return
	}
	if chosen {
		w.inZone[w.zones[m]]++
	} else {
		w.inZone[w.zones[m]]--
	}
}

// hasSpaceFor reports whether a member has space for size bytes. If bounded is set, the member must also stay within
// its bound. The bound depends on totalBytes, the size of all placed replicas including the new ones. A member
// that has at most its fair share is always within its bound, so that even very large content can be placed.
func (w *placer) hasSpaceFor(m member, size int64, totalBytes uint64, bounded bool) bool {
	load := w.loads[m]
	if size > w.capacities[m]-load {
		return false
	}

	b := &w.bounds[m]
	fair := mulHigh(b.fair, totalBytes)
	return !bounded || uint64(load) <= fair || uint64(load+size) <= fair+b.slack
}

func (w *placer) addLoads(size int64, holders []member) {
	if len(holders) == 0 {
		return
	}

	for _, m := range holders {
		w.loads[m] += size
	}
	w.placed += uint64(len(holders)) * uint64(size)
	w.squares.addSquare(uint64(size))
	w.classes = addBytesByReplicaCount(w.classes, len(holders), uint64(size))
}

// class is all content with the same replication factor.
type class struct {
	copies int    // number of replicas, at most the number of members
	bytes  uint64 // total size of the content, not multiplied by copies
}

// level is a range of members, sorted by descending capacity, whose fair loads are proportional to their
// capacities; see computeFairLoadLevels.
type level struct {
	first, end int
	share      uint64 // total fair load of the level's members, in the same unit as class.bytes
}

// computeFairLoadLevels computes the fair load of members. capacities must be in descending order. Loads are
// proportional to capacities, with one exception: a member stores at most one replica of each content. If that limits
// the largest members, they get this maximum, and the remaining load is divided between the other members in the
// same way. Each such group of members is a level. The load relative to the capacity increases from level to
// level.
//
// The k largest members can store at most room(k), the sum of min(copies, k)*bytes over all classes. It is
// enough to check the largest members, because they reach the limit first.
//
// room and the sum of the capacities must be below 2^63.
//
// Source: Fujishige, "Lexicographically Optimal Base of a Polymatroid with Respect to a Weight Vector"
// (1980). computeFairLoadLevels is the decomposition algorithm. Here room depends only on the number of members, so a
// level is a contiguous range.
func computeFairLoadLevels(capacities []int64, classes []class) (levels []level) {
	room := func(members int) (sum uint64) {
		for _, c := range classes {
			sum += uint64(min(c.copies, members)) * c.bytes
		}
		return sum
	}

	for first := 0; first < len(capacities); {
		best := level{first: first}
		var bestCapacity, capacity uint64
		for end := first + 1; end <= len(capacities); end++ {
			capacity += uint64(capacities[end-1])
			share := room(end) - room(first)
			if best.end == 0 || isRatioLess(share, capacity, best.share, bestCapacity) {
				best.end = end
				best.share = share
				bestCapacity = capacity
			}
		}

		levels = append(levels, best)
		first = best.end
	}
	return levels
}

// isRatioLess reports whether a/b < c/d.
func isRatioLess(a, b, c, d uint64) bool {
	hi, lo := bits.Mul64(a, d)
	hi2, lo2 := bits.Mul64(c, b)
	return cmp.Or(cmp.Compare(hi, hi2), cmp.Compare(lo, lo2)) < 0
}

// fairShares returns the fair share of each member in bytes.
func fairShares(capacities []int64, classes []class) []uint64 {
	list := make([]uint64, len(capacities))
	for _, l := range computeFairLoadLevels(capacities, classes) {
		var sum uint64
		for _, c := range capacities[l.first:l.end] {
			sum += uint64(c)
		}
		for i := l.first; i < l.end; i++ {
			list[i] = mulDiv(l.share, uint64(capacities[i]), sum)
		}
	}
	return list
}

// addBytesByReplicaCount adds bytes to the class with the given number of replicas. The classes stay sorted.
func addBytesByReplicaCount(classes []class, copies int, bytes uint64) []class {
	i, found := slices.BinarySearchFunc(classes, copies, func(c class, n int) int { return cmp.Compare(c.copies, n) })
	if !found {
		classes = slices.Insert(classes, i, class{copies: copies})
	}
	classes[i].bytes += bytes
	return classes
}

// diffTables returns the records that were removed from a table, and those that were added. A replaced record
// is in both lists. Nodes that both tables share are skipped.
func diffTables[T comparable](was, is *table[T]) (gone, came []T) {
	a, b := rootAsSlice(was.root), rootAsSlice(is.root)
	da, db := depthBelow(was.root), depthBelow(is.root)

	for da > 0 || db > 0 {
		if da == db {
			a, b = symmetricDifference(a, b)
		}
		deepA, deepB := da >= db, db >= da
		if deepA {
			a = collectChildNodes(a)
			da--
		}
		if deepB {
			b = collectChildNodes(b)
			db--
		}
	}

	a, b = symmetricDifference(a, b)
	return symmetricDifference(collectLeafItems(a), collectLeafItems(b))
}

func rootAsSlice[T any](root *node[T]) []*node[T] {
	if root == nil {
		return nil
	}
	return []*node[T]{root}
}

// depthBelow returns the number of levels below n. All leaves have the same depth.
func depthBelow[T any](n *node[T]) (d int) {
	for ; n != nil && n.children != nil; n = n.children[0] {
		d++
	}
	return d
}

func collectChildNodes[T any](nodes []*node[T]) (children []*node[T]) {
	for _, n := range nodes {
		children = append(children, n.children...)
	}
	return children
}

func collectLeafItems[T any](leaves []*node[T]) (items []T) {
	for _, n := range leaves {
		items = append(items, n.items...)
	}
	return items
}

func symmetricDifference[T comparable](a, b []T) (onlyA, onlyB []T) {
	in := make(map[T]bool, len(a))
	for _, x := range a {
		in[x] = true
	}

	for _, x := range b {
		if in[x] {
			delete(in, x)
		} else {
			onlyB = append(onlyB, x)
		}
	}

	for _, x := range a {
		if in[x] {
			onlyA = append(onlyA, x)
		}
	}
	return onlyA, onlyB
}

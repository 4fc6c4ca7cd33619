package pinset

import (
	"flag"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
)

// The long simulation takes some minutes:
//
//	go test ./coord/internal/state/pinset -run Churn -churn.days 30 -churn.pins 50000 -v
var (
	// It moved 5,041 GiB per day, 1.008 of the ideal, in 129 repairs, and lost nothing.
	churnDays = flag.Int("churn.days", 3, "virtual days of TestChurn")
	churnPins = flag.Int("churn.pins", 3000, "contents of TestChurn")
	churnSeed = flag.Uint64("churn.seed", 1, "seed of TestChurn")
)

// churnSimulation has a leader and members that follow the decisions of this package, on a fake clock.
// Members store what they have downloaded, and the state has what they have reported.
type churnSimulation struct {
	*group
	rng    *rand.Rand
	now    time.Duration
	plan   *Plan
	stores []*store
	pins   map[content.ID]*bytesOf
	moved  int64 // downloaded bytes
	ideal  int64 // bytes that had to be downloaded in any case
	fresh  int   // number of the last pin
	repair []time.Duration
	broken time.Duration // when the first failure occurred that is not repaired yet; 0: none
	least  int           // smallest number of replicas of any content so far
	shape  churnShape
}

type churnShape struct {
	copies int64
	rate   int64 // download rate of a member in bytes per second
}

// bytesOf has the places where some content is stored.
type bytesOf struct {
	size   int64
	on     map[*store]bool
	source bool // the peer that pinned it still has it
}

type store struct {
	peer     Peer
	up       bool
	lost     bool // its disk is lost
	downAt   time.Duration
	returns  time.Duration
	looked   bool // it has compared its store since it came online
	queue    []Fetch
	surplus  []content.ID
	fetched  int64 // downloaded bytes of the first entry in queue
	holds    map[content.ID]bool
	reported []content.ID
	dropped  []content.ID
}

const tick = time.Minute

func newChurned(t testing.TB, seed uint64, members, pins int) *churnSimulation {
	c := &churnSimulation{group: &group{State: New(), t: t}, rng: rand.New(rand.NewPCG(seed, 1)), pins: map[content.ID]*bytesOf{}, least: 99,
		shape: churnShape{copies: 3, rate: 30 << 20}}
	c.wantOK("ann", &Found{Group: Digest{9}, Name: "office", Recovery: recoveryKey, NoStore: true})
	for range members {
		c.join()
	}
	for range pins {
		c.pin()
	}
	c.plan = NewPlan(New())
	return c
}

// wantOK is like want, but without the summaries, which are slow.
func (c *churnSimulation) wantOK(by Peer, cmd Command) {
	if r := c.do(by, cmd); r.Code != OK {
		c.t.Fatalf("%s by %s is %s", cmd.Op(), by, r.Text)
	}
}

func (c *churnSimulation) join() {
	s := &store{peer: Peer(fmt.Sprintf("12D3KooWStore%03d", len(c.stores))), up: true, holds: map[content.ID]bool{}}
	c.stores = append(c.stores, s)
	c.wantOK("ann", &SetMember{Peer: s.peer, Roles: new(RoleStorage), Capacity: new(int64(1+c.rng.IntN(3)) << 44)})
}

func (c *churnSimulation) pin() {
	c.fresh++
	var id content.ID
	for i := range id {
		id[i] = byte(c.rng.Uint32())
	}
	x := &bytesOf{size: sizes["mixed"](c.rng), on: map[*store]bool{}, source: true}
	c.pins[id] = x
	c.wantOK("ann", &SetPin{ID: id, Kind: KindFile, Size: x.size, Replicas: c.shape.copies, Expect: ExpectAny})
	c.ideal += c.shape.copies * x.size
}

// live yields the members that are online.
func (c *churnSimulation) live() iter.Seq[*store] {
	return func(yield func(*store) bool) {
		for _, s := range c.stores {
			if s.up && !yield(s) {
				return
			}
		}
	}
}

// fail makes members fail, for a while or permanently.
func (c *churnSimulation) fail(count int) {
	up := slices.Collect(c.live())
	c.rng.Shuffle(len(up), func(i, j int) { up[i], up[j] = up[j], up[i] })
	for _, s := range up[:min(count, len(up)-5)] {
		s.up = false
		s.looked = false
		s.downAt = c.now
		s.queue = nil
		s.fetched = 0
		s.returns = c.now + time.Duration(c.rng.Int64N(int64(12*time.Hour)))
		s.lost = c.rng.IntN(4) == 0
		if s.lost {
			for id := range s.holds {
				delete(c.pins[id].on, s)
				c.checkLoss(id)
			}
			s.holds = nil
		}
		if c.broken == 0 {
			c.broken = c.now
		}
	}
}

// watch does the leader's work: it reports members as away or back.
func (c *churnSimulation) watch() {
	for _, s := range c.stores {
		m, member := c.Member(s.peer)
		switch {
		case !member:
		case !s.up && !m.Away && c.now-s.downAt >= c.Grace():
			c.ideal += loadOf(c.plan, s.peer) // other members have to copy it
			c.wantOK("ann", &Away{Away: []Peer{s.peer}})
		case !s.up && s.lost && m.Away && c.now >= s.returns: // the member is replaced by a new one
			c.wantOK("ann", &Remove{Peer: s.peer})
			c.join()
			c.replan()
			c.ideal += loadOf(c.plan, c.stores[len(c.stores)-1].peer)
		case !s.up && !s.lost && c.now >= s.returns:
			s.up = true
		case s.up && m.Away:
			c.wantOK("ann", &Away{Back: []Peer{s.peer}})
		}
	}
}

// replan makes members compare their stores with the new plan.
func (c *churnSimulation) replan() {
	if c.plan.State().Index() == c.Index() {
		return
	}
	before := c.plan
	c.plan = c.plan.Update(c.Clone())
	for s := range c.live() {
		if !s.looked || !c.plan.SamePlaces(before) {
			c.compareStore(s)
		}
		s.surplus = slices.DeleteFunc(s.surplus, func(id content.ID) bool {
			may := c.plan.MayDrop(c.State, s.peer, id)
			if may {
				c.drop(s, id)
			}
			return may
		})
	}
}

// compareStore makes a member compare its store with the plan.
func (c *churnSimulation) compareStore(s *store) {
	current := content.ID{}
	if s.fetched > 0 {
		current = s.queue[0].ID
	}
	s.queue = c.plan.Fetches(c.State, s.peer, func(id content.ID) bool { return s.holds[id] })
	if len(s.queue) == 0 || s.queue[0].ID != current {
		s.fetched = 0
	}
	planned := map[content.ID]bool{}
	for id := range c.plan.AssignedTo(s.peer) {
		planned[id] = true
	}
	s.surplus = nil
	for id := range s.holds {
		if !planned[id] {
			s.surplus = append(s.surplus, id)
		}
	}
	s.looked = true
}

func (c *churnSimulation) drop(s *store, id content.ID) {
	delete(s.holds, id)
	delete(c.pins[id].on, s)
	s.dropped = append(s.dropped, id)
	if n := c.checkLoss(id); n < int(c.shape.copies) && c.broken == 0 {
		c.t.Fatalf("after %s, %s drops %s, of which %d copies are left", c.now, s.peer, id.Short(), n)
	}
}

// fetch simulates downloads for a period of time.
func (c *churnSimulation) fetch(t time.Duration) {
	for s := range c.live() {
		room := int64(t/time.Second) * c.shape.rate
		later := s.queue[:0]
		for i, f := range s.queue {
			x := c.pins[f.ID]
			if room <= 0 {
				later = append(later, s.queue[i:]...)
				break
			}
			if !c.reachable(x) {
				later = append(later, f) // retry it later
				continue
			}
			if s.fetched+room < x.size {
				s.fetched += room
				later = append(later, s.queue[i:]...)
				break
			}
			room -= x.size - s.fetched
			s.fetched = 0
			c.moved += x.size
			s.holds[f.ID] = true
			x.on[s] = true
			s.reported = append(s.reported, f.ID)
		}
		s.queue = later
	}
}

func (c *churnSimulation) reachable(x *bytesOf) bool {
	for s := range x.on {
		if s.up {
			return true
		}
	}
	return x.source
}

// report commits the members' changes in batches.
func (c *churnSimulation) report() {
	for s := range c.live() {
		for part := range slices.Chunk(s.dropped, CopiesMax) {
			c.wantOK(s.peer, &Copies{Peer: s.peer, Gone: part})
		}
		for part := range slices.Chunk(s.reported, CopiesMax) {
			c.wantOK(s.peer, &Copies{Peer: s.peer, Held: part})
		}
		for _, id := range s.reported {
			if c.Sound(id) >= int(c.shape.copies) {
				c.pins[id].source = false // the source is no longer available
			}
		}
		s.reported = nil
		s.dropped = nil
	}
}

func (c *churnSimulation) busy() bool {
	for _, s := range c.stores {
		m, member := c.Member(s.peer)
		if member && ((s.up && (len(s.queue) > 0 || m.Away)) || (!s.up && !m.Away)) {
			return true
		}
	}
	return false
}

// settle records the end of a repair when all replicas exist.
func (c *churnSimulation) settle() {
	if c.broken == 0 || c.busy() {
		return
	}
	for id := range c.pins {
		if n := c.Sound(id); n < int(c.shape.copies) {
			return
		}
	}
	c.repair = append(c.repair, c.now-c.broken)
	c.broken = 0
}

// checkLoss returns the number of remaining replicas after one was lost. It fails if there are none.
func (c *churnSimulation) checkLoss(id content.ID) int {
	n := len(c.pins[id].on)
	if !c.pins[id].source {
		c.least = min(c.least, n)
		if n == 0 {
			c.t.Fatalf("after %s, %s is lost", c.now, id.Short())
		}
	}
	return n
}

func (c *churnSimulation) step() {
	c.watch()
	c.replan()
	c.fetch(tick)
	c.report()
	c.settle()
	c.now += tick
}

// run simulates the time until then. If there is nothing to do, it jumps to the next event.
func (c *churnSimulation) run(until time.Duration) {
	next := c.now + time.Hour
	for c.now < until {
		if c.now >= next {
			next = c.now + time.Duration(c.rng.ExpFloat64()*float64(3*time.Hour))
			if c.broken == 0 { // fewer failures than replicas, and only one repair at a time
				c.fail(1 + c.rng.IntN(int(c.shape.copies)-1))
			}
			for range 20 {
				c.pin()
			}
		}
		c.step()
		if !c.busy() && c.plan.State().Index() == c.Index() {
			event := next
			for _, s := range c.stores {
				if _, member := c.Member(s.peer); member && !s.up {
					event = min(event, s.returns)
				}
			}
			c.now = max(c.now, min(event, until))
		}
	}
}

func TestChurn(t *testing.T) {
	testset.Long(t, "simulates days")
	start := time.Now()
	c := newChurned(t, *churnSeed, 20, *churnPins)
	c.replan()
	for c.busy() { // make the first replicas
		c.step()
	}
	c.moved = 0
	c.ideal = 0
	c.now = 0
	end := time.Duration(*churnDays) * 24 * time.Hour
	c.run(end)
	slices.Sort(c.repair)
	if len(c.repair) < *churnDays {
		t.Fatalf("seed %d: %d repairs in %d days", *churnSeed, len(c.repair), *churnDays)
	}
	gib := func(n int64) float64 { return float64(n) / (1 << 30) / end.Hours() * 24 }
	ratio := float64(c.moved) / float64(c.ideal)
	t.Logf("seed %d: %d virtual days, %d pins, %d members came, in %s: %.0f GiB a day moved, %.3f of the ideal %.0f; "+
		"%d repairs, median %s, longest %s; never fewer than %d of %d copies",
		*churnSeed, *churnDays, len(c.pins), len(c.stores), time.Since(start).Round(time.Millisecond), gib(c.moved), ratio, gib(c.ideal),
		len(c.repair), c.repair[len(c.repair)/2].Round(time.Minute), c.repair[len(c.repair)-1].Round(time.Minute), c.least, c.shape.copies)
	// With little content, large files reach the bounds more often, and move when members change.
	most := 1.25
	if *churnPins >= 50_000 {
		most = 1.10
	}
	if ratio > most {
		t.Errorf("seed %d: %.3f of the ideal is moved, want at most %.2f", *churnSeed, ratio, most)
	}
}

// Sound returns the number of verified replicas, except replicas on members that have been offline for the
// grace time or failed most proofs.
func (s *State) Sound(id content.ID) (n int) {
	if p, pinned := s.findPin(id); pinned {
		n = len(s.otherReliableHolders(p, ""))
	}
	return n
}

// SamePlaces reports whether two plans store all replicas on the same members. p must be the result of
// before.Update. If the places are the same, there is nothing new to download.
func (p *Plan) SamePlaces(before *Plan) bool {
	return len(p.entries) == len(before.entries) && (len(p.entries) == 0 || &p.entries[0] == &before.entries[0])
}

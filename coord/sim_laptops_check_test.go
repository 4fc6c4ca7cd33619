package coord

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// The checks of TestLaptops know what people did, what the group has answered them, and what is on the disks. They never ask
// for the plan of the replicas.

// progressMax is how long a working group may take for the copies of a new pin.
const progressMax = time.Minute

func (o *office) isTrueWithin(limit time.Duration, condition func() bool) bool {
	for began := time.Now(); !condition(); time.Sleep(500 * time.Millisecond) {
		if time.Since(began) > limit {
			return false
		}
	}
	return true
}

// pause gives the group time for an election and for new votes, and then reads who votes.
func (o *office) pause() {
	time.Sleep(10 * time.Second)
	for _, i := range o.list(isAwakeMember) {
		o.checkStillRuns(i)
		if o.readVoters(i) {
			return
		}
	}
}

func (o *office) readVoters(at int) (hasAnswered bool) {
	ctx, cancel := o.within(3)
	defer cancel()
	members, _, err := o.clientOf(at).Members(ctx, ReadOptions{})
	if err != nil {
		return false
	}

	o.voters = nil
	for i, p := range o.peers {
		if slices.ContainsFunc(members, func(m Member) bool { return m.Peer == p.selfPeer() && m.Vote == Voter }) {
			o.voters = append(o.voters, i)
		}
	}
	return true
}

func (o *office) countVoters() (q Quorum) {
	for _, i := range o.voters {
		q.Voters++
		if isAwakeMember(o.laptops[i]) {
			q.Up++
		}
	}
	return q
}

func (o *office) hasMajority() bool {
	q := o.countVoters()
	return 2*q.Up > q.Voters
}

func (o *office) checkStillRuns(i int) {
	select {
	case <-o.peers[i].ended:
		o.failf("the daemon of %d has ended", i)
	default:
	}
	if err := o.groups()[i].groupFile().WhyInactive(); err != nil {
		o.failf("%d is a member, but says: %v", i, err)
	}
}

// listCopies returns the laptops that fit, and have a content on their disks.
func (o *office) listCopies(id content.ID, fits func(laptop) bool) (found []int) {
	for i, p := range o.peers {
		if _, has, _ := o.stores.store(p.n.ID()).Held(id); has && fits(o.laptops[i]) {
			found = append(found, i)
		}
	}
	return found
}

func isMember(l laptop) bool  { return l.isMember }
func isAnyLaptop(laptop) bool { return true }

func (o *office) pinAndAwaitCopies() {
	by := o.list(isAwakeMember)[0]
	p := pinOf(fmt.Sprint("pin ", len(o.pins)))
	p.Replicas = 1 + o.random.IntN(3)
	o.tell("%d pins %q with %d copies", by, p.Name, p.Replicas)

	began := time.Now()
	o.stores.offer(p.ID, true)
	var err error
	isPinned := o.isTrueWithin(progressMax, func() bool {
		_, err = o.clientOf(by).Pin(o.t.Context(), p)
		return err == nil
	})
	if !isPinned {
		o.failf("a majority is awake, but pin fails: %v", err)
	}
	o.pins = append(o.pins, officePin{PinOptions: p})

	want := min(p.Replicas, len(o.list(func(l laptop) bool { return isAwakeMember(l) && l.hasRoom })))
	hasCopies := o.isTrueWithin(progressMax-time.Since(began), func() bool {
		shown, _, err := o.clientOf(by).PinsOf(o.t.Context(), []content.ID{p.ID}, ReadOptions{}, false)
		return err == nil && len(shown[0].Copies) >= want && len(o.listCopies(p.ID, isAwakeMember)) >= want
	})
	if !hasCopies {
		o.failf("after %v, the pin has copies on %v, want %d", progressMax, o.listCopies(p.ID, isAwakeMember), want)
	}
	if copies := o.listCopies(p.ID, isAwakeMember); len(copies) > want {
		o.failf("the pin has copies on %v, want only %d", copies, want)
	}
}

// closeOneLid checks that a pin with all its copies gets no further one for that.
func (o *office) closeOneLid() {
	awake := o.list(isAwakeMember)
	if len(awake) == 0 {
		return
	}
	time.Sleep(30 * time.Second) // for the copies of earlier steps

	before := map[content.ID][]int{}
	for _, p := range o.pins {
		if copies := o.listCopies(p.ID, isMember); len(copies) >= p.Replicas {
			before[p.ID] = copies
		}
	}

	o.tell("only %d sleeps", awake[0])
	o.sleep(awake[0])
	time.Sleep(30 * time.Second)
	for id, had := range before {
		now := o.listCopies(id, isMember)
		if slices.ContainsFunc(now, func(i int) bool { return !slices.Contains(had, i) }) {
			o.failf("a closed lid has moved the copies of %s from %v to %v", id.Short(), had, now)
		}
	}
}

func (o *office) checkNoCopyIsLost() {
	for i := range o.pins {
		p := &o.pins[i]
		now := len(o.listCopies(p.ID, isAnyLaptop))
		if now < min(p.had, p.Replicas) {
			o.failf("%q has had %d copies, and now has %d of %d", p.Name, p.had, now, p.Replicas)
		}
		p.had = max(p.had, now)
	}
}

func (o *office) checkPlanComesTrue(plan Plan) {
	isTrue := o.isTrueWithin(progressMax, func() bool {
		awake := o.list(isAwakeMember)
		return len(awake) > 0 && o.readVoters(awake[0]) && o.countVoters() == plan.After
	})
	if !isTrue {
		o.failf("the plan has promised %+v, but the group has %+v", plan.After, o.countVoters())
	}
}

func (o *office) checkWhileCatchingUp(i int) {
	for range 30 {
		o.checkStillRuns(i)

		leftovers, err := o.peers[i].Leftovers(o.t.Context())
		o.must("gc", err)
		if len(leftovers) > 0 {
			o.failf("gc on %d would delete %q, which is pinned", i, leftovers[0].Name)
		}
		time.Sleep(time.Second)
	}
}

// checkCopiesSettle demands exactly the wanted copies once all are awake, and that nobody goes on copying.
func (o *office) checkCopiesSettle() {
	o.pause()
	isAnyDead := slices.ContainsFunc(o.laptops, func(l laptop) bool { return l.isDead })
	if isAnyDead && !o.hasMajority() {
		return
	}

	roomy := len(o.list(func(l laptop) bool { return isAwakeMember(l) && l.hasRoom }))
	var wrong officePin
	isSettled := o.isTrueWithin(3*time.Minute, func() bool {
		for _, wrong = range o.pins {
			want := min(wrong.Replicas, roomy)
			got := len(o.listCopies(wrong.ID, isMember))
			if got < want || (got > want && !isAnyDead) {
				return false
			}
		}
		return true
	})
	if !isSettled {
		o.failf("all are awake, but %q has copies on %v, want %d", wrong.Name, o.listCopies(wrong.ID, isMember), wrong.Replicas)
	}

	time.Sleep(15 * time.Second)
	before := o.countDownloads()
	time.Sleep(30 * time.Second)
	if now := o.countDownloads(); !maps.Equal(now, before) {
		o.failf("the laptops go on copying: %v downloads, then %v", before, now)
	}
}

func (o *office) countDownloads() map[int]int {
	counts := map[int]int{}
	for i, p := range o.peers {
		store := o.stores.store(p.n.ID())
		store.mu.Lock()
		counts[i] = store.attempts
		store.mu.Unlock()
	}
	return counts
}

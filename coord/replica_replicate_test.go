package coord

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/members/lead"
	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
)

// pinMany pins new content, which is available from the peer that pins it.
func (w *world) pinMany(i int, g GroupID, count int, size int64) (ids []content.ID) {
	w.t.Helper()
	cl := w.peers[i].Client(g)
	for n := range count {
		o := pinOf(fmt.Sprintf("many-%d-%d", i, n))
		o.Size = size
		w.stores.offer(o.ID, true)
		if _, err := cl.Pin(w.t.Context(), o); err != nil {
			w.t.Fatal(err)
		}
		ids = append(ids, o.ID)
	}
	return ids
}

// countHealthy returns the number of pins with all replicas, and of all pins. It also checks that the state
// is consistent.
func (w *world) countHealthy(i int, g GroupID) (ok, all int) {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), 5*time.Second)
	defer cancel()
	for p, err := range w.peers[i].Client(g).Pins(ctx, ReadOptions{}) {
		if err != nil {
			return 0, -1
		}
		all++
		if HealthOf(p, nil).Health == HealthOK {
			ok++
		}
	}
	return ok, all
}

func (w *world) awaitHealthy(i int, g GroupID, what string) {
	w.t.Helper()
	w.eventually(what, func() bool { ok, all := w.countHealthy(i, g); return ok == all })
}

// checkReplicas checks that members have exactly the replicas in the state and the plan.
func (w *world) checkReplicas(g *Group) {
	w.t.Helper()
	n, err := g.activeNode()
	if err != nil {
		w.t.Fatal(err)
	}
	state, plan := n.Plan()
	for p := range state.Pins(content.ID{}) {
		place, _ := plan.Place(p.ID)
		for _, peer := range w.peers {
			held := w.stores.store(peer.n.ID()).has(p.ID)
			if inState := slices.Contains(p.Copies, peer.selfPeer()); inState != held {
				w.t.Errorf("%s at %s: in the state %v, in the store %v", p.ID.Short(), peer.selfPeer(), inState, held)
			}
			if planned := slices.Contains(place.Holders, peer.selfPeer()); planned != held {
				w.t.Errorf("%s at %s: planned %v, in the store %v", p.ID.Short(), peer.selfPeer(), planned, held)
			}
		}
	}
}

// A check of the disk calls stat for many directories. In an idle group, this was a tenth of the work.
func TestIdleMembersRarelyCheckTheirDisks(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		w.createGroup(3)
		time.Sleep(time.Minute)
		count := func(i int) int {
			s := w.stores.store(w.peers[i].n.ID())
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.usages
		}
		before := []int{count(0), count(1), count(2)}
		time.Sleep(10 * time.Minute)
		for i := range w.peers {
			if n := count(i) - before[i]; n > 250 {
				t.Errorf("member %d checked its disk %d times in 10 idle minutes, want at most 250", i, n)
			}
		}
	})
}

func TestReplicasAreMadeAndReported(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 6)
		g := w.createGroup(3)[0]
		for i := 3; i < 6; i++ {
			w.join(i, AsStorage)
		}
		ids := w.pinMany(0, g.ID(), 20, 1<<20)
		w.awaitHealthy(0, g.ID(), "all have three copies")
		time.Sleep(10 * time.Second)
		w.checkReplicas(g)
		for _, id := range ids {
			w.stores.offer(id, false) // the source may be offline now
		}

		// An idle group writes nothing.
		n, err := g.activeNode()
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * lead.MarkEvery)
		_, before := n.LastEntry()
		time.Sleep(3 * time.Minute)
		if _, after := n.LastEntry(); after != before {
			t.Errorf("an idle group has written %d entries in 3 minutes", after-before)
		}

		// If a member is offline for longer than the grace time, others replace its replicas. When it is
		// back, surplus replicas are deleted.
		if err := w.peers[0].Client(g.ID()).SetGrace(t.Context(), 30*time.Second); err != nil {
			t.Fatal(err)
		}
		w.peers[5].crash(t)
		w.stores.store(w.peers[5].n.ID()).setOff(true)
		gone := time.Now()
		time.Sleep(10 * time.Second)
		if ok, all := w.countHealthy(0, g.ID()); ok == all {
			t.Error("all is ok while a member is down")
		}
		w.eventually("it is away", func() bool { return w.isAway(0, g.ID(), 5) })
		if took := time.Since(gone); took < 18*time.Second || took > 45*time.Second {
			t.Errorf("it is away after %s, want about the grace time of 30 s", took)
		}
		w.awaitHealthy(0, g.ID(), "its copies are made elsewhere")
		w.stores.store(w.peers[5].n.ID()).setOff(false)
		w.peers[5].start(t)
		w.eventually("it is back", func() bool { return !w.isAway(0, g.ID(), 5) })
		w.awaitHealthy(0, g.ID(), "all have three copies again")
		time.Sleep(20 * time.Second)
		w.checkReplicas(g)
	})
}

func (s *fakeStore) setOff(off bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.off = off
}

func (s *fakeStore) setFull(full bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.full = full
}

func (w *world) isAway(by int, g GroupID, i int) bool {
	list, _, err := w.peers[by].Client(g).Members(w.t.Context(), ReadOptions{})
	if err != nil {
		return false
	}
	for _, m := range list {
		if m.Peer == w.peers[i].selfPeer() {
			return m.Away
		}
	}
	return false
}

func TestReplicasOnUnmountedDiskAreReplaced(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		g := w.createGroup(3)[0]
		w.join(3, AsStorage)
		w.pinMany(0, g.ID(), 20, 1<<20)
		w.awaitHealthy(0, g.ID(), "all have three copies")
		if err := w.peers[0].Client(g.ID()).SetGrace(t.Context(), 30*time.Second); err != nil {
			t.Fatal(err)
		}
		mounted := func(is bool) {
			s := w.stores.store(w.peers[3].n.ID())
			s.mu.Lock()
			defer s.mu.Unlock()
			s.away = !is
		}
		mounted(false)
		w.eventually("it is away", func() bool { return w.isAway(0, g.ID(), 3) })
		w.awaitHealthy(0, g.ID(), "its copies are made elsewhere")
		mounted(true)
		w.eventually("it is back", func() bool { return !w.isAway(0, g.ID(), 3) })
		w.awaitHealthy(0, g.ID(), "its copies count again")
	})
}

// TestBusyReplicatorLooksOnceASecond counts how often a member compares its replicas with all pins while new
// ones are being made.
func TestBusyReplicatorLooksOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0]
		w.stores.store(w.peers[0].n.ID()).rate = 1 << 10
		w.pinMany(0, g.ID(), 3*replica.FetchesMax, 60<<10) // a minute each
		time.Sleep(2 * replica.ReplicateEvery)
		looks := 0
		const length = 10 * time.Second
		for last, end := (*pinset.State)(nil), time.Now().Add(length); time.Now().Before(end); {
			if _, err := w.peers[0].Client(g.ID()).Pin(t.Context(), pinOf(time.Now().String())); err != nil {
				t.Fatal(err)
			}
			time.Sleep(replica.ReplicateLeast / 2)
			synctest.Wait()
			if s := g.replicator.Load().View.State; s != last {
				looks++
				last = s
			}
		}
		if want := int(length / replica.ReplicateEvery); looks < want-1 || looks > want+1 {
			t.Errorf("%d looks in %v, want %d", looks, length, want)
		}
	})
}

func TestUnpinnedAndExpiredReplicasAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		g := w.createGroup(3)[0]
		ids := w.pinMany(0, g.ID(), 3, 1000)
		w.awaitHealthy(0, g.ID(), "all have three copies")
		w.unpinNow(1, g.ID(), ids[0])
		w.eventually("its copies are gone", func() bool {
			return !slices.ContainsFunc(w.peers, func(p *testPeer) bool { return w.stores.store(p.n.ID()).has(ids[0]) })
		})
		w.checkReplicas(g)
	})
}

func TestMemberThatFailsProofsIsReplaced(t *testing.T) {
	testset.Long(t, "simulates hours")
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 5, func(_ int, p *testPeer) { p.scrub = 10 * time.Minute })
		g := w.createGroup(3)[0]
		w.join(3, AsStorage)
		w.join(4, AsStorage)
		liar := w.stores.store(w.peers[4].n.ID())
		liar.mu.Lock()
		liar.lies = true
		liar.mu.Unlock()
		w.pinMany(0, g.ID(), 30, 1000)
		w.eventually("it is found out", func() bool {
			list, _, err := w.peers[0].Client(g.ID()).Members(t.Context(), ReadOptions{})
			return err == nil && slices.ContainsFunc(list, func(m Member) bool { return m.Unproven && m.Peer == w.peers[4].selfPeer() })
		})
		w.awaitHealthy(0, g.ID(), "others have what it lied about")
		n, err := g.activeNode()
		if err != nil {
			t.Fatal(err)
		}
		state, _ := n.Plan()
		for p := range state.Pins(content.ID{}) {
			count := 0
			for _, x := range w.peers {
				if w.stores.store(x.n.ID()).has(p.ID) {
					count++
				}
			}
			if count < 3 {
				t.Errorf("%s is ok with %d copies", p.ID.Short(), count)
			}
		}
		// The member becomes honest, and counts again.
		liar.mu.Lock()
		liar.lies = false
		clear(liar.have)
		liar.mu.Unlock()
		w.peers[4].crash(t)
		w.peers[4].start(t)
		time.Sleep(lead.SecondChance)
		w.eventually("it counts again", func() bool {
			list, _, err := w.peers[0].Client(g.ID()).Members(t.Context(), ReadOptions{})
			return err == nil && !slices.ContainsFunc(list, func(m Member) bool { return m.Unproven })
		})
	})
}

func TestHonestMembersAreNotAccused(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 4, func(_ int, p *testPeer) { p.scrub = time.Minute })
		g := w.createGroup(3)[0]
		w.join(3, AsStorage)
		w.pinMany(0, g.ID(), 20, 1000)
		w.awaitHealthy(0, g.ID(), "all have three copies")
		// Cut links are not failed proofs.
		w.stores.setCut(func(a, b int) bool { return a != b }, w)
		time.Sleep(2 * time.Minute)
		w.stores.setCut(nil, w)
		n, err := g.activeNode()
		if err != nil {
			t.Fatal(err)
		}
		state, _ := n.Plan()
		for p := range state.Pins(content.ID{}) {
			if len(p.Unproven) > 0 {
				t.Errorf("%s: unproven at %v", p.ID.Short(), p.Unproven)
			}
		}
		for _, x := range state.Members() {
			if x.Unproven {
				t.Errorf("%s is unproven", x.Peer)
			}
		}
	})
}

// setCut cuts links between stores, by the indices of their peers.
func (n *fakeNet) setCut(cut func(a, b int) bool, w *world) {
	index := map[string]int{}
	for i, p := range w.peers {
		index[string(p.selfPeer())] = i
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cut = nil
	if cut != nil {
		n.cut = func(from, to peer.ID) bool { return cut(index[from.String()], index[to.String()]) }
	}
}

func TestDamagedReplicaIsRepaired(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 3, func(_ int, p *testPeer) { p.scrub = time.Minute })
		g := w.createGroup(3)[0]
		ids := w.pinMany(0, g.ID(), 5, 1000)
		w.awaitHealthy(0, g.ID(), "all have three copies")
		store := w.stores.store(w.peers[1].n.ID())
		store.mu.Lock()
		x := store.have[ids[2]]
		x.Damaged = true
		store.have[ids[2]] = x
		store.mu.Unlock()
		w.eventually("it is mended", func() bool { return store.has(ids[2]) })
		w.awaitHealthy(0, g.ID(), "all have three copies again")
	})
}

func TestDrainMovesReplicas(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5)
		g := w.createGroup(3)[0]
		w.join(3, AsStorage)
		w.join(4, AsStorage)
		ids := w.pinMany(0, g.ID(), 40, 1<<20)
		w.awaitHealthy(0, g.ID(), "all have three copies")
		for _, id := range ids {
			w.stores.offer(id, false)
		}
		var steps []Draining
		cl := w.peers[4].Client(g.ID())
		done, err := cl.Drain(t.Context(), func(d Draining) { steps = append(steps, d) })
		if err != nil || done.Contents != 0 || len(steps) < 2 || steps[0].Contents == 0 {
			t.Fatalf("Drain = %+v, %v, in steps %+v", done, err, steps)
		}
		for _, id := range ids {
			n := 0
			for _, p := range w.peers[:4] {
				if w.stores.store(p.n.ID()).has(id) {
					n++
				}
			}
			if n < 3 {
				t.Errorf("%s has %d copies elsewhere when the drain is over", id.Short(), n)
			}
		}
		if err := cl.Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.awaitHealthy(0, g.ID(), "all have three copies still")
		time.Sleep(2 * tidyEvery)
		for x := range w.stores.store(w.peers[4].n.ID()).Holding(t.Context()) {
			t.Errorf("a member that has left still holds %s", x.ID.Short())
		}

		// The members drain one after the other. From the third on, those that stay already have everything.
		if done, err := w.peers[3].Client(g.ID()).Drain(t.Context(), func(Draining) {}); err != nil || done.Contents != 0 {
			t.Fatalf("the second Drain = %+v, %v", done, err)
		}
		for _, i := range []int{2, 1} {
			if done, err := w.peers[i].Client(g.ID()).Drain(t.Context(), nil); err != nil || done.Contents != 0 {
				t.Errorf("Drain of member %d = %+v, %v", i, done, err)
			}
		}

		done, err = w.peers[0].Client(g.ID()).Drain(t.Context(), nil)
		if err != nil || done.Short != len(ids) || done.Contents != len(ids) {
			t.Errorf("the last Drain = %+v, %v, want %d short", done, err, len(ids))
		}
	})
}

func TestQuotaIsKeptAndRoomIsUsed(t *testing.T) {
	testset.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		g := w.createGroup(3)[0] // 1 GiB each
		ids := w.pinMany(0, g.ID(), 50, 100<<20)
		w.eventually("what has room is there", func() bool { ok, _ := w.countHealthy(0, g.ID()); return ok == 10 })
		lack := 0
		for p, err := range w.peers[0].Client(g.ID()).Pins(t.Context(), ReadOptions{}) {
			if err != nil {
				t.Fatal(err)
			}
			if h := HealthOf(p, nil); h.Health == HealthNoRoom {
				lack++
			}
		}
		if lack != 40 {
			t.Errorf("%d pins have no room, want 40", lack)
		}
		for _, id := range ids[:5] {
			if _, err := w.peers[1].Client(g.ID()).UnpinContent(t.Context(), id, ExpectAny); err != nil {
				t.Fatal(err)
			}
		}
		w.eventually("the room is used", func() bool { ok, _ := w.countHealthy(0, g.ID()); return ok == 10 })
		for i, p := range w.peers {
			if s := w.stores.store(p.n.ID()); s.peakBytes > 1<<30 {
				t.Errorf("peer %d held %d bytes, over its quota", i, s.peakBytes)
			}
		}
	})
}

func TestHealth(t *testing.T) {
	const a, b, c, d = Peer("a"), Peer("b"), Peer("c"), Peer("d")
	pin := func(copies, absent, holders []Peer, lack string) Pin {
		return Pin{Size: 100, Wanted: 3, Copies: copies, Absent: absent, Holders: holders, Lack: lack}
	}
	abc := []Peer{a, b, c}
	for _, x := range []struct {
		name string
		pin  Pin
		has  map[Peer]Holding
		want string
	}{
		{"all are there", pin(abc, nil, abc, ""), nil, "ok 3/3"},
		{"more than wanted", pin([]Peer{a, b, c, d}, nil, abc, ""), nil, "ok 4/3"},
		{"nobody has begun", pin(nil, nil, abc, ""), nil, "copying 0 %"},
		{"one is done, two are on the way", pin([]Peer{a}, nil, abc, ""), map[Peer]Holding{b: {Done: 50, Fetching: true}, c: {Done: 36, Fetching: true}}, "copying 62 %"},
		{"all bytes are there and not verified", pin(nil, nil, abc, ""), map[Peer]Holding{a: {Done: 100, Fetching: true}, b: {Done: 100, Fetching: true}, c: {Done: 100, Fetching: true}}, "copying 99 %"},
		{"one is silent", pin([]Peer{a, b}, []Peer{c}, abc, ""), nil, "degraded 2/3"},
		{"one does not answer", pin([]Peer{a, b}, nil, abc, ""), nil, "degraded 2/3"},
		{"another makes what one that is away had", pin([]Peer{a, b}, []Peer{d}, abc, ""), map[Peer]Holding{c: {}}, "copying 66 %"},
		{"all are away", pin(nil, abc, nil, "members"), nil, "lost"},
		{"all are away, and others look for it", pin(nil, abc, []Peer{d}, ""), map[Peer]Holding{d: {Problem: report.ProblemSource}}, "lost"},
		{"nobody finds a source", pin(nil, nil, abc, ""), map[Peer]Holding{a: {Problem: report.ProblemSource}, b: {Problem: report.ProblemSource}}, "lost"},
		{"no other member has room", pin([]Peer{a}, nil, []Peer{a}, "room"), nil, "no room 1/3"},
		{"nobody has it, and nobody is to", pin(nil, nil, nil, "members"), map[Peer]Holding{a: {Nothing: true}, b: {Nothing: true}}, "lost"},
		{"nobody is to have what one shares", pin(nil, nil, nil, "members"), map[Peer]Holding{a: {}, b: {Nothing: true}}, "degraded 0/3"},
		{"there are no more members", pin([]Peer{a, b}, nil, []Peer{a, b}, "members"), nil, "degraded 2/3"},
		{"a group of two", Pin{Replicas: 3, Wanted: 3, Storing: 2, Copies: []Peer{a, b}, Lack: "members"}, nil, "ok 2/2"},
		{"a retry without a source", pin(nil, nil, []Peer{a}, ""), map[Peer]Holding{a: {Fetching: true, Problem: report.ProblemSource}}, "lost"},
		{"a disk is full", pin([]Peer{a, b}, nil, abc, ""), map[Peer]Holding{c: {Problem: report.ProblemRoom}}, "no room 2/3"},
		{"a disk is not mounted", pin([]Peer{a, b}, nil, abc, ""), map[Peer]Holding{c: {Problem: report.ProblemDisk}}, "degraded 2/3"},
		{"an empty file on its way", Pin{Wanted: 3, Copies: []Peer{a}, Holders: abc}, map[Peer]Holding{b: {Fetching: true}}, "copying 33 %"},
		{"every member, and there is none", Pin{Size: 1, Replicas: pinset.ReplicasAll, Lack: "members"}, nil, "degraded 0/0"},
	} {
		if got := HealthOf(x.pin, x.has).String(); got != x.want {
			t.Errorf("%s: %s, want %s", x.name, got, x.want)
		}
	}
}

// TestUnavailableContentCausesNoBusyLoop checks that unavailable content is retried about once a second in
// total. Meanwhile available content is downloaded, and the rest when it becomes available.
func TestUnavailableContentCausesNoBusyLoop(t *testing.T) {
	testset.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0]
		const count = 100
		ids := make([]content.ID, count)
		for i := range ids {
			o := pinOf(fmt.Sprint("lost", i))
			ids[i] = o.ID
			if _, err := w.peers[0].Client(g.ID()).Pin(t.Context(), o); err != nil {
				t.Fatal(err)
			}
		}
		store := w.stores.store(w.peers[0].n.ID())
		tried := func() int {
			store.mu.Lock()
			defer store.mu.Unlock()
			return store.attempts
		}
		time.Sleep(4 * time.Minute) // the delays have grown
		before := tried()
		const length = 5 * time.Minute
		time.Sleep(length)
		if n := tried() - before; n < int(length.Seconds())/2 || n > int(length.Seconds())*11/10 {
			t.Errorf("%d contents that nobody has were tried %d times in %v, want once a second", count, n, length)
		}
		there := w.pinMany(0, g.ID(), 1, 1000)[0]
		w.eventually("what somebody has is here", func() bool { return store.has(there) })
		for _, id := range ids {
			w.stores.offer(id, true)
		}
		w.eventually("all is here when it is there again", func() bool {
			return !slices.ContainsFunc(ids, func(id content.ID) bool { return !store.has(id) })
		})
	})
}

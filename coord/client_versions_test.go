package coord

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// pinVersion gives the name "nfilm" a new content, as the command pin does. It does not wait for replicas.
func (w *world) pinVersion(i int, g GroupID, text string, size int64, replicas int) content.ID {
	w.t.Helper()
	ctx := w.t.Context()
	cl := w.peers[i].Client(g)
	o := pinOf(text)
	o.Name = "nfilm"
	o.Size = size
	o.Replicas = replicas
	o.Source = &Source{Peer: w.peers[i].selfPeer()}
	o.Original = share.Original{Mode: 0o640, Modified: time.Now().UTC()}
	if b, _, err := cl.Resolve(ctx, "nfilm", ReadOptions{}); err == nil {
		previous, _, err := cl.PinsOf(ctx, []content.ID{b.ID}, ReadOptions{}, false)
		if err != nil {
			w.t.Fatal(err)
		}
		o.Source = cl.PlaceBeside(o, previous[0])
	}
	if _, err := cl.Pin(ctx, o); err != nil {
		w.t.Fatal(err)
	}
	return o.ID
}

// storeVersion is pinVersion, and waits until some members have a replica.
func (w *world) storeVersion(g GroupID, text string, size int64, replicas, awaited int) content.ID {
	w.t.Helper()
	w.stores.offer(content.Root([]byte(text)), true)
	id := w.pinVersion(0, g, text, size, replicas)
	w.eventually(text+" has its replicas", func() bool { return len(w.holders(id)) >= awaited })
	return id
}

func TestNameMeansItsNewestCompleteVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		g := w.createGroup(1)[0].ID()
		w.join(1, AsWriter)
		first := w.storeVersion(g, "first", 10, 1, 1)
		second := w.pinVersion(1, g, "second", 10, 1) // no member can download it
		for i, p := range w.peers {
			found, err := p.Resolve(t.Context(), "office", "nfilm")
			if err != nil || found[0].ID != first || found[0].IncompleteAt.IsZero() || found[0].Original.Mode != 0o640 {
				t.Errorf("peer %d: Resolve = %+v, %v, want the first version with its mode", i, found, err)
			}
		}
		versions, err := w.peers[1].Client(g).Versions(t.Context(), "nfilm")
		if err != nil || len(versions.List) != 2 || len(versions.List[0].Copies) != 0 || len(versions.List[1].Copies) != 1 {
			t.Errorf("Versions = %+v, %v, want the second without a copy, and the first", versions, err)
		}
		w.stores.offer(second, true)
		w.eventually("the second version is complete", func() bool { return len(w.holders(second)) == 1 })
		if found, err := w.peers[1].Resolve(t.Context(), "office", "nfilm"); err != nil || found[0].ID != second || !found[0].IncompleteAt.IsZero() {
			t.Errorf("then Resolve = %+v, %v, want the second version", found, err)
		}
	})
}

func TestVersionsOfANameLieOnTheSameMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		g := w.createGroup(1)[0].ID()
		for i := 1; i < 4; i++ {
			w.join(i, AsStorage)
		}
		want := w.holders(w.storeVersion(g, "first", 10, 1, 1))
		w.eventually("all members answer", func() bool {
			versions, err := w.peers[0].Client(g).Versions(t.Context(), "nfilm")
			return err == nil && len(versions.Silent) == 0
		})
		for i := range 6 {
			if got := w.holders(w.storeVersion(g, fmt.Sprint("version ", i), 10, 1, 1)); !slices.Equal(got, want) {
				t.Fatalf("version %d is at %v, and the first one at %v", i, got, want)
			}
		}
	})
}

func TestCapacityHoldsWhileAMemberSleeps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 400 << 20 // two fit into 1 GiB
		w := newWorld(t, 3)
		g := w.createGroup(1)[0].ID()
		w.join(1, AsStorage)
		w.join(2, AsStorage)
		ids := []content.ID{w.storeVersion(g, "first", size, 3, 3)}
		w.peers[2].crash(t)
		for i := range 4 {
			ids = append(ids, w.storeVersion(g, fmt.Sprint("version ", i), size, 3, 2))
		}
		store := w.stores.store(w.peers[0].n.ID())
		w.eventually("the capacity holds", func() bool { return store.Usage().Used <= 1<<30 })
		time.Sleep(2 * releaseWait)
		if !store.has(ids[4]) || !store.has(ids[0]) {
			t.Error("the first or the last version was deleted, although both fit")
		}
	})
}

func TestOnlyAnAdminDiscardsEarlierVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		g := w.createGroup(1)[0].ID()
		w.join(1, AsWriter)
		first := w.storeVersion(g, "first", 10, 1, 1)
		second := w.storeVersion(g, "second", 10, 1, 1)
		index, err := w.peers[1].Client(g).Unpin(t.Context(), "nfilm", ExpectAny)
		if err != nil {
			t.Fatal(err)
		}
		discard := func(i int) {
			if silent, err := w.peers[i].Client(g).Discard(t.Context(), []content.ID{first, second}, index); err != nil || len(silent) > 0 {
				t.Fatalf("Discard = %v, %v", silent, err)
			}
		}
		discard(1)
		w.eventually("the unpinned version is gone", func() bool { return len(w.holders(second)) == 0 })
		time.Sleep(2 * releaseWait)
		if len(w.holders(first)) == 0 {
			t.Fatal("a writer has deleted an earlier version")
		}
		discard(0)
		w.eventually("the admin has deleted the earlier version", func() bool { return len(w.holders(first)) == 0 })
	})
}

// The members have room for the size of only one directory, but the fake store of this test charges the second with nothing.
func TestMembersTryADirectoryThatThePlanHasNoRoomFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0].ID()
		cl := w.peers[0].Client(g)
		pin := func(name string) content.ID {
			o := pinOf(name)
			o.Kind = KindDir
			o.Size = 700 << 20
			o.Replicas = 1
			w.stores.offer(o.ID, true)
			if _, err := cl.Pin(t.Context(), o); err != nil {
				t.Fatal(err)
			}
			return o.ID
		}
		awaitHealth := func(id content.ID, want Health) {
			w.eventually("the pin is "+string(want), func() bool {
				pins, _, err := cl.PinsOf(t.Context(), []content.ID{id}, ReadOptions{}, false)
				return err == nil && HealthOf(pins[0], cl.Holdings(t.Context(), pins)[id]).Health == want
			})
		}
		awaitHealth(pin("monday"), HealthOK)
		awaitHealth(pin("other files"), HealthNoRoom)
		w.stores.store(w.peers[0].n.ID()).shareFiles(content.Root([]byte("tuesday")))
		awaitHealth(pin("tuesday"), HealthOK)
	})
}

// shareFiles simulates a directory whose files the store has already.
func (s *fakeStore) shareFiles(id content.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.addsNothing = id
}

func TestVersionUnderASecondNameStaysListed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0].ID()
		first := w.storeVersion(g, "first", int64(len("first")), 1, 1)
		w.pinAt(0, g, "first", 1)
		for i := range pinset.HistoryMax {
			w.storeVersion(g, fmt.Sprint("version ", i), 10, 1, 1)
		}
		versions, err := w.peers[0].Client(g).Versions(t.Context(), "nfilm")
		if err != nil || versions.List[len(versions.List)-1].ID != first {
			t.Errorf("Versions = %+v, %v, want the first version at the end", versions, err)
		}
	})
}

func TestPartialDownloadStaysForTheNextVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		g := w.createGroup(1)[0].ID()
		store := w.stores.store(w.peers[0].n.ID())
		pin := func(text string) content.ID {
			o := pinOf(text)
			o.Name, o.Kind, o.Size = "photos", KindDir, 400<<20 // the download takes four seconds
			w.stores.offer(o.ID, true)
			tried := store.attemptCount()
			if _, err := w.peers[0].Client(g).Pin(t.Context(), o); err != nil {
				t.Fatal(err)
			}
			w.eventually("the download begins", func() bool { return store.attemptCount() > tried })
			return o.ID
		}
		first, second := pin("first"), pin("second")
		hasPartial := func() bool {
			store.mu.Lock()
			defer store.mu.Unlock()
			return store.partial[first]
		}
		time.Sleep(3 * time.Second)
		if !hasPartial() {
			t.Error("the files of the first version were deleted before the second one could use them")
		}
		w.eventually("only the second version is there", func() bool { return store.has(second) && !hasPartial() })
	})
}

func TestMemberCopiesTheVersionsThatItHasMissed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		g := w.createGroup(1)[0].ID()
		const size = 400 << 20
		first := w.storeVersion(g, "first", size, 2, 1)
		second := w.storeVersion(g, "second", size, 2, 1)
		w.stores.offer(first, false)
		w.join(1, AsStorage)
		w.eventually("the new member has both versions", func() bool { return len(w.holders(first))+len(w.holders(second)) == 4 })

		w.storeVersion(g, "third", size, 2, 2)
		w.eventually("the second version has made room", func() bool { return len(w.holders(second)) == 0 })
		store := w.stores.store(w.peers[1].n.ID())
		attempts := store.attemptCount()
		time.Sleep(time.Minute)
		if store.attemptCount() != attempts || !store.has(first) {
			t.Errorf("%d more downloads, want none, and the first version", store.attemptCount()-attempts)
		}
	})
}

func TestVersionLeavesAMemberOnlyAfterAProof(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		g := w.createGroup(1)[0].ID()
		first := w.storeVersion(g, "first", 10, ReplicasAll, 1)
		w.storeVersion(g, "second", 10, ReplicasAll, 1)
		old := w.stores.store(w.peers[0].n.ID())
		next := w.stores.store(w.peers[1].n.ID())
		setRotten := func(isRotten bool) {
			next.mu.Lock()
			defer next.mu.Unlock()
			next.rotten = map[content.ID]bool{first: isRotten}
		}
		setRotten(true)
		w.join(1, AsStorage)
		if err := w.peers[0].Client(g).ChangeMember(t.Context(), MemberChange{NoStore: new(true)}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * releaseWait)
		if !old.has(first) {
			t.Fatal("the only intact copy was deleted")
		}
		setRotten(false)
		w.eventually("the version has moved", func() bool { return next.has(first) && !old.has(first) })
	})
}

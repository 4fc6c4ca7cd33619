package coord

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
)

// pinAt pins content with some replicas. Afterwards only members have it.
func (w *world) pinAt(i int, g GroupID, name string, replicas int) content.ID {
	w.t.Helper()
	o := pinOf(name)
	o.Replicas = replicas
	w.stores.offer(o.ID, true)
	if _, err := w.peers[i].Client(g).Pin(w.t.Context(), o); err != nil {
		w.t.Fatal(err)
	}
	w.awaitHealthy(i, g, "it has its copies")
	w.stores.offer(o.ID, false)
	return o.ID
}

// holders returns the indices of the peers with a replica.
func (w *world) holders(id content.ID) (list []int) {
	for i, p := range w.peers {
		if w.stores.store(p.n.ID()).has(id) {
			list = append(list, i)
		}
	}
	return list
}

func TestLeavingPeerKeepsItsReplicas(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		id := w.createGroup(3)[0].ID()
		w.join(3, AsStorage)
		film := w.pinAt(0, id, "film", 1)
		at := w.holders(film)[0]
		last, err := w.peers[at].Client(id).LastCopies(t.Context(), w.peers[at].n.ID())
		if err != nil || last.Contents != 1 || !slices.Equal(last.Names, []string{"nfilm"}) {
			t.Errorf("LastCopies = %+v, %v, want the film", last, err)
		}
		if at == 0 { // the only admin can't leave
			if err := w.peers[0].Client(id).Grant(t.Context(), w.peers[1].n.ID(), RoleAdmin); err != nil {
				t.Fatal(err)
			}
		}
		if err := w.peers[at].Client(id).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(3 * tidyEvery)
		w.peers[at].crash(t)
		w.peers[at].start(t)
		time.Sleep(3 * tidyEvery)
		if got := w.holders(film); !slices.Equal(got, []int{at}) {
			t.Fatalf("after it has left the film is at %v, want %d", got, at)
		}
		admin := w.peers[(at+1)%2]
		if at > 1 {
			admin = w.peers[0]
		}
		token, err := admin.Client(id).Invite(t.Context(), AsStorage, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		tried := w.stores.store(w.peers[at].n.ID()).attemptCount()
		if _, err := w.peers[at].Join(t.Context(), token, "", MemberOptions{Capacity: 1 << 30}); err != nil {
			t.Fatal(err)
		}
		w.awaitHealthy(at, id, "the film is there again")
		if again := w.stores.store(w.peers[at].n.ID()).attemptCount(); again != tried {
			t.Errorf("%d fetches of what was there", again-tried)
		}
	})
}

func (s *fakeStore) attemptCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.attempts
}

func TestOtherGroupKeepsReplicasOfLeftGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(1)[0].ID()
		w.join(1, AsStorage)
		yes := true
		if err := w.peers[0].Client(id).ChangeMember(t.Context(), MemberChange{NoStore: &yes}); err != nil {
			t.Fatal(err)
		}
		film := w.pinAt(0, id, "film", 1)
		if err := w.peers[1].Client(id).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		other, _, err := w.peers[1].Create(t.Context(), "other", MemberOptions{Capacity: 1 << 30})
		if err != nil {
			t.Fatal(err)
		}
		book := w.pinAt(1, other.ID(), "book", 1)
		both := w.pinAt(1, other.ID(), "film", 1)
		for _, x := range []content.ID{book, both} {
			w.unpinNow(1, other.ID(), x)
		}
		w.eventually("what the other group has unpinned is gone", func() bool { return len(w.holders(book)) == 0 })
		time.Sleep(3 * tidyEvery)
		if got := w.holders(film); !slices.Equal(got, []int{1}) {
			t.Errorf("the film of the group that was left is at %v, want 1", got)
		}
	})
}

func TestReplicaStaysUntilOthersProveTheirs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 3, func(_ int, p *testPeer) { p.scrub = 100 * 24 * time.Hour }) // no scrub detects the loss
		id := w.createGroup(3)[0].ID()
		film := w.pinAt(0, id, "film", 3)
		for _, p := range w.peers[1:] { // all except one have lost theirs, which is not known yet
			w.stores.store(p.n.ID()).lose(film)
		}
		last, err := w.peers[1].Client(id).LastCopies(t.Context(), w.peers[0].n.ID())
		if err != nil || last.Contents != 1 {
			t.Errorf("LastCopies = %+v, %v, want the film: the others only say that they have it", last, err)
		}
		yes := true
		if err := w.peers[0].Client(id).ChangeMember(t.Context(), MemberChange{NoStore: &yes}); err != nil {
			t.Fatal(err)
		}
		o := pinOf("film")
		o.Replicas = 2
		if _, err := w.peers[0].Client(id).Pin(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		w.eventually("the others have it again", func() bool { return slices.Contains(w.holders(film), 1) && slices.Contains(w.holders(film), 2) })
		w.eventually("then it goes here", func() bool { return len(w.holders(film)) == 2 })
	})
}

// lose simulates the loss of content on disk: the store still reports it.
func (s *fakeStore) lose(id content.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rotten == nil {
		s.rotten = map[content.ID]bool{}
	}
	s.rotten[id] = true
}

// releaseWait is long enough for a member to check twice which replicas it can delete.
const releaseWait = 10 * time.Second

func TestReplicaSurvivesQuickRepin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(3)[0].ID()
		film := w.pinAt(0, id, "film", 3)
		cl := w.peers[1].Client(id)
		if _, err := cl.Unpin(t.Context(), "nfilm", ExpectAny); err != nil {
			t.Fatal(err)
		}
		time.Sleep(releaseWait / 2)
		if _, err := cl.Pin(t.Context(), pinOf("film")); err != nil {
			t.Fatal(err)
		}
		w.awaitHealthy(0, id, "the copies count again")
		time.Sleep(2 * releaseWait)
		if got := w.holders(film); len(got) != 3 {
			t.Errorf("the film is at %v, want all", got)
		}
	})
}

// unpinNow unpins content, and makes the members delete their replicas.
func (w *world) unpinNow(i int, g GroupID, id content.ID) {
	w.t.Helper()
	cl := w.peers[i].Client(g)
	index, err := cl.UnpinContent(w.t.Context(), id, ExpectAny)
	if err != nil {
		w.t.Fatal(err)
	}
	if silent, err := cl.Discard(w.t.Context(), []content.ID{id}, index); err != nil || len(silent) > 0 {
		w.t.Fatalf("Discard = %v, %v", silent, err)
	}
}

// An unpinned replica stays for a day, unless its space is needed or a user wants it to be deleted.
func TestUnpinnedReplicaStaysForADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 20 * time.Minute // a shorter one, because the test simulates all of it
		w := newWorldOf(t, 1, func(_ int, p *testPeer) { p.prepare = func(c *Coord) { c.regret = day } })
		id := w.createGroup(1)[0].ID() // 1 GiB
		film, book := w.pinAt(0, id, "film", 1), w.pinAt(0, id, "book", 1)
		if _, err := w.peers[0].Client(id).Unpin(t.Context(), "nfilm", ExpectAny); err != nil {
			t.Fatal(err)
		}
		if b, found := w.peers[0].Client(id).Removed(film); !found || b.Name != "nfilm" {
			t.Errorf("Removed = %+v, %v", b, found)
		}
		w.unpinNow(0, id, book)
		w.eventually("the book, which the user wants to delete, is gone", func() bool { return len(w.holders(book)) == 0 })
		time.Sleep(day / 2)
		if len(w.holders(film)) != 1 {
			t.Error("the film was deleted after half a day")
		}
		time.Sleep(day/2 - time.Minute)
		if len(w.holders(film)) != 1 {
			t.Error("the film was deleted after less than a day")
		}
		time.Sleep(2 * time.Minute)
		if len(w.holders(film)) != 0 {
			t.Error("the film is still there after a day")
		}

		first := pinOf("first")
		first.Size = 900 << 20
		w.stores.offer(first.ID, true)
		if _, err := w.peers[0].Client(id).Pin(t.Context(), first); err != nil {
			t.Fatal(err)
		}
		w.eventually("the first large file is there", func() bool { return len(w.holders(first.ID)) == 1 })
		if _, err := w.peers[0].Client(id).Unpin(t.Context(), "nfirst", ExpectAny); err != nil {
			t.Fatal(err)
		}
		second := pinOf("second")
		second.Size = 900 << 20
		w.stores.offer(second.ID, true)
		if _, err := w.peers[0].Client(id).Pin(t.Context(), second); err != nil {
			t.Fatal(err)
		}
		w.eventually("the first one has made room for the second", func() bool { return len(w.holders(first.ID)) == 0 && len(w.holders(second.ID)) == 1 })
	})
}

func TestOldVersionStaysUntilNewOneIsReplicated(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 3, func(_ int, p *testPeer) { p.prepare = func(c *Coord) { c.regret = 5 * time.Minute } })
		id := w.createGroup(3)[0].ID()
		w.storeVersion(id, "the first version, which stays", 10, 3, 3)
		old := w.pinAt(0, id, "film", 3)
		o := pinOf("film, as it is now")
		o.Name = "nfilm"
		if _, err := w.peers[0].Client(id).Pin(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Minute) // its source is offline
		if got := w.holders(old); len(got) != 3 {
			t.Errorf("the old version is at %v while there is no new one", got)
		}
		w.stores.offer(o.ID, true)
		w.awaitHealthy(0, id, "the new one has its copies")
		w.eventually("the old one goes", func() bool { return len(w.holders(old)) == 0 })
	})
}

// TestRestoredGroupKeepsUnknownReplicas restores a backup that is older than a pin. The replicas of that pin
// must stay.
func TestRestoredGroupKeepsUnknownReplicas(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		id := w.createGroup(3)[0].ID()
		before := w.pinAt(0, id, "before", 3)
		file, _ := w.backup(0, id)
		since := w.pinAt(0, id, "since", 3)
		living, err := w.peers[3].Living(t.Context(), bytes.NewReader(file))
		if err != nil || len(living) != 3 {
			t.Errorf("Living = %v, %v, want three", living, err)
		}
		for i := range 3 {
			w.peers[i].crash(t)
		}
		if living, err := w.peers[3].Living(t.Context(), bytes.NewReader(file)); err != nil || len(living) != 0 {
			t.Errorf("Living = %v, %v, want nobody", living, err)
		}
		if _, err := w.peers[3].RestoreEnded(t.Context(), bytes.NewReader(file), "", w.recovery); err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			w.peers[i].start(t)
			g := w.groupOf(i)
			w.eventually("it knows that it is out", func() bool { return g.groupFile().WhyInactive() != nil })
			token, err := w.peers[3].Client(id).Invite(t.Context(), AsStorage, time.Hour)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := w.peers[i].Join(t.Context(), token, "", MemberOptions{Capacity: 1 << 30}); err != nil {
				t.Fatal(err)
			}
		}
		w.awaitHealthy(3, id, "what the backup knows has its copies again")
		time.Sleep(3 * tidyEvery)
		if got := w.holders(before); len(got) < 3 {
			t.Errorf("what the backup knows is at %v", got)
		}
		if got := w.holders(since); !slices.Equal(got, []int{0, 1, 2}) {
			t.Errorf("what was pinned since is at %v, want 0, 1 and 2", got)
		}
	})
}

func TestReplacedVersionStaysAsLongAsAnUnpinnedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const day = 12 * time.Minute // a shorter one, because the test simulates all of it
		w := newWorldOf(t, 1, func(_ int, p *testPeer) { p.prepare = func(c *Coord) { c.regret = day } })
		id := w.createGroup(1)[0].ID()
		w.storeVersion(id, "the first version, which stays", 10, 1, 1)
		old := w.pinAt(0, id, "film", 1)
		o := pinOf("film, emptied")
		o.Name = "nfilm"
		o.Replicas = 1
		w.stores.offer(o.ID, true)
		if _, err := w.peers[0].Client(id).Pin(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		time.Sleep(day - time.Minute)
		if len(w.holders(old)) != 1 || len(w.holders(o.ID)) != 1 {
			t.Errorf("the versions are at %v and %v, want both", w.holders(old), w.holders(o.ID))
		}
		time.Sleep(time.Minute)
		w.eventually("the old one goes", func() bool { return len(w.holders(old)) == 0 })
	})
}

// TestNewVersionHasRoomBesideTheOld replaces content that uses the members' full capacity. The old version is
// deleted only after the new one is there, and does not prevent its download.
func TestNewVersionHasRoomBesideTheOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 3)
		id := w.createGroup(3)[0].ID() // 1 GiB each
		w.storeVersion(id, "the first version, which stays", 10, 3, 3)
		o := pinOf("film")
		o.Size = 900 << 20
		w.stores.offer(o.ID, true)
		if _, err := w.peers[0].Client(id).Pin(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		w.awaitHealthy(0, id, "the old version has its copies")
		old := o.ID
		o.ID = content.Root([]byte("film, cut"))
		w.stores.offer(o.ID, true)
		if _, err := w.peers[0].Client(id).Pin(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		w.eventually("the new one has its copies, and the old one none", func() bool {
			if len(w.holders(o.ID)) < 3 && len(w.holders(old)) < 3 {
				t.Fatalf("neither version is at all members: %v, %v", w.holders(old), w.holders(o.ID))
			}
			return len(w.holders(o.ID)) == 3 && len(w.holders(old)) == 0
		})
	})
}

func TestNewVersionIsBuiltFromTheOld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		id := w.createGroup(1)[0].ID()
		store := w.stores.store(w.peers[0].n.ID())
		o := pinOf("film")
		want := content.ID{}
		for _, version := range []string{"first", "second", "third"} {
			o.ID = content.Root([]byte(version))
			w.stores.offer(o.ID, true)
			if _, err := w.peers[0].Client(id).Pin(t.Context(), o); err != nil {
				t.Fatal(err)
			}
			w.eventually("the version has its replica", func() bool { return store.has(o.ID) })
			store.mu.Lock()
			if store.previous != want {
				t.Errorf("the %s version was downloaded with Previous = %s, want %s", version, store.previous, want)
			}
			store.mu.Unlock()
			want = o.ID
		}
	})
}

func TestLeftoversAreListedAndDroppedOnRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		id := w.createGroup(1)[0].ID()
		w.join(1, AsStorage)
		film := w.pinAt(0, id, "film", 2)
		if list, err := w.peers[1].Leftovers(t.Context()); err != nil || len(list) != 0 {
			t.Errorf("Leftovers of a member = %+v, %v", list, err)
		}
		if n, _ := w.peers[1].HeldFor(id); n != 1 {
			t.Errorf("%d copies are here for the group, want 1", n)
		}
		if err := w.peers[1].Client(id).Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.eventually("it knows", func() bool { return w.groupOf(1).groupFile().Removed != nil })
		list, err := w.peers[1].Leftovers(t.Context())
		if err != nil || len(list) != 1 || list[0].ID != film || list[0].Name != "office/nfilm" || list[0].Since.IsZero() {
			t.Errorf("Leftovers = %+v, %v, want office/nfilm", list, err)
		}
		if gone, err := w.peers[1].DropLeftovers(t.Context(), nil); err != nil || len(gone) != 1 {
			t.Errorf("DropLeftovers = %+v, %v", gone, err)
		}
		if got := w.holders(film); !slices.Equal(got, []int{0}) {
			t.Errorf("then the film is at %v, want 0", got)
		}
	})
}

// TestRestoredGroupStopsWhenOldOneIsActive restores a backup while no member can be reached, for example in a
// test on a spare machine that is connected later.
func TestRestoredGroupStopsWhenOldOneIsActive(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 4)
		g := w.createGroup(3)[0]
		id := g.ID()
		file, _ := w.backup(0, id)
		w.pin(0, id, "since")
		w.isolate(3, true)
		if living, err := w.peers[3].Living(t.Context(), bytes.NewReader(file)); err != nil || len(living) != 0 {
			t.Errorf("Living = %v, %v, want nobody", living, err)
		}
		if _, err := w.peers[3].RestoreEnded(t.Context(), bytes.NewReader(file), "", w.recovery); err != nil {
			t.Fatal(err)
		}
		w.isolate(3, false)
		w.eventually("what was restored stops", func() bool { return errors.Is(w.groupOf(3).groupFile().WhyInactive(), ErrSplit) })
		time.Sleep(time.Minute)
		w.pin(1, id, "later")
		if epoch := g.groupFile().Epoch; epoch != 1 {
			t.Errorf("the group is in epoch %d, want 1", epoch)
		}
		// The user can still decide for the restored group.
		if _, err := w.peers[3].Recover(t.Context(), id, RecoverOptions{Key: w.recovery}); err != nil {
			t.Fatal(err)
		}
		w.eventually("the old one is over", func() bool { return errors.Is(g.groupFile().WhyInactive(), ErrRemoved) })
	})
}

package coord

import (
	"context"
	"errors"
	"iter"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

// setStoring sets whether a member stores replicas.
func (w *world) setStoring(i int, g GroupID, holds bool) {
	w.t.Helper()
	no := !holds
	if err := w.peers[i].Client(g).ChangeMember(w.t.Context(), MemberChange{NoStore: &no}); err != nil {
		w.t.Fatal(err)
	}
}

// If a replica comes back and is planned elsewhere again, it is only deleted after a new proof, because the
// other member has deleted its own meanwhile.
func TestOldProofDoesNotAllowDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 3, func(_ int, p *testPeer) { p.scrub = 100 * 24 * time.Hour }) // no scrub detects the loss
		id := w.createGroup(3)[0].ID()
		film := w.pinAt(0, id, "film", 1)
		at := w.holders(film)[0]
		w.setStoring(at, id, false)
		w.eventually("another has it", func() bool { l := w.holders(film); return len(l) == 1 && l[0] != at })
		other := w.holders(film)[0]
		w.setStoring(at, id, true)
		w.eventually("it is back", func() bool { return slices.Equal(w.holders(film), []int{at}) })
		liar := w.stores.store(w.peers[other].n.ID())
		liar.mu.Lock()
		liar.lies = true // it reports the replica again, but has nothing on disk
		liar.mu.Unlock()
		w.setStoring(at, id, false)
		for range 60 {
			time.Sleep(time.Second)
			if len(w.holders(film)) == 0 {
				t.Fatal("the last copy is gone, for another that was never proved")
			}
		}
	})
}

// A leaving member waits only for online members, also for content that all members store.
func TestDrainEndsWhileMemberIsOffline(t *testing.T) {
	testset.Long(t, "takes much processor time")
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 5)
		id := w.createGroup(3)[0].ID()
		w.join(3, AsStorage)
		w.join(4, AsStorage)
		if err := w.peers[0].Client(id).SetGrace(t.Context(), 10*time.Second); err != nil {
			t.Fatal(err)
		}
		w.pinAt(0, id, "film", ReplicasAll)
		w.peers[3].crash(t)
		w.eventually("it is away", func() bool { return w.isAway(0, id, 3) })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if left, err := w.peers[4].Client(id).Drain(ctx, nil); err != nil || left.Contents != 0 {
			t.Errorf("Drain = %+v, %v, want nothing left", left, err)
		}
	})
}

// brokenStore can't be read at first.
type brokenStore struct {
	*fakeStore
	fails int
}

func (s *brokenStore) Holding(ctx context.Context) iter.Seq2[share.Held, error] {
	if s.fails > 0 {
		s.fails--
		return func(yield func(share.Held, error) bool) { yield(share.Held{}, errors.New("too many open files")) }
	}
	return s.fakeStore.Holding(ctx)
}

func TestUnreadableStoreIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 1, func(_ int, p *testPeer) { p.store = &brokenStore{p.store.(*fakeStore), 2} })
		w.pinAt(0, w.createGroup(1)[0].ID(), "film", 1)
	})
}

// The replica of a member fails a proof. The member then becomes the leader, and repairs the replica. Only another leader
// can check it, so the member must hand over the lead.
func TestRepairedReplicaOfLeaderCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 3, func(_ int, p *testPeer) { p.scrub = 10 * time.Minute })
		groups := w.createGroup(3)
		id := groups[0].ID()
		w.pinMany(0, id, 1, 1000)
		w.awaitHealthy(0, id, "all have three copies")
		broken := (w.leader(groups) + 1) % 3
		store := w.stores.store(w.peers[broken].n.ID())
		setLies := func(lies bool) {
			store.mu.Lock()
			defer store.mu.Unlock()
			store.lies = lies
		}
		setLies(true)
		w.eventually("a proof has failed", func() bool { ok, all := w.countHealthy(0, id); return ok < all })
		w.eventually("it leads", func() bool {
			if i := w.leader(groups); i >= 0 && i != broken {
				n, err := groups[i].activeNode()
				return err == nil && n.TransferLeadershipToAny(t.Context()) != nil
			}
			return w.leader(groups) == broken
		})
		setLies(false)
		w.awaitHealthy(0, id, "its replica counts again")
	})
}

package coord

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/share/content"
)

// findingStore reports lost replicas immediately.
type findingStore struct{ *fakeStore }

func (findingStore) FindMissing(context.Context) error { return nil }

func (s findingStore) Damaged(context.Context) (ids []content.ID, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id := range s.rotten {
		x := s.have[id]
		x.Damaged = true
		s.have[id] = x
		ids = append(ids, id)
	}
	return ids, nil
}

func TestDamagedReplicaDoesNotCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorldOf(t, 3, func(_ int, p *testPeer) {
			p.scrub = 100 * 24 * time.Hour
			p.store = findingStore{p.store.(*fakeStore)}
		})
		id := w.createGroup(3)[0].ID()
		film := w.pinAt(0, id, "film", 1)
		at := w.holders(film)[0]
		w.stores.store(w.peers[at].n.ID()).lose(film)
		time.Sleep(4 * replica.DamageEvery)
		cl := w.peers[0].Client(id)
		pins, _, err := cl.PinsOf(t.Context(), []content.ID{film}, ReadOptions{}, false)
		if err != nil || len(pins) != 1 {
			t.Fatalf("PinsOf = %v, %v", pins, err)
		}
		if h := HealthOf(pins[0], cl.Holdings(t.Context(), pins)[film]); h.Health != HealthLost {
			t.Errorf("the last copy is damaged: %s, want %s", h, HealthLost)
		}
		w.stores.offer(film, true)
		w.awaitHealthy(0, id, "it is mended")
	})
}

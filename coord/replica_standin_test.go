package coord

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
)

// newStandInTest returns a group with one voter, and a pin of one copy whose holder is off. reserve has the others, in their order.
func newStandInTest(t *testing.T, before func(s *simulation)) (s *simulation, pin PinOptions, holder int, reserve []int) {
	s = newSimulation(t, 4, rand.New(rand.NewPCG(1, 1)), true)
	g, _, err := s.peers[0].Create(t.Context(), "office", MemberOptions{NoStore: true, Grace: 7 * 24 * time.Hour})
	s.mustChange(err)
	s.id = g.ID()
	for i := 1; i < 4; i++ {
		s.join(i, AsStorage)
	}
	before(s)

	pin = pinOf("a film")
	pin.Replicas = 1
	pin.Size = 100 << 20
	cl := s.peers[0].Client(s.id)
	_, err = cl.Pin(t.Context(), pin) // nobody offers it yet
	s.mustChange(err)
	placed, _, err := cl.PinsOf(t.Context(), []content.ID{pin.ID}, ReadOptions{}, true)
	s.mustChange(err)

	indexOf := func(member Peer) int {
		return slices.IndexFunc(s.peers, func(p *testPeer) bool { return p.selfPeer() == member })
	}
	for _, member := range placed[0].Reserve {
		reserve = append(reserve, indexOf(member))
	}
	holder = indexOf(placed[0].Holders[0])
	s.crash(holder)
	s.stores.offer(pin.ID, true)
	return s, pin, holder, reserve
}

func (s *simulation) storeAt(i int) *fakeStore { return s.stores.store(s.peers[i].n.ID()) }

func TestStandInWithoutRoomLeavesItToTheNext(t *testing.T) {
	testset.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		s, pin, holder, reserve := newStandInTest(t, func(*simulation) {})
		s.storeAt(reserve[0]).setFull(true)
		s.eventually("the second one has it", func() bool { return s.storeAt(reserve[1]).has(pin.ID) })

		s.storeAt(holder).setFull(true)
		s.restart(holder)
		time.Sleep(time.Hour)
		if !s.storeAt(reserve[1]).has(pin.ID) {
			t.Fatal("the stand-in has deleted the only copy")
		}

		s.storeAt(holder).setFull(false)
		s.eventually("it has moved to its holder", func() bool {
			return s.storeAt(holder).has(pin.ID) && !s.storeAt(reserve[1]).has(pin.ID)
		})
	})
}

func TestHolderThatCannotStoreGetsAStandIn(t *testing.T) {
	for name, spoil := range map[string]func(*fakeStore){
		"full":        func(s *fakeStore) { s.full = true },
		"read-only":   func(s *fakeStore) { s.readOnly = true },
		"not mounted": func(s *fakeStore) { s.away, s.readOnly = true, true },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, pin, holder, reserve := newStandInTest(t, func(*simulation) {})
				store := s.storeAt(holder)
				store.mu.Lock()
				spoil(store)
				store.mu.Unlock()
				s.restart(holder)

				time.Sleep(2 * time.Minute)
				if !s.storeAt(reserve[0]).has(pin.ID) || s.storeAt(reserve[1]).has(pin.ID) {
					t.Errorf("want a copy on the first member of the reserve, and on no other: %s", s.describe())
				}
			})
		})
	}
}

func TestStandInGoesOnIfTheHolderIsOnlineForAMoment(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, pin, holder, reserve := newStandInTest(t, func(s *simulation) {
			for i := range s.peers {
				s.storeAt(i).mu.Lock()
				s.storeAt(i).rate = 4 << 20
				s.storeAt(i).mu.Unlock()
			}
		})
		time.Sleep(10 * time.Second)
		s.restart(holder)
		time.Sleep(10 * time.Second)
		s.crash(holder)

		time.Sleep(20 * time.Second) // a second download would take 25 s
		if !s.storeAt(reserve[0]).has(pin.ID) {
			t.Error("the stand-in has not finished its first download")
		}
		if s.storeAt(reserve[1]).has(pin.ID) {
			t.Error("two members have stood in for one")
		}
	})
}

func TestDrainDoesNotWaitForAHolderThatIsOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, pin, _, reserve := newStandInTest(t, func(*simulation) {})
		s.eventually("the first one has it", func() bool { return s.storeAt(reserve[0]).has(pin.ID) })
		s.stores.offer(pin.ID, false)

		ctx, cancel := s.within(60)
		defer cancel()
		left, err := s.peers[reserve[0]].Client(s.id).Drain(ctx, nil)
		if err != nil || left.Contents > 0 || !s.storeAt(reserve[1]).has(pin.ID) {
			t.Errorf("Drain = %+v, %v, want the copy on the other member", left, err)
		}
	})
}

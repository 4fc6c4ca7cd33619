package coord

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLastMemberEndsTheGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1)
		p := w.peers[0]
		id := w.createGroup(1)[0].ID()
		cl := p.Client(id)
		last := Proposal{Peer: p.selfPeer()}
		if plan, _, _, err := cl.Plan(t.Context(), last); err != nil || !plan.EndsGroup || plan.Unsafe != "" {
			t.Errorf("Plan without pins = %+v, %v, want a safe end", plan, err)
		}

		pin := pinOf("a")
		w.stores.offer(pin.ID, true)
		_, err := cl.Pin(t.Context(), pin)
		w.mustChange(err)
		w.eventually("it has a copy", func() bool { return w.stores.store(p.n.ID()).has(pin.ID) })
		if plan, _, _, err := cl.Plan(t.Context(), last); err != nil || !plan.EndsGroup || plan.Unsafe == "" || plan.LeavesNoAdmin {
			t.Errorf("Plan with a pin = %+v, %v, want an unsafe end", plan, err)
		}

		w.mustChange(cl.Leave(t.Context()))
		time.Sleep(48 * time.Hour)
		leftovers, err := p.Leftovers(t.Context())
		if len(p.Known()) > 0 || err != nil || len(leftovers) != 1 {
			t.Errorf("afterwards it knows %v, with the leftovers %v, %v; want no group, and one copy", p.Known(), leftovers, err)
		}
	})
}

func TestMemberThatHasMissedTheEndCanLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 2)
		id := w.createGroup(1)[0].ID()
		w.join(1, AsStorage)
		w.pinAt(0, id, "film", 2)
		time.Sleep(time.Second)
		w.isolate(0, true)
		w.peers[1].crash(t)
		w.mustChange(w.peers[0].Client(id).Remove(t.Context(), w.peers[1].n.ID()))
		time.Sleep(10 * time.Second)
		w.mustChange(w.peers[0].Client(id).Leave(t.Context()))

		w.peers[1].start(t)
		if err := w.peers[1].Client(id).Leave(t.Context()); !Unavailable(err) {
			t.Fatalf("Leave while the voter is off = %v, want no quorum", err)
		}

		w.isolate(0, false)
		time.Sleep(time.Minute)
		w.mustChange(w.peers[1].Client(id).Leave(t.Context()))
		if leftovers, err := w.peers[1].Leftovers(t.Context()); err != nil || len(leftovers) != 1 {
			t.Errorf("Leftovers = %v, %v, want the copy", leftovers, err)
		}
	})
}

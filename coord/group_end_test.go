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

package coord

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
)

const year = 365 * 24 * time.Hour

// newClockTest starts peers, and creates a group on the first one. set makes the clock of that peer wrong.
func newClockTest(t *testing.T, peers int) (w *world, id GroupID, set func(wrong time.Duration)) {
	var wrong atomic.Int64
	wall := func() time.Time { return time.Now().Add(time.Duration(wrong.Load())) }
	w = newWorldOf(t, peers, func(i int, p *testPeer) {
		if i == 0 {
			p.prepare = func(c *Coord) { c.wall = wall }
		}
	})

	id = w.createGroup(1)[0].ID()
	return w, id, func(d time.Duration) { wrong.Store(int64(d)) }
}

func (w *world) pinFor(id GroupID, name string, d time.Duration) {
	w.t.Helper()
	o := pinOf(name)
	o.Expires = w.peers[0].wall().Add(d)
	if _, err := w.peers[0].Client(id).Pin(w.t.Context(), o); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) isPinned(id GroupID, name string) bool {
	w.t.Helper()
	g, err := w.peers[0].groupByID(id)
	if err != nil {
		w.t.Fatal(err)
	}
	n, err := g.activeNode()
	if err != nil {
		w.t.Fatal(err)
	}
	_, pinned := n.FSM.Clone().Pin(content.Root([]byte(name)))
	return pinned
}

func TestWrongClockDropsNothing(t *testing.T) {
	for _, c := range []struct {
		name              string
		made, then, after time.Duration // error of the clock at each time
	}{
		{"right all the time", 0, 0, 0},
		{"a year ahead for a while", 0, year, 0},
		{"a year ahead from then on", 0, year, year},
		{"behind by decades when it was pinned", -20 * year, 0, 0},
		{"behind by decades for a while", 0, -20 * year, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, id, set := newClockTest(t, 1)
				set(c.made)
				time.Sleep(5 * time.Second)
				w.pinFor(id, "a", 10*time.Minute)
				time.Sleep(5 * time.Second)
				set(c.then)
				time.Sleep(3 * time.Minute)
				if !w.isPinned(id, "a") {
					t.Fatal("it is gone after 3 of 10 minutes")
				}
				set(c.after)
				time.Sleep(5 * time.Minute)
				if !w.isPinned(id, "a") {
					t.Fatal("it is gone after 8 of 10 minutes")
				}
				time.Sleep(4 * time.Minute)
				if w.isPinned(id, "a") {
					t.Error("it is there after 12 minutes, and was to expire after 10")
				}
			})
		})
	}
}

// An old pin, made when the clock was decades behind, does not delay the expiry of others.
func TestOldPinDoesNotDelayExpiryOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, id, set := newClockTest(t, 1)
		set(-20 * year)
		time.Sleep(5 * time.Second)
		w.pinFor(id, "long", time.Hour)
		set(0)
		time.Sleep(5 * time.Second)
		w.pinFor(id, "short", 5*time.Minute)
		time.Sleep(6 * time.Minute)
		if !w.isPinned(id, "long") || w.isPinned(id, "short") {
			t.Errorf("after 6 minutes the pin for an hour is there: %v, the one for 5 minutes: %v", w.isPinned(id, "long"), w.isPinned(id, "short"))
		}
	})
}

func TestInvitationLifetimeIgnoresWrongClocks(t *testing.T) {
	testset.Long(t, "takes much processor time")
	for _, c := range []struct {
		name       string
		made, used time.Duration // error of the clock when the invitation was made and used
		after      time.Duration
		works      bool
	}{
		{"ahead when it is used", 0, year, time.Minute, true},
		{"behind when it was made", -year, 0, time.Minute, true},
		{"ahead when it was made, and too late", year, 0, 2 * time.Hour, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, id, set := newClockTest(t, 2)
				set(c.made)
				time.Sleep(5 * time.Second)
				token, err := w.peers[0].Client(id).Invite(t.Context(), AsReader, time.Hour)
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(5 * time.Second)
				set(c.used)
				time.Sleep(c.after)
				if _, err := w.peers[1].Join(t.Context(), token, "", MemberOptions{Capacity: 1 << 30}); (err == nil) != c.works || (err != nil && !errors.Is(err, ErrToken)) {
					t.Errorf("join: %v, want it to work: %v", err, c.works)
				}
			})
		})
	}
}

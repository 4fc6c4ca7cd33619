package serving

import (
	"context"
	"maps"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/peer"
)

func testSeats(perPeer, total int) *Seats {
	return &Seats{config: HandlerConfig{PerPeer: perPeer, Total: total}, conns: connmgr.NullConnMgr{}, taken: map[peer.ID][]*seat{}}
}

// sit takes a seat, and marks its stream as idle if requested. If the stream is reset, its peer is added to
// *ended.
func sit(t *testing.T, ps *Seats, who peer.ID, idle bool, ended *[]peer.ID) *seat {
	t.Helper()
	s := ps.awaitStreamSlot(t.Context(), who, func() error { *ended = append(*ended, who); return nil })
	if s == nil {
		t.Fatalf("%s gets no seat", who)
	}
	if idle {
		MarkIdle(WithSeat(t.Context(), s))
	}
	return s
}

// TestIdleSeatsAreReassigned checks that the peer with the most seats loses the one that is idle for longest,
// and that streams in use lose none.
func TestIdleSeatsAreReassigned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ended []peer.ID
		ps := testSeats(3, 5)
		for range 3 {
			sit(t, ps, "many", true, &ended)
		}
		sit(t, ps, "one", true, &ended)
		sit(t, ps, "busy", false, &ended)
		start := time.Now()
		sit(t, ps, "new", false, &ended)
		if took := time.Since(start); took < idleMin || took > idleMin+2*recheckEvery {
			t.Errorf("the seat was given after %s, want %s", took, idleMin)
		}
		sit(t, ps, "new", false, &ended)
		sit(t, ps, "new", false, &ended)
		if want := []peer.ID{"many", "many", "many"}; !slices.Equal(ended, want) && !slices.Equal(ended, []peer.ID{"many", "many", "one"}) {
			t.Errorf("the streams of %v were ended, want %v", ended, want)
		}
	})
}

// TestSeatsGoToThePeerWithTheFewest has one peer wait for many seats before another one waits for its first.
func TestSeatsGoToThePeerWithTheFewest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ended []peer.ID
		ps := testSeats(3, 3)
		first := sit(t, ps, "many", false, &ended)
		second := sit(t, ps, "many", false, &ended)
		sit(t, ps, "many", false, &ended)
		got := make(chan peer.ID)
		for _, who := range []peer.ID{"many", "many", "one"} {
			go func() {
				if s := ps.awaitStreamSlot(t.Context(), who, nil); s != nil {
					got <- who
				}
			}()
			synctest.Wait()
		}
		ps.Leave(first)
		if who := <-got; who != "one" {
			t.Errorf("the seat goes to %s", who)
		}
		ps.Leave(second)
		if who := <-got; who != "many" {
			t.Errorf("the next seat goes to %s", who)
		}
		time.Sleep(seatWait) // the last one gives up
		synctest.Wait()
		if len(ps.queue) != 0 || ps.total != 3 {
			t.Errorf("%d wait and %d have a seat, want 0 and 3", len(ps.queue), ps.total)
		}
	})
}

// TestWaitForASeatEndsInTime checks that a stream without a seat is told before a download gives up.
func TestWaitForASeatEndsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ended []peer.ID
		ps := testSeats(1, 1)
		sit(t, ps, "a", false, &ended)
		start := time.Now()
		if ps.awaitStreamSlot(t.Context(), "b", nil) != nil {
			t.Error("there are two seats")
		}
		if took := time.Since(start); took != seatWait {
			t.Errorf("it was told after %s, want %s", took, seatWait)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if ps.awaitStreamSlot(ctx, "b", nil) != nil || time.Since(start) != seatWait {
			t.Error("a stream waits on after the end")
		}
	})
}

// TestEachPeerGetsItsSureSeats lets one peer take many seats while they are free. Other peers must still get
// theirs.
func TestEachPeerGetsItsSureSeats(t *testing.T) {
	ps := testSeats(6, 16)
	ps.config.Sure = 2
	got := map[peer.ID]int{}
	for _, who := range []peer.ID{"first", "second", "third", "fourth", "fifth", "sixth"} {
		for range 8 {
			if ps.Take(who, nil) != nil {
				got[who]++
			}
		}
	}
	want := map[peer.ID]int{"first": 6, "second": 2, "third": 2, "fourth": 2, "fifth": 2, "sixth": 2}
	if !maps.Equal(got, want) {
		t.Errorf("peers have %v seats, want %v", got, want)
	}
}

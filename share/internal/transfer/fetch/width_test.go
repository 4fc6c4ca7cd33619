package fetch

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// lossyLine simulates a line shared by several connections, in steps of one round trip. As in TCP, each
// connection starts with a window of ten packets and doubles it until it loses one. After that it halves the
// window at each loss and otherwise grows by one packet.
type lossyLine struct {
	loss  float64 // fraction of lost packets
	room  float64 // packets per round trip; 0: no limit
	queue float64 // number of packets that can wait in the queue
	other int     // number of connections of other users

	chance *rand.Rand
	conns  []*sender // the connections of other users come first
}

type sender struct {
	window float64
	lost   bool // it has lost a packet, so slow start is over
}

// step simulates one round trip. It returns how many packets arrived over our connections, and how full the
// queue was.
func (l *lossyLine) step(ours int) (came, waits float64) {
	for len(l.conns) < l.other+ours {
		l.conns = append(l.conns, &sender{window: 10})
	}
	l.conns = l.conns[:l.other+ours]
	sum := 0.0
	for _, s := range l.conns {
		sum += s.window
	}
	loss := l.loss
	part := 1.0
	if l.room > 0 && sum > l.room {
		part = l.room / sum
		waits = min(1, (sum-l.room)/max(l.queue, 1))
		if over := sum - l.room - l.queue; over > 0 {
			loss += over / sum
		}
	}
	for i, s := range l.conns {
		if i >= l.other {
			came += s.window * part
		}
		switch {
		case l.chance.Float64() < 1-math.Pow(1-loss, s.window):
			s.window = max(2, s.window/2)
			s.lost = true
		case s.lost:
			s.window++
		default:
			s.window = min(2*s.window, 2000) // limited by the operating systems' buffers
		}
	}
	return came, waits
}

// lanesOver returns the number of lanes after each measurement, and the number of packets received.
func lanesOver(l *lossyLine, w widthTuner, looks int) (lanes []int, came float64) {
	at := w.lanes
	for range looks {
		sum := 0.0
		waits := 0.0
		for range lookRTTs {
			c, q := l.step(at)
			sum += c
			waits = q
		}
		came += sum
		const trip = 0.1
		g := measurement{rate: sum * 1448 / (lookRTTs * trip), lanes: at, congested: l.queue > 0.25*l.room && waits*l.queue > 0.25*l.room}
		at = w.chooseConnCount(g)
		lanes = append(lanes, at)
	}
	return lanes, came
}

// newWidth returns the width for a source that started with this number of lanes.
func newWidth(lanes int) widthTuner {
	return widthTuner{least: BulkLanes, most: lanesMax, lanes: lanes}
}

// The result is compared with that of a single connection.
func TestLanesAreAddedWhereTheLineLosesPackets(t *testing.T) {
	for seed := range uint64(100) {
		for _, loss := range []float64{0.005, 0.01, 0.05} {
			l := &lossyLine{loss: loss, chance: rand.New(rand.NewPCG(seed, 1))}
			lanes, came := lanesOver(l, newWidth(BulkLanes), 60)
			one := &lossyLine{loss: loss, chance: rand.New(rand.NewPCG(seed, 1))}
			single := 0.0
			for range 60 * lookRTTs {
				c, _ := one.step(1)
				single += c
			}
			if came < 6*single {
				t.Errorf("seed %d, loss %v: %.1f times what one connection moves, over %v lanes", seed, loss, came/single, lanes)
			}
		}
	}
}

// A single connection fills the line in this test.
func TestNoLanesAreAddedWhereTheLineIsFull(t *testing.T) {
	for seed := range uint64(100) {
		for _, l := range []lossyLine{{room: 100, queue: 300}, {room: 800, queue: 800}, {room: 200, queue: 200, other: 3}} {
			line := l
			line.chance = rand.New(rand.NewPCG(seed, 1))
			if lanes, _ := lanesOver(&line, newWidth(BulkLanes), 100); slices.Max(lanes) > BulkLanes {
				t.Errorf("seed %d, %+v: lanes are added: %v", seed, l, lanes)
			}
		}
	}
}

// The line stops losing packets, so the existing lanes exceed its capacity.
func TestLanesAreRemovedWhereTheLineIsFull(t *testing.T) {
	for seed := range uint64(100) {
		l := lossyLine{room: 400, queue: 400, chance: rand.New(rand.NewPCG(seed, 1))}
		w := newWidth(lanesMax)
		w.useful = lanesMax
		if lanes, _ := lanesOver(&l, w, 100); lanes[len(lanes)-1] > 2*BulkLanes {
			t.Errorf("seed %d: too many lanes stay: %v", seed, lanes)
		}
	}
}

// The peer refuses a fifth connection in this test.
func TestLanesAreRarelyTriedWherePeerRefuses(t *testing.T) {
	w := newWidth(BulkLanes)
	at := BulkLanes
	refused := 0
	for range 500 {
		n := w.chooseConnCount(measurement{rate: 1e6 * float64(at), lanes: at})
		if n > 4 {
			refused++
		}
		at = min(4, n)
	}
	if at != 4 || refused < 2 || refused > 10 {
		t.Errorf("there are %d lanes, and more were refused %d times, want 4, and a few times", at, refused)
	}
}

func TestEndOfCompressionDoesNotLookLikeStartingConnections(t *testing.T) {
	for name, test := range map[string]struct {
		second    measurement
		wantLanes int
	}{
		"the same data, no longer compressed": {measurement{rate: 80e6, lanes: 2}, 4},
		"more data, no longer compressed":     {measurement{rate: 160e6, lanes: 2}, 2},
		"more data, still compressed":         {measurement{rate: 40e6, saved: 120e6, lanes: 2}, 2},
		"data that compresses better":         {measurement{rate: 20e6, saved: 140e6, lanes: 2}, 4},
	} {
		w := widthTuner{least: 2, most: lanesMax, lanes: 2}
		w.chooseConnCount(measurement{rate: 20e6, saved: 60e6, lanes: 2})
		g := test.second
		g.lanes = w.chooseConnCount(g)
		if g.lanes != test.wantLanes {
			t.Errorf("%s: %d connections, want %d", name, g.lanes, test.wantLanes)
		} else if g.lanes > 2 {
			for range trialLooks + 1 {
				g.lanes = w.chooseConnCount(g)
			}
			if g.lanes != 2 {
				t.Errorf("%s: %d connections stay, although they are no faster than 2", name, g.lanes)
			}
		}
	}
}

// The rate of the download is what its lanes' windows carry in the housemate's queue.
func TestLanesOverQUICClaimAShareOfALongQueue(t *testing.T) {
	const trip = 400 * time.Millisecond
	for name, test := range map[string]struct {
		claimsShare bool
		shareBytes  float64 // of the queue; beyond that, losses keep the windows small
		least, most int
	}{
		"slow line":         {true, 100 << 10, 2, 3},
		"fast line":         {true, 2 << 20, lanesMax, lanesMax},
		"in the background": {false, 2 << 20, 1, 1},
	} {
		w := widthTuner{least: 1, most: lanesMax, lanes: 1, claimsShare: test.claimsShare}
		lanes := 1
		for range 10 {
			underWay := min(float64(lanes)*(80<<10), test.shareBytes)
			lanes = w.chooseConnCount(measurement{rate: underWay / trip.Seconds(), lanes: lanes, roundTrip: trip, congested: true})
		}
		if kept := cmp.Or(w.trialFrom, lanes); kept < test.least || kept > test.most {
			t.Errorf("%s: %d lanes, want %d to %d", name, kept, test.least, test.most)
		}
	}
}

func TestLanesAreAddedSoonIfALineThatWasFullBeginsToLosePackets(t *testing.T) {
	w := newWidth(BulkLanes)
	for range congestedLooks {
		w.chooseConnCount(measurement{rate: 10e6, lanes: BulkLanes, congested: true})
	}
	for range 3 {
		if w.chooseConnCount(measurement{rate: 2e6, lanes: BulkLanes}) > BulkLanes {
			return
		}
	}
	t.Error("no lanes are added")
}

func TestANewLaneGetsRequestsBesideABusyOne(t *testing.T) {
	busy := &lane{}
	busy.pendingBytes.Store(20 * content.GroupSize)
	r := &Remote{lanes: laneSet{main: &lane{}, bulk: []*lane{busy, {}}}}
	r.width.setMinGroupsInFlight(1e6, len(r.lanes.bulk))
	if got := r.minGroupsInFlight(); got != 20+groupsPerLane {
		t.Errorf("%d chunk groups may be requested, want %d more than the 20 that are", got, groupsPerLane)
	}
}

func TestLanesAreAddedForMoreSmallFilesUntilThePeerRefuses(t *testing.T) {
	w := widthTuner{least: 1, most: lanesMax, lanes: 1}
	lanes := 1
	refused := 0
	for range 10 {
		wanted := w.chooseConnCount(measurement{rate: 1e6, lanes: lanes, congested: true, lacksRequests: true})
		lanes = min(wanted, 4)
		if wanted > lanes {
			refused++
		}
	}
	if lanes != 4 || refused != 1 {
		t.Errorf("there are %d lanes, and more were refused %d times, want 4, and once", lanes, refused)
	}
}

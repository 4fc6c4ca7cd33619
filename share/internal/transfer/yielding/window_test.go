package yielding

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

const (
	tick       = time.Millisecond
	packetSize = 1250
)

// link is a router's queue in front of a slow line, in steps of one tick.
type link struct {
	rate   float64       // bytes per second
	trip   time.Duration // round trip without the queue
	jitter time.Duration
	now    time.Time
	free   time.Time // when the line has sent all of its queue
	flows  []*flow
}

// flow has a window, or is a housemate.
type flow struct {
	window   *Window
	mate     housemate
	underWay []Sample
}

// housemate sends like TCP. It doubles its window in each round trip until the router's queue overflows. Then it takes three tenths
// off, and wins them back in a cycle of eight seconds.
type housemate struct {
	queueMax   time.Duration
	size, step float64 // bytes; the growth in each tick, 0 until the first overflow
	calmUntil  time.Time
}

func (m *housemate) adapt(l *link) {
	queue := l.free.Sub(l.now)
	switch {
	case l.now.Before(m.calmUntil):
	case queue > m.queueMax:
		m.size *= 0.7
		m.step = m.size * 3 / 7 / float64(8*time.Second/tick)
		m.calmUntil = l.now.Add(2 * (l.trip + queue))
	case m.step == 0:
		m.size += m.size * 0.7 * float64(tick) / float64(max(l.trip+queue, 10*tick))
	default:
		m.size += m.step
	}
}

func (l *link) addHousemate(queueMax time.Duration) {
	l.flows = append(l.flows, &flow{mate: housemate{queueMax: queueMax, size: 4 * packetSize}})
}

func (l *link) addFlow(inBackground bool) {
	l.flows = append(l.flows, &flow{window: NewWindow(l.now, inBackground)})
}

func (l *link) hasRoom(f *flow) bool {
	if f.window == nil {
		return float64(len(f.underWay)*packetSize) < f.mate.size
	}
	size, _ := f.window.Size(l.now)
	return int64(len(f.underWay)*packetSize) < max(size, pieceMin)
}

// run returns the part of the line that the flows with a window have used, and the median queue.
func (l *link) run(d time.Duration) (used float64, queue time.Duration) {
	var queues []time.Duration
	random := rand.New(rand.NewPCG(1, 1))
	for range d / tick {
		l.now = l.now.Add(tick)
		if l.free.Before(l.now) {
			l.free = l.now
		}
		for _, f := range l.flows {
			for ; len(f.underWay) > 0 && !f.underWay[0].Confirmed.After(l.now); f.underWay = f.underWay[1:] {
				if s := f.underWay[0]; f.window != nil {
					s.Confirmed = l.now
					s.OneWay = l.now.Sub(s.Sent) + time.Hour
					f.window.Record(s)
					used += packetSize / l.rate / d.Seconds()
				}
			}
			if f.window == nil {
				f.mate.adapt(l)
			}
			for l.hasRoom(f) {
				l.free = l.free.Add(time.Duration(packetSize / l.rate * float64(time.Second)))
				late := time.Duration(random.Float64() * float64(l.jitter))
				f.underWay = append(f.underWay, Sample{Sent: l.now, Confirmed: l.free.Add(l.trip + late), Bytes: packetSize, WasHeld: true})
			}
		}
		queues = append(queues, l.free.Sub(l.now))
	}
	slices.Sort(queues)
	return used, queues[len(queues)/2]
}

type goals struct {
	inBackground         bool
	used                 float64
	queue                time.Duration
	besideMin, besideMax float64
}

func (g goals) checkAlone(t *testing.T, l *link, d time.Duration) {
	t.Helper()
	if used, queue := l.run(d); used < g.used || queue > g.queue {
		t.Errorf("uses %.2f of the line with a queue of %v, want at least %.2f and at most %v", used, queue, g.used, g.queue)
	}
}

// onEachLine runs a test on lines that one transfer has used for five seconds.
func onEachLine(t *testing.T, test func(*testing.T, *link, goals)) {
	for _, g := range []goals{{true, 0.9, 60 * time.Millisecond, 0.02, 0.25}, {false, 0.95, 100 * time.Millisecond, 0.35, 0.65}} {
		for _, megabits := range []float64{5, 20, 100}[:testset.Count(2, 3, 3)] {
			for _, trip := range []time.Duration{0, 40 * time.Millisecond} {
				t.Run(fmt.Sprint("background ", g.inBackground, megabits, " Mbit ", trip), func(t *testing.T) {
					l := &link{rate: megabits * 1e6 / 8, trip: trip, now: time.Unix(1e9, 0)}
					l.addFlow(g.inBackground)
					l.run(5 * time.Second)
					test(t, l, g)
				})
			}
		}
	}
}

func TestWindowFillsTheLineAndYieldsToAHousemate(t *testing.T) {
	onEachLine(t, func(t *testing.T, l *link, g goals) {
		g.checkAlone(t, l, period)
		l.addHousemate(400 * time.Millisecond)
		l.run(3 * time.Second)
		if used, _ := l.run(4 * period); used < g.besideMin || used > g.besideMax || !l.flows[0].window.IsYielding() {
			t.Errorf("beside a housemate it uses %.2f of the line, and yielding is %t", used, l.flows[0].window.IsYielding())
		}
		l.flows = l.flows[:1]
		l.run(4 * time.Second)
		g.checkAlone(t, l, time.Second)
	})
}

func TestLaterTransfersDoNotAddTheirDelays(t *testing.T) {
	onEachLine(t, func(t *testing.T, l *link, g goals) {
		for range 2 {
			l.addFlow(g.inBackground)
			l.run(3 * time.Second)
		}
		l.run(period)
		g.checkAlone(t, l, period)
	})
}

func TestJitterIsNoQueue(t *testing.T) {
	onEachLine(t, func(t *testing.T, l *link, g goals) {
		l.jitter = 20 * time.Millisecond
		g.checkAlone(t, l, period)
	})
}

func TestWindowFollowsAChangeOfTheLine(t *testing.T) {
	onEachLine(t, func(t *testing.T, l *link, g goals) {
		l.rate /= 3
		l.run((peakPeriods + 2) * period)
		g.checkAlone(t, l, period)
		l.trip += 100 * time.Millisecond
		l.run(2*period + 2*time.Second)
		g.checkAlone(t, l, period)
	})
}

func TestBackgroundYieldsBehindAShortQueue(t *testing.T) {
	l := &link{rate: 20e6 / 8, trip: 40 * time.Millisecond, now: time.Unix(1e9, 0)}
	l.addFlow(true)
	l.run(period)
	l.flows = append(l.flows, &flow{mate: housemate{queueMax: time.Second, size: l.rate * 0.06, step: 1e-9}}) // alone, it keeps 20 ms
	l.run(period)
	if used, _ := l.run(period); used > 0.15 {
		t.Errorf("beside the housemate it uses %.2f of the line", used)
	}
}

func TestForegroundGetsItsShareFromAHousemateWhoWasFirst(t *testing.T) {
	l := &link{rate: 100e6 / 8, trip: 40 * time.Millisecond, now: time.Unix(1e9, 0)}
	l.flows = []*flow{{mate: housemate{queueMax: 400 * time.Millisecond, size: l.rate * 0.1, step: l.rate / 1e4}}} // its queue is still growing
	l.run(time.Second)
	l.addFlow(false)
	l.run(4 * period)
	if used, _ := l.run(2 * period); used < 0.3 || used > 0.65 {
		t.Errorf("beside the housemate it uses %.2f of the line", used)
	}
}

func TestALineThatBeginsToCrawlIsNoHousemate(t *testing.T) {
	for _, inBackground := range []bool{false, true} {
		l := &link{rate: 4e6 / 8, now: time.Unix(1e9, 0)}
		l.addFlow(inBackground)
		l.run(period)
		l.rate = 300e3 / 8
		l.run(3 * period)
		if _, queue := l.run(period / 2); l.flows[0].window.IsYielding() || queue > 200*time.Millisecond {
			t.Errorf("background %t: the queue is %v, and yielding is %t", inBackground, queue, l.flows[0].window.IsYielding())
		}
	}
}

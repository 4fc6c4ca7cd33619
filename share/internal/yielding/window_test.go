package yielding

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

const (
	tick       = time.Millisecond
	packetSize = 1250
)

// line is a router's queue in front of a slow link, in steps of one tick.
type line struct {
	rate   float64       // bytes per second
	trip   time.Duration // round trip without the queue
	jitter time.Duration
	now    time.Time
	free   time.Time // when the link has sent all of its queue
	flows  []*flow
}

// flow has a window, or is a housemate who keeps a queue of 300 ms.
type flow struct {
	window   *Window
	underWay []Sample
}

func (l *line) addFlow(inBackground bool) {
	l.flows = append(l.flows, &flow{window: NewWindow(l.now, inBackground)})
}

func (l *line) hasRoom(f *flow) bool {
	if f.window == nil {
		return l.free.Sub(l.now) < 300*time.Millisecond
	}
	size, _ := f.window.Size(l.now)
	return int64(len(f.underWay)*packetSize) < max(size, pieceMin)
}

// run returns the part of the line that the flows with a window have used, and the median queue.
func (l *line) run(d time.Duration) (used float64, queue time.Duration) {
	var queues []time.Duration
	random := rand.New(rand.NewPCG(1, 1))
	for range d / tick {
		if l.now = l.now.Add(tick); l.free.Before(l.now) {
			l.free = l.now
		}
		for _, f := range l.flows {
			for ; len(f.underWay) > 0 && !f.underWay[0].Confirmed.After(l.now); f.underWay = f.underWay[1:] {
				if s := f.underWay[0]; f.window != nil {
					s.Confirmed, s.OneWay = l.now, l.now.Sub(s.Sent)+time.Hour
					f.window.Record(s)
					used += packetSize / l.rate / d.Seconds()
				}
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

func (g goals) checkAlone(t *testing.T, l *line, d time.Duration) {
	t.Helper()
	if used, queue := l.run(d); used < g.used || queue > g.queue {
		t.Errorf("uses %.2f of the line with a queue of %v, want at least %.2f and at most %v", used, queue, g.used, g.queue)
	}
}

// onEachLine runs a test on lines that one transfer has used for five seconds.
func onEachLine(t *testing.T, test func(*testing.T, *line, goals)) {
	for _, g := range []goals{{true, 0.9, 60 * time.Millisecond, 0.02, 0.25}, {false, 0.95, 100 * time.Millisecond, 0.35, 0.65}} {
		for _, megabits := range []float64{5, 20, 100}[:testset.Count(2, 3, 3)] {
			for _, trip := range []time.Duration{0, 40 * time.Millisecond} {
				t.Run(fmt.Sprint("background ", g.inBackground, megabits, " Mbit ", trip), func(t *testing.T) {
					l := &line{rate: megabits * 1e6 / 8, trip: trip, now: time.Unix(1e9, 0)}
					l.addFlow(g.inBackground)
					l.run(5 * time.Second)
					test(t, l, g)
				})
			}
		}
	}
}

func TestWindowFillsTheLineAndYieldsToAHousemate(t *testing.T) {
	onEachLine(t, func(t *testing.T, l *line, g goals) {
		g.checkAlone(t, l, period)
		l.flows = append(l.flows, &flow{})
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
	onEachLine(t, func(t *testing.T, l *line, g goals) {
		for range 2 {
			l.addFlow(g.inBackground)
			l.run(3 * time.Second)
		}
		l.run(period)
		g.checkAlone(t, l, period)
	})
}

func TestJitterIsNoQueue(t *testing.T) {
	onEachLine(t, func(t *testing.T, l *line, g goals) {
		l.jitter = 20 * time.Millisecond
		g.checkAlone(t, l, period)
	})
}

func TestWindowFollowsAChangeOfTheLine(t *testing.T) {
	onEachLine(t, func(t *testing.T, l *line, g goals) {
		l.rate /= 3
		l.run((peakPeriods + 2) * period)
		g.checkAlone(t, l, period)
		l.trip += 100 * time.Millisecond
		l.run((basePeriods + 2) * period)
		g.checkAlone(t, l, period)
	})
}

func TestALineThatBeginsToCrawlIsNoHousemate(t *testing.T) {
	for _, inBackground := range []bool{false, true} {
		l := &line{rate: 4e6 / 8, now: time.Unix(1e9, 0)}
		l.addFlow(inBackground)
		l.run(period)
		l.rate = 300e3 / 8
		l.run(3 * period)
		if _, queue := l.run(period / 2); l.flows[0].window.IsYielding() || queue > 200*time.Millisecond {
			t.Errorf("background %t: the queue is %v, and yielding is %t", inBackground, queue, l.flows[0].window.IsYielding())
		}
	}
}

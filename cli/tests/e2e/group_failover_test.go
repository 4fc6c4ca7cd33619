package e2e

import (
	"context"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// Limits for the time without a committed write.
const (
	killedMedian = 2500 * time.Millisecond
	killedMax    = 5 * time.Second
	stoppedMax   = 300 * time.Millisecond
)

// writes contains the times at which the pins of one client were acknowledged. The client pins continuously.
type writes struct {
	crowd
	mu    sync.Mutex
	acked []time.Time // guarded by mu
	grew  chan struct{}
}

func (c *cluster) startWrites() *writes {
	w := &writes{grew: make(chan struct{}, 1)}
	h := newHistory()
	a := newGroupClient(0, c.watcher, c.group, c.from(0), h, []string{"failover"}, writerPatience)
	w.run(c.t.Context(), func(ctx context.Context) {
		for ctx.Err() == nil {
			if a.pin(ctx, "failover", true) != nil {
				continue
			}
			w.mu.Lock()
			w.acked = append(w.acked, time.Now())
			w.mu.Unlock()
			select {
			case w.grew <- struct{}{}:
			default:
			}
		}
	})
	return w
}

// after waits for a write that was acknowledged after at, and returns its time.
func (w *writes) after(t testing.TB, at time.Time) time.Time {
	t.Helper()
	deadline := time.After(electionMax)
	for {
		w.mu.Lock()
		i, _ := slices.BinarySearchFunc(w.acked, at, time.Time.Compare)
		if i < len(w.acked) {
			defer w.mu.Unlock()
			return w.acked[i]
		}
		w.mu.Unlock()
		select {
		case <-w.grew:
		case <-deadline:
			t.Fatalf("no write is acknowledged within %v", electionMax)
		}
	}
}

// pause returns the longest time between two writes since from.
func (w *writes) pause(from time.Time) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i, _ := slices.BinarySearchFunc(w.acked, from, time.Time.Compare)
	for i = max(i, 1); i < len(w.acked); i++ {
		longest = max(longest, w.acked[i].Sub(w.acked[i-1]))
	}
	return longest
}

// TestFailover measures the time without a committed write after the leader was killed or stopped, for a
// client that keeps trying. The limits apply to an idle machine, so they are checked only in the long
// version:
//
//	TESTS=soak go test ./cli/tests/e2e -run '^TestFailover$' -v
func TestFailover(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes 15 s")
	trials := 2
	if testset.Soak() {
		trials = 20
	}
	c := newCluster(t)
	w := c.startWrites()
	defer w.stop()
	w.after(t, time.Now())
	var killed, stopped []time.Duration
	for range trials {
		l := c.leader(nil)
		at := time.Now()
		c.kill(l)
		killed = append(killed, w.after(t, time.Now()).Sub(at))
		c.restore(l)
	}
	for range trials {
		l := c.leader(nil)
		from := time.Now()
		if code := l.daemon.End(t, syscall.SIGTERM); code != 0 {
			t.Errorf("a daemon that is told to stop exits with %d", code)
		}
		w.after(t, time.Now())
		stopped = append(stopped, w.pause(from))
		c.restore(l)
	}
	report := func(what string, list []time.Duration) (median, worst time.Duration) {
		slices.Sort(list)
		median = list[len(list)/2]
		worst = list[len(list)-1]
		t.Logf("leader %s, %d times: min %v, median %v, max %v", what, len(list),
			list[0].Round(time.Millisecond), median.Round(time.Millisecond), worst.Round(time.Millisecond))
		return median, worst
	}
	median, worst := report("killed", killed)
	_, pause := report("stopped", stopped)
	if testset.Soak() && (median > killedMedian || worst > killedMax) {
		t.Errorf("leader killed: median %v, max %v, want at most %v and %v", median, worst, killedMedian, killedMax)
	}
	if testset.Soak() && pause > stoppedMax {
		t.Errorf("leader stopped: max %v, want at most %v", pause, stoppedMax)
	}
}

// restore starts a stopped member, and waits until it has caught up.
func (c *cluster) restore(m *member) {
	c.t.Helper()
	c.startAll(m)
	awaitGroup(c.t, m, "its voters", func(g lab.Event) bool {
		return g.Text("leader") != "" && g.Number("voters_up") == voterCount
	})
}

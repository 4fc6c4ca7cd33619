package e2e

import (
	"context"
	"flag"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// largeGroup defines the size of a large group and the limits that it must meet.
type largeGroup struct {
	pins        int
	memoryMax   int64 // resident memory of each daemon
	restartMax  time.Duration
	catchUpMax  time.Duration
	recoverMax  time.Duration
	writeMax    time.Duration // of each write while the learner catches up and the leader takes a snapshot
	awaitShot   bool          // wait for a snapshot of the leader during the writes
	inFlight    int           // concurrent writes while loading
	connections int
}

var (
	million = largeGroup{pins: 1_000_000, memoryMax: 400_000_000, restartMax: 5 * time.Second, catchUpMax: 15 * time.Second, recoverMax: 30 * time.Second,
		writeMax: 500 * time.Millisecond, awaitShot: true, inFlight: 128, connections: 4}
	thousands = largeGroup{pins: 5_000, memoryMax: 300_000_000, restartMax: 20 * time.Second, catchUpMax: 30 * time.Second, recoverMax: 30 * time.Second,
		writeMax: 5 * time.Second, inFlight: 128, connections: 2}
)

var longPins = flag.Int("pins", million.pins, "how many pins TestMillionPins loads with TESTS=soak")

// TestMillionPins fills a group of three daemons with pins, and measures the memory, a restart, an empty
// learner that catches up while writes continue and the leader takes a snapshot, a recovery by the only
// remaining member, and a backup. The full version has a million pins and takes some minutes:
//
//	TESTS=soak go test ./cli/tests/e2e -run TestMillionPins -timeout 20m
func TestMillionPins(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes ten seconds")
	c := thousands
	if testset.Soak() {
		c = million
		c.pins = *longPins
	}
	all := newGroup(t, 3)
	for _, m := range all {
		m.group(t, "set", "--no-store") // only the index is tested: nobody has the pinned content
	}
	group := groupID(t, all[0])
	writers := newWriters(t, all[0], c.connections)
	var next atomic.Int64
	loaded := c.load(t, group, writers, all, &next)
	t.Logf("loaded with %d in flight: %v; processor time of the members for a write %v",
		c.inFlight, loaded, daemonsCPU(t, all)/time.Duration(c.pins))
	for _, m := range all {
		c.awaitPins(t, m, writers[0].ask(t, group, m))
	}
	c.checkMemory(t, "loaded", all...)

	awaitIdle(t, all) // the snapshots of the others would slow it down on the same machine
	follower := leaderFirst(t, all)[1]
	took := c.restart(t, follower, group, writers[0])
	t.Logf("a member that was killed serves %v after its start", took.Round(time.Millisecond))
	if took > c.restartMax {
		t.Errorf("restart to serving: %v, want at most %v", took, c.restartMax)
	}
	c.checkMemory(t, "restarted", follower)

	var learner *member
	testset.Mostly(t, fmt.Sprintf("a member that catches up within %v, no write of more than %v, and the same leader", c.catchUpMax, c.writeMax), func() (any, bool) {
		if learner != nil {
			learner.daemon.End(t, os.Kill)
		}
		var problem string
		learner, problem = c.catchUp(t, group, writers, all[0], leaderFirst(t, all), &next)
		return problem, problem == ""
	})
	c.checkMemory(t, "caught up", append(all, learner)...)

	c.recover(t, all[0], all[1], all[2], learner)
}

// awaitIdle waits until the daemons use less than a tenth of a processor.
func awaitIdle(t *testing.T, all []*member) {
	t.Helper()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	used := daemonsCPU(t, all)
	for deadline := time.Now().Add(lab.CommandMax); time.Now().Before(deadline); {
		<-tick.C
		now := daemonsCPU(t, all)
		if now-used < 100*time.Millisecond {
			return
		}
		used = now
	}
	t.Fatal("the daemons do not come to rest")
}

// recover kills all members except an admin's, which then recovers the group alone.
func (c largeGroup) recover(t *testing.T, survivor *member, dead ...*member) {
	t.Helper()
	for _, m := range dead {
		m.daemon.End(t, os.Kill)
	}
	for deadline := time.Now().Add(lab.CommandMax); ; lab.Pause(t.Context(), lab.LookEvery) {
		began := time.Now()
		r := survivor.RunPlain(t, "group", "recover", "--yes", "--force")
		took := time.Since(began)
		if r.Code == 0 {
			t.Logf("recovered, alone, in %v", took.Round(time.Millisecond))
			if took > c.recoverMax {
				t.Errorf("recovered in %v, want at most %v", took, c.recoverMax)
			}
			break
		}
		if r.Code != 9 || time.Now().After(deadline) { // 9: the member has not noticed yet that the leader is dead
			t.Fatalf("group recover: exit %d\n%s", r.Code, r.Stderr)
		}
	}
	file := filepath.Join(survivor.Dir, "backup")
	began := time.Now()
	if done := survivor.group(t, "backup", file); lab.Event(done["backup"].(map[string]any)).Number("pins") < int64(c.pins) {
		t.Errorf("backup after the recovery: %v, want %d pins at least", done, c.pins)
	}
	t.Logf("backed up in %v", time.Since(began).Round(time.Millisecond))
}

// load pins through the leader on all connections.
func (c largeGroup) load(t *testing.T, group coord.GroupID, writers []*writer, all []*member, next *atomic.Int64) writeLoad {
	t.Helper()
	list := leaderFirst(t, all)
	var clients []*coord.Client
	for _, w := range writers {
		clients = append(clients, w.ask(t, group, list...))
	}
	l, err := write(t.Context(), clients, c.inFlight, c.pins, next, filePin)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// awaitPins waits until a member reports all pins.
func (c largeGroup) awaitPins(t *testing.T, m *member, cl *coord.Client) coord.Status {
	t.Helper()
	var last coord.Status
	var err error
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	for deadline := time.Now().Add(lab.CommandMax); time.Now().Before(deadline); <-tick.C {
		last, err = statusOf(t, cl)
		if err == nil && last.Pins >= c.pins {
			return last
		}
	}
	t.Fatalf("%s has %d pins, want %d (%v)\n%s", m.id, last.Pins, c.pins, err, m.daemon.Stderr)
	return last
}

// askEvery is the interval for requesting a member's status. It is not shorter because the member is busy.
const askEvery = 20 * time.Millisecond

func statusOf(t *testing.T, cl *coord.Client) (coord.Status, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	s, _, err := cl.Status(ctx)
	return s, err
}

// checkMemory checks the current and the maximum resident memory.
func (c largeGroup) checkMemory(t *testing.T, when string, all ...*member) {
	t.Helper()
	for _, m := range all {
		now := m.daemon.Memory(t)
		peak := m.daemon.MemoryPeak(t)
		t.Logf("%s: %s VmRSS %d MB, VmHWM %d MB", when, m.id[len(m.id)-4:], now/1e6, peak/1e6)
		if peak > c.memoryMax {
			t.Errorf("%s: %s had %d MB resident (VmHWM), want at most %d", when, m.id, peak/1e6, c.memoryMax/1e6)
		}
	}
}

// restart kills a member and starts it again. It returns the time from the start until the member answers
// with all pins.
func (c largeGroup) restart(t *testing.T, m *member, group coord.GroupID, w *writer) time.Duration {
	t.Helper()
	m.daemon.End(t, os.Kill)
	m.start(t)
	cl := w.ask(t, group, m)
	c.awaitPins(t, m, cl)
	name := string(filePin(1).Name)
	if b, _, err := cl.Resolve(t.Context(), name, coord.ReadOptions{Stale: true}); err != nil || b.ID != contentID(1) {
		t.Fatalf("resolve %q at a member that came back: %v, %v", name, b.ID, err)
	}
	return time.Since(m.daemon.Started)
}

// catchUp adds an empty member during writes, which continue until the leader has also taken a snapshot. It also says
// what took too long, or whether the leader has changed.
func (c largeGroup) catchUp(t *testing.T, group coord.GroupID, writers []*writer, admin *member, list []*member, next *atomic.Int64) (m *member, problem string) {
	t.Helper()
	leader := list[0]
	at := writers[0].ask(t, group, leader)
	before := c.awaitPins(t, leader, at)
	snapshots := snapshotsOf(t, leader)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var busy writeLoad
	var lost error
	written := make(chan struct{})
	var clients []*coord.Client
	for _, w := range writers {
		clients = append(clients, w.ask(t, group, list...))
	}
	go func() {
		defer close(written)
		busy, lost = write(ctx, clients, 16, math.MaxInt, next, filePin)
	}()

	token := admin.group(t, "invite", "--role", "storage").Text("token")
	m = startMember(t)
	joined := time.Now()
	m.group(t, "join", token, "--no-store")
	own := writers[0].ask(t, group, m)
	goal := uint64(math.MaxUint64)
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	for deadline := joined.Add(lab.CommandMax); ; <-tick.C {
		s, err := statusOf(t, own)
		if err == nil && s.Applied >= goal {
			break
		}
		if err == nil && s.Pins >= c.pins && goal == math.MaxUint64 {
			// The member must have everything that was committed at the time when it had all pins.
			goal = c.awaitPins(t, leader, at).Commit
		}
		if time.Now().After(deadline) {
			t.Fatalf("the learner is at %d (%v), want %d\n%s", s.Applied, err, goal, m.daemon.Stderr)
		}
	}
	took := time.Since(joined)
	for deadline := time.Now().Add(lab.CommandMax); c.awaitShot && slices.Equal(snapshots, snapshotsOf(t, leader)); <-tick.C {
		if time.Now().After(deadline) {
			t.Fatal("the leader takes no snapshot")
		}
	}
	stop()
	<-written
	t.Logf("an empty learner had caught up %v after it asked to join; meanwhile with 16 in flight: %v", took.Round(time.Millisecond), busy)
	if lost != nil {
		t.Errorf("writes were lost: %v", lost)
	}
	slowest := busy.quantile(1)
	after := c.awaitPins(t, leader, at)
	if took > c.catchUpMax || slowest > c.writeMax || after.Term != before.Term || after.Leader != before.Leader {
		problem = fmt.Sprintf("it took %v, a write %v; %s led in term %d, then %s in %d", took, slowest, before.Leader, before.Term, after.Leader, after.Term)
	}
	return m, problem
}

// snapshotsOf returns the names of the snapshots that a member stores for its group.
func snapshotsOf(t *testing.T, m *member) []string {
	t.Helper()
	list, err := filepath.Glob(filepath.Join(m.Home, "groups", "*", "snapshots", "*.snapshot"))
	if err != nil {
		t.Fatal(fmt.Errorf("snapshots of %s: %w", m.id, err))
	}
	return list
}

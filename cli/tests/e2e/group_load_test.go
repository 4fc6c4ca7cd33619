package e2e

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	libp2p "github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// load pins continuously, from a node in the test's process that may write to the group but is not a member.
type load struct {
	rest time.Duration // pause of a client between two pins; set before start

	group  coord.GroupID
	coord  *coord.Coord
	via    []libp2p.AddrInfo
	prefix string
	count  atomic.Int64
	stop   context.CancelFunc
	tasks  sync.WaitGroup

	mu     sync.Mutex
	acked  []string  // names
	last   time.Time // time of the last acknowledged pin
	gap    time.Duration
	failed map[string]int // number of errors by text
}

// newLoad creates a writer for the members' group, which does not pin anything yet.
func newLoad(t *testing.T, all []*member) *load {
	t.Helper()
	w := newWriters(t, all[0], 1)[0]
	l := &load{group: groupID(t, all[0]), coord: w.coord, via: addrsOf(t, all), failed: map[string]int{}}
	t.Cleanup(l.end)
	return l
}

// start starts concurrent clients, each of which prefers another member. They pin until end is called.
func (l *load) start(clients int, prefix string) {
	ctx, stop := context.WithCancel(context.Background())
	l.stop = stop
	l.prefix = prefix
	l.last = time.Now()
	l.gap = 0
	for i := range clients {
		at := i % len(l.via)
		cl := l.coord.Client(l.group, slices.Concat(l.via[at:], l.via[:at])...)
		l.tasks.Go(func() {
			for ctx.Err() == nil {
				l.pin(ctx, cl)
				lab.Pause(ctx, l.rest)
			}
		})
	}
}

// end stops the clients and waits for them. It may be called twice.
func (l *load) end() {
	if l.stop != nil {
		l.stop()
	}
	l.tasks.Wait()
}

func (l *load) pin(ctx context.Context, cl *coord.Client) {
	name := fmt.Sprintf("%s-%d-%s", l.prefix, l.count.Add(1), strings.Repeat("x", 160))
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	_, err := cl.Pin(ctx, coord.PinOptions{Name: share.Name(name), ID: content.Root([]byte(name)), Kind: coord.KindFile, Size: 1})
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		for _, known := range []error{coord.ErrDiskFull, coord.ErrNoQuorum, coord.ErrNoLeader, context.Canceled, context.DeadlineExceeded} {
			if errors.Is(err, known) {
				err = known
				break
			}
		}
		text, _, _ := strings.Cut(err.Error(), "\n") // the text has a line for each member
		l.failed[text]++
		return
	}
	l.acked = append(l.acked, name)
	l.gap = max(l.gap, time.Since(l.last))
	l.last = time.Now()
}

// ackedCount returns the number of acknowledged pins.
func (l *load) ackedCount() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acked)
}

// awaitMore waits until count more pins are acknowledged, and returns how long that took.
func (l *load) awaitMore(t *testing.T, count int, atMost time.Duration) time.Duration {
	t.Helper()
	start := time.Now()
	from := l.ackedCount()
	for l.ackedCount() < from+count {
		if time.Since(start) > atMost {
			l.mu.Lock()
			defer l.mu.Unlock()
			t.Fatalf("%d pins acknowledged within %v, want %d; errors %v", len(l.acked)-from, atMost, count, l.failed)
		}
		time.Sleep(10 * time.Millisecond) // there is no event to wait for
	}
	return time.Since(start)
}

// check compares the acknowledged pins with a member's fresh list.
func (l *load) check(t *testing.T, m *member, when string) {
	t.Helper()
	have := m.pins(t)
	l.mu.Lock()
	defer l.mu.Unlock()
	lost := 0
	for _, name := range l.acked {
		if !have[name] {
			lost++
		}
	}
	if lost > 0 {
		t.Errorf("%s: %d of %d acknowledged pins are lost", when, lost, len(l.acked))
	}
	t.Logf("%s: %d pins acknowledged, %d lost, longest pause %v, errors %v", when, len(l.acked), lost, l.gap.Round(time.Millisecond), l.failed)
}

// leaderOf returns the leader and the other members.
func leaderOf(t *testing.T, all []*member) (leader *member, others []*member) {
	t.Helper()
	id := awaitGroup(t, all[0], "a leader", func(g lab.Event) bool { return g.Text("leader") != "" }).Text("leader")
	for _, m := range all {
		if m.id == id {
			leader = m
		} else {
			others = append(others, m)
		}
	}
	return leader, others
}

// awaitConsistent waits until all members are up and up to date, and have the same pins.
func awaitConsistent(t *testing.T, all []*member, atMost time.Duration) time.Duration {
	t.Helper()
	start := time.Now()
	var last lab.Event
	for ; time.Since(start) < atMost; lab.Pause(t.Context(), lab.LookEvery) {
		last = nil
		r := all[0].RunPlain(t, "group", "status")
		if r.Code == 0 && len(r.Events) > 0 {
			last = r.Events[len(r.Events)-1]
		}
		if int(last.Number("voters_up")) == len(all) && last.Text("leader") != "" && lagOf(last) == 0 && equalPins(t, all) {
			return time.Since(start)
		}
	}
	t.Fatalf("the group is not whole within %v: %v", atMost, last)
	return 0
}

func lagOf(status lab.Event) (lag int64) {
	list, _ := status["members"].([]any)
	for _, m := range list {
		lag += lab.Event(m.(map[string]any)).Number("lag")
	}
	return lag
}

// equalPins reports whether all members return identical lists of pins.
func equalPins(t *testing.T, all []*member) bool {
	t.Helper()
	var first string
	for i, m := range all {
		r := m.RunPlain(t, "pins", "--stale")
		var b strings.Builder
		for _, e := range r.Events {
			delete(e, "stale")
			delete(e, "age_s")
			fmt.Fprintln(&b, map[string]any(e))
		}
		if r.Code != 0 {
			return false
		}
		if i == 0 {
			first = b.String()
		} else if b.String() != first {
			return false
		}
	}
	return true
}

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// ledger contains the acknowledged pins: names with their expected values.
type ledger struct {
	mu    sync.Mutex
	acked map[string]value // guarded by mu
}

func (l *ledger) add(name string, v value) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked[name] = v
}

func (l *ledger) snapshot() map[string]value {
	l.mu.Lock()
	defer l.mu.Unlock()
	copied := make(map[string]value, len(l.acked))
	for name, v := range l.acked {
		copied[name] = v
	}
	return copied
}

// fill pins new names until ctx ends. If the result of a pin is unknown, it continues with the next name.
func (l *ledger) fill(ctx context.Context, a *groupClient) {
	for n := 0; ctx.Err() == nil; n++ {
		name := fmt.Sprintf("pin-%d-%d", a.id, n)
		if a.pin(ctx, name, false) == nil {
			l.add(name, a.known[name].value)
		}
		delete(a.known, name)
	}
}

// check reads all pins, and fails for each missing one that was acknowledged before the read began.
func (l *ledger) check(t testing.TB, c *cluster, when string) {
	t.Helper()
	want := l.snapshot()
	have, err := c.pinned(t)
	if err != nil {
		t.Fatalf("%s: %v", when, err)
	}
	lost := 0
	for name, v := range want {
		if have[name] != v {
			lost++
			if lost <= 10 {
				t.Errorf("%s: %s = %d was acknowledged, the group has %d", when, name, v, have[name])
			}
		}
	}
	t.Logf("%s: %d pins acknowledged, %d there, %d lost", when, len(want), len(have), lost)
}

// pinned returns the values of all names from a fresh read, as soon as one succeeds.
func (c *cluster) pinned(t testing.TB) (have map[string]value, err error) {
	client := c.watcher.Client(c.group, c.via...)
	for deadline := time.Now().Add(electionMax); time.Now().Before(deadline); {
		have, err = map[string]value{}, nil
		for p, e := range client.Pins(t.Context(), coord.ReadOptions{}) {
			if e != nil {
				err = e
				break
			}
			for _, name := range p.Names {
				have[name] = valueOf(p.ID)
			}
		}
		if err == nil {
			return have, nil
		}
	}
	return nil, err
}

// batchedWriters is the number of writers with which the leader always has one batch in progress and another
// one waiting.
const batchedWriters = 5 * writerCount

// TestKill kills random members while clients pin, and then all members at once, and checks that no
// acknowledged pin is missing. The full version kills single members 200 times, and all members 50 times:
//
//	TESTS=soak go test ./cli/tests/e2e -run '^TestKill$' -v -timeout 30m
func TestKill(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes 15 s")
	one := 5
	all := 2
	checkEvery := 5
	if testset.Soak() {
		one = 200
		all = 50
		checkEvery = 25
	}
	c := newCluster(t)
	l := &ledger{acked: map[string]value{}}
	h := newHistory()
	var asks []func(context.Context)
	for i := range batchedWriters {
		a := newGroupClient(i, c.watcher, c.group, c.from(i), h, nil, writerPatience)
		asks = append(asks, func(ctx context.Context) { l.fill(ctx, a) })
	}
	var people crowd
	people.run(t.Context(), asks...)
	defer people.stop()
	seed := testset.Seed()
	random := rand.New(rand.NewPCG(seed, 0))
	t.Logf("seed %d", seed)
	round := func(n int, what string, victims func() []*member) {
		for i := range n {
			l.awaitGrowth(t)
			ms := victims()
			lab.Pause(t.Context(), time.Duration(random.Int64N(int64(50*time.Millisecond)))) // at a random moment of a write
			c.kill(ms...)
			c.startAll(ms...)
			if (i+1)%checkEvery == 0 || i == n-1 {
				l.check(t, c, fmt.Sprintf("after %d kills of %s", i+1, what))
			}
		}
	}
	round(one, "one member", func() []*member { i := random.IntN(voterCount); return c.members[i : i+1] })
	round(all, "all members", func() []*member { return c.members })
	people.stop()
	l.check(t, c, "at the end")
}

// awaitGrowth waits until the group acknowledges new pins.
func (l *ledger) awaitGrowth(t testing.TB) {
	t.Helper()
	was := len(l.snapshot())
	for deadline := time.Now().Add(electionMax); time.Now().Before(deadline); lab.Pause(t.Context(), 10*time.Millisecond) {
		if len(l.snapshot()) > was+writerCount {
			return
		}
	}
	t.Fatalf("no pin is acknowledged within %v", electionMax)
}

package e2e

import (
	"context"
	"flag"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var chaosSeed = flag.Uint64("chaos-seed", 0, "run TestCopiesConverge with this seed alone")

// TestCopiesConverge kills members at random moments, including the leader, fills a disk, and pins and unpins
// files. Then it restarts all members and checks that they have exactly the planned copies. A seed determines
// the events. The test takes 10 s; with TESTS=soak it takes one minute for each of 5 seeds.
func TestCopiesConverge(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes a minute")
	first := uint64(1)
	last := uint64(1)
	length := 10 * time.Second
	if testset.Soak() {
		last = 5
		length = time.Minute
	}
	if *chaosSeed > 0 {
		first, last = *chaosSeed, *chaosSeed
	}
	for seed := first; seed <= last; seed++ {
		chaos(t, seed, length)
	}
}

func chaos(t *testing.T, seed uint64, length time.Duration) {
	t.Logf("seed %d", seed)
	rng := rand.New(rand.NewPCG(seed, 11))
	homes := map[int]string{}
	disk := ""
	if os.Getuid() == 0 {
		disk = lab.SmallDisk(t, "tmpfs", 128)
		homes[3] = disk + "/home"
	}
	h := newHolders(t, holdersOptions{count: 5, grace: time.Second, homes: homes, capacity: func(int) string { return "60M" },
		daemon: []string{"--scrub", "30s"}})
	h.pinMany(30, h.size)
	down := map[*member]bool{}
	kill := func(m *member) {
		if !down[m] && len(down) < 2 {
			lab.EndAll(t, os.Kill, m.daemon)
			down[m] = true
		}
	}
	revive := func() {
		for m := range down {
			m.daemon = m.Peer.Start(t, "daemon")
			m.daemon.AwaitReady(t)
			delete(down, m)
		}
	}
	empty := func() {}
	counts := map[string]int{}
	for start := time.Now(); time.Since(start) < length; {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		switch n := rng.IntN(20); {
		case n < 5:
			counts["kills"]++
			kill(h.members[rng.IntN(len(h.members))])
		case n < 6:
			for _, m := range h.members {
				if !down[m] && m.id == h.leading() {
					counts["leaders killed"]++
					kill(m)
				}
			}
		case n < 9:
			counts["revivals"]++
			revive()
		case n < 10 && disk != "":
			counts["full disks"]++
			empty()
			empty = lab.FillDisk(t, disk)
		case n < 12:
			empty()
			empty = func() {}
		case n < 14 && len(h.pins) > 20:
			var names []string
			for name := range h.pins {
				names = append(names, name)
			}
			slices.Sort(names)
			if h.unpin(ctx, names[rng.IntN(len(names))]) == nil {
				counts["unpins"]++
			}
		default:
			if _, err := h.pin(ctx, h.size()); err == nil {
				counts["pins"]++
			}
		}
		cancel()
		select { // stop members at any phase of their work
		case <-time.After(time.Duration(rng.IntN(400)) * time.Millisecond):
		case <-t.Context().Done():
			t.Fatal(t.Context().Err())
		}
	}
	empty()
	revive()
	took, _ := h.await("all converges to the plan", 2*time.Minute, func(s pinSummary) bool {
		for _, p := range s.lines {
			if p.Health != "ok" || len(p.Copies) != 3 || len(p.Absent) > 0 {
				return false
			}
		}
		return true
	})
	t.Logf("seed %d: %v; converged in %s", seed, counts, took.Round(time.Millisecond))
	h.awaitStores(3)
}

// leading returns the leader, or "" if none is known.
func (h *holders) leading() string {
	for g, err := range h.use.Groups(h.t.Context(), "") {
		if err == nil {
			return string(g.Leader)
		}
	}
	return ""
}

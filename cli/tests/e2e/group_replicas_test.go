package e2e

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestCopiesSurviveTwoMembers has a group that keeps three copies of files of mixed sizes, while a client
// pins and unpins files. It kills two members at the same time, one of them the leader. Within 60 s after the
// grace time, every pin must again have three verified copies, and none may ever be without a copy. When the
// two members return, surplus copies must be removed, nothing may be lost, and the quotas must be respected.
//
// The short version has 5 members on loopback and 30 pins. The full version has 10 members in namespaces and
// 2,000 pins:
//
//	TESTS=soak go test ./cli/tests/e2e -run TestCopiesSurviveTwoMembers -v -timeout 30m
func TestCopiesSurviveTwoMembers(t *testing.T) {
	testset.Long(t, "takes half a minute")
	lab.ParallelIfShort(t)
	o := holdersOptions{count: 5, grace: 3 * time.Second, capacity: func(int) string { return "64M" }}
	pins := 30
	atMost := time.Minute
	if testset.Soak() {
		o = holdersOptions{count: 10, grace: 10 * time.Second, netns: true, capacity: func(int) string { return "2G" }}
		pins = 2000
		atMost = 15 * time.Minute
	}
	h := newHolders(t, o)
	start := time.Now()
	h.pinMany(pins, h.size)
	pinned := time.Since(start)
	h.await("all have three copies", atMost, allOK)
	t.Logf("%d pins in %s, all at 3 copies %s after the first", pins, pinned.Round(time.Millisecond), time.Since(start).Round(time.Millisecond))

	stop := h.churn()
	lead := h.leader()
	other := h.members[0]
	if other == lead {
		other = h.members[len(h.members)-1]
	}
	lab.EndAll(t, os.Kill, lead.daemon, other.daemon)
	killed := time.Now()
	h.killed = []*member{lead, other}
	h.await("the loss is seen", o.grace+electionMax, func(s pinSummary) bool {
		isLost := func(c groups.PinCopy) bool { return string(c.Peer) == lead.id || string(c.Peer) == other.id }
		for _, p := range s.lines {
			if slices.ContainsFunc(p.Copies, isLost) {
				return false
			}
		}
		return true
	})
	_, least := h.await("all are back at three copies", o.grace+60*time.Second, func(s pinSummary) bool {
		return time.Since(killed) > o.grace && s.ok == s.all
	})
	t.Logf("back at 3 copies %s after the kill; grace %s; never fewer than %d", time.Since(killed).Round(time.Millisecond), o.grace, least)
	if least < 1 {
		t.Errorf("a pin had %d verified copies", least)
	}
	for _, m := range []*member{lead, other} {
		m.daemon = m.Peer.Start(t, "daemon")
	}
	lead.daemon.AwaitReady(t)
	other.daemon.AwaitReady(t)
	back := time.Now()
	made, taken := stop()
	h.await("what is too much is gone", atMost, func(s pinSummary) bool {
		for _, p := range s.lines {
			if len(p.Copies) != 3 || len(p.Absent) > 0 || p.Health != "ok" {
				return false
			}
		}
		return true
	})
	t.Logf("no copy too many %s after the return; the client pinned %d and unpinned %d", time.Since(back).Round(time.Millisecond), made, taken)
	h.awaitStores(3)
	for _, m := range h.members {
		limit := int64(64 << 20)
		if testset.Soak() {
			limit = 2 << 30
		}
		if n := storeBytes(m); n > limit+limit/100 {
			t.Errorf("%s has %d bytes in its store, over its quota of %d", m.id, n, limit)
		}
	}
}

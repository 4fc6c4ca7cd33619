package e2e

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestQuotaIsNeverExceeded pins five times the total quota of the members. Members may exceed their quota by
// at most 1 %. Pins without room must be reported with a remedy, and unpin must make room for them. With
// TESTS=soak it pins 5 GiB into 1 GiB.
func TestQuotaIsNeverExceeded(t *testing.T) {
	lab.ParallelIfShort(t)
	testset.Long(t, "takes half a minute")
	quota := int64(8 << 20)
	text := "8M"
	size := int64(400 << 10)
	count := 100
	if testset.Soak() {
		quota = 1 << 30
		text = "1G"
		size = 20 << 20
		count = 256
	}
	h := newHolders(t, holdersOptions{count: 3, grace: time.Minute, capacity: func(int) string { return text }})
	most := func() (n int64) {
		for _, m := range h.members {
			n = max(n, storeBytes(m))
		}
		return n
	}
	h.pinMany(count, func() int64 { return size })
	fits := int(quota / size)
	over := int64(0)
	settled := func(s pinSummary) bool {
		over = max(over, most())
		full := 0
		for _, p := range s.lines {
			if p.Health == "no room" && p.Remedy != "" {
				full++
			}
		}
		return s.ok >= fits*9/10 && s.ok+full == s.all
	}
	var s pinSummary
	h.await("what fits is there, and the rest has no room", 5*time.Minute, func(now pinSummary) bool {
		s = now
		return settled(s)
	})
	t.Logf("%d of %d contents are there, %d would fit", s.ok, s.all, fits)
	freed := 0
	for name, p := range h.pins {
		if s.lines[p.id].Health == "ok" && freed < fits/2 {
			if err := h.unpin(t.Context(), name); err != nil {
				t.Fatal(err)
			}
			freed++
		}
	}
	before := s.ok - freed
	h.await("the room that was freed is used", 5*time.Minute, func(s pinSummary) bool { return settled(s) && s.ok > before })
	if limit := quota + quota/100; over > limit {
		t.Errorf("a store had %d bytes, want at most %d", over, limit)
	}
	t.Logf("a store never had more than %.3f of its quota", float64(over)/float64(quota))
}

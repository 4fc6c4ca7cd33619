package synced

import (
	"testing"
	"time"
)

func TestPauseEndsWithTheNextWork(t *testing.T) {
	now := time.Date(2026, 12, 20, 0, 0, 0, 0, time.UTC)
	fail := func(sc *schedule) {
		sc.noteApplied(false)
		sc.applyAfterPause(now, 0)
	}
	type events = []func(*schedule)
	for name, c := range map[string]struct {
		events events
		want   time.Duration
	}{
		"nothing to do":        {nil, quietScanMin},
		"a scan is left":       {events{(*schedule).scanAll}, retryMin},
		"news have arrived":    {events{fail, (*schedule).applyNow}, 0},
		"three failures":       {events{fail, fail, fail}, 4 * retryMin},
		"a failure after news": {events{fail, fail, (*schedule).applyAfresh, fail}, retryMin},
		"no notifications":     {events{func(sc *schedule) { sc.planWholeScan(now, false, false) }}, pollEvery},
	} {
		sc := &schedule{deleteAfter: time.Minute}
		sc.planWholeScan(now, true, true)
		for _, event := range c.events {
			event(sc)
		}
		if got := max(0, sc.choosePause(now, false, sc.applyAt)); got != c.want {
			t.Errorf("%s: the pause is %v, want %v", name, got, c.want)
		}
	}
}

package publish

import (
	"testing"
	"time"
)

func TestRoundsFollowBothClocks(t *testing.T) {
	const h = time.Hour
	var r repeatSchedule
	for _, look := range []struct {
		passed, byClock time.Duration
		due, set        bool
	}{
		{h, h, false, false},
		{2 * h, 2*h + time.Minute, false, false},
		{2 * h, 10 * h, false, true}, // the machine has slept for a night
		{3 * h, 11 * h, false, false},
		{4 * h, -1000 * h, false, true}, // the clock was set back
		{19 * h, -985 * h, false, false},
		{20 * h, -984 * h, true, false},
		{5 * h, 21 * h, true, true},
	} {
		if due, set := r.checkDueAfter(look.passed, look.byClock); due != look.due || set != look.set {
			t.Errorf("after %s, and %s by the clock: due %v, set %v", look.passed, look.byClock, due, set)
		}
	}
}

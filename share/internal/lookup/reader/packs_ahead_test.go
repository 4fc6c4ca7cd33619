package reader

import "testing"

func TestAheadPlanCoversAFileOnceInFewSteps(t *testing.T) {
	const size, step = 1 << 30, 32 << 10
	var plan aheadPlan
	var end int64
	steps := 0

	for at := int64(0); at < size; at += step {
		from, to := plan.advance(at, step, aheadBytesMax)
		if from == to {
			continue
		}
		if read := at + step; read < aheadFrom || to > read+min(aheadFactor*read, aheadBytesMax) || (steps > 0 && from != end) {
			t.Fatalf("after %d bytes, and a plan up to %d, the next is from %d to %d", read, end, from, to)
		}
		end = to
		steps++
	}
	if end < size || steps > 25 {
		t.Errorf("%d steps have reached byte %d", steps, end)
	}
}

func TestAheadPlanBeginsAgainAfterAJump(t *testing.T) {
	var plan aheadPlan
	for _, at := range []int64{500 << 20, 900 << 20, 0, 100 << 20} {
		if from, to := plan.advance(at, aheadFrom/2, aheadBytesMax); from != to {
			t.Errorf("a short read at %d plans %d bytes", at, to-from)
		}
	}
}

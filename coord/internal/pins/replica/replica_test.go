package replica

import (
	"testing"
	"time"
)

func TestOneStallDoesNotStopReplication(t *testing.T) {
	var steps stepTimes
	for i, step := range []struct {
		settled              bool
		took, least, regular time.Duration
	}{
		{false, time.Millisecond, ReplicateLeast, ReplicateEvery},
		{false, time.Minute, ReplicateLeast, ReplicateEvery}, // a stall
		{true, time.Millisecond, ReplicateLeast, ReplicateEvery},
		{false, time.Second, ReplicateLeast, ReplicateEvery}, // the group has become large
		{false, time.Second, 25 * time.Second, 25 * time.Second},
		{true, time.Second, 25 * time.Second, 100 * time.Second},
	} {
		if least, regular := steps.choosePauses(step.settled, step.took); least != step.least || regular != step.regular {
			t.Errorf("step %d took %v: pauses of %v and %v, want %v and %v", i, step.took, least, regular, step.least, step.regular)
		}
	}
}

package lab

import (
	"context"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// CommandMax is the timeout for commands that should end by themselves.
const CommandMax = 3 * time.Minute

// LookEvery is the pause of a test that waits for something by repeating a command. Without it, the commands would use a
// whole processor.
const LookEvery = 100 * time.Millisecond

// Pause waits for d, or until ctx ends.
func Pause(ctx context.Context, d time.Duration) {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
}

// NoError ends the test if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// ParallelIfShort lets a test run in parallel with others, except in its full version, which measures times.
func ParallelIfShort(t *testing.T) {
	if !testset.Soak() {
		t.Parallel()
	}
}

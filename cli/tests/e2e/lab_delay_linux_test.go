package e2e

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestSimulatedDelay checks the simulated delay with an echo.
func TestSimulatedDelay(t *testing.T) {
	l := lab.NewNetwork(t)
	here, _ := l.Far(farTime)
	testset.MeasuredWithin(t, farTime+time.Second, "a refused connection", func() time.Duration {
		began := time.Now()
		l.RunIn(here, "bash", "-c", "exec 3<>/dev/tcp/"+lab.FarAddress+"/1 || true") // refused after one round trip
		took := time.Since(began)
		if took < farTime {
			t.Errorf("a connection is refused after %v, want at least %v", took, farTime)
		}
		return took
	})
}

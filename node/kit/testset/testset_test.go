package testset

import (
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/patience"
)

func TestVariableChoosesTheSet(t *testing.T) {
	for _, c := range []struct {
		tests      string
		long, soak bool
		count      int
	}{{"", false, false, 1}, {"slow", false, false, 1}, {"long", true, false, 2}, {"soak", true, true, 3}} {
		t.Setenv("TESTS", c.tests)
		ran := false
		soaked := false
		t.Run("tests="+c.tests, func(t *testing.T) {
			Long(t, "as an example")
			ran = true
			SoakOnly(t, "as an example")
			soaked = true
		})
		if ran != c.long || soaked != c.soak || Quick() == c.long || Soak() != c.soak {
			t.Errorf("TESTS=%s: long tests run: %v, quick: %v, soak: %v, want %v, %v, %v", c.tests, ran, Quick(), Soak(), c.long, !c.long, c.soak)
		}
		if got := Count(1, 2, 3); got != c.count {
			t.Errorf("TESTS=%s: Count(1, 2, 3) = %d, want %d", c.tests, got, c.count)
		}
	}
}

func TestSlowTestsRunInAllSetsButTheQuickOne(t *testing.T) {
	for tests, want := range map[string]bool{"": false, "slow": true, "long": true, "soak": true} {
		t.Setenv("TESTS", tests)
		ran := false
		t.Run("tests="+tests, func(t *testing.T) {
			Slow(t)
			ran = true
		})
		if ran != want {
			t.Errorf("TESTS=%s: a slow test runs: %v, want %v", tests, ran, want)
		}
	}
}

func TestSimulationUsesOneProcessorWhileItRuns(t *testing.T) {
	t.Setenv("TESTS", "long")
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(3))
	during := 0
	t.Run("simulation", func(t *testing.T) {
		Simulation(t, "as an example")
		during = runtime.GOMAXPROCS(0)
	})
	if after := runtime.GOMAXPROCS(0); during != 1 || after != 3 {
		t.Errorf("%d processors during the test and %d after it, want 1 and 3", during, after)
	}
}

// errorsOf records the errors of a test instead of failing it.
type errorsOf struct {
	testing.TB
	errors []string
}

func (e *errorsOf) Helper()      {}
func (e *errorsOf) Failed() bool { return len(e.errors) > 0 }
func (e *errorsOf) Errorf(format string, a ...any) {
	e.errors = append(e.errors, fmt.Sprintf(format, a...))
}

func TestWithinAllowsForABusyMachine(t *testing.T) {
	for _, c := range []struct {
		took []time.Duration // by the successive runs
		runs int
		ok   bool
	}{
		{[]time.Duration{1}, 1, true},
		{[]time.Duration{3, 2, 2}, 3, true},
		{[]time.Duration{3, 2, 3, 2, 2}, 5, true},
		{[]time.Duration{3, 2, 3, 2, 3, 2, 3, 2, 3}, 9, false},
		{[]time.Duration{3, 3, 3, 3, 3}, 5, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			tb := &errorsOf{TB: t}
			runs := 0
			Within(tb, 2*time.Second, "it", func() {
				time.Sleep(patience.Factor * c.took[runs] * time.Second) // on the simulated clock
				runs++
			})
			if runs != c.runs || tb.Failed() == c.ok {
				t.Errorf("runs of %v s: %d runs, errors %q, want %d runs, ok %v", c.took, runs, tb.errors, c.runs, c.ok)
			}
		})
	}
}

func TestDateStaysForAnHour(t *testing.T) {
	for hour := range 24 {
		now := time.Date(2026, 12, 31, hour, 59, 59, 0, time.FixedZone("east", 7200))
		if later := now.Add(time.Hour).In(zoneWithoutMidnight(now)); later.Day() != now.Day() {
			t.Errorf("an hour after %s, it is %s", now, later)
		}
	}
}

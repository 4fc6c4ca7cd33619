// Package testset chooses the tests that run, by the environment variable TESTS:
//
//	go test ./...              the quick set: needs neither root, a network nor other programs
//	TESTS=slow go test ./...   also the tests that only need more processor time; the landing check runs these
//	TESTS=long go test ./...   also the long set: network namespaces, browsers, real clocks
//	TESTS=soak go test ./coord -run TestSimulation   one test at its full length, for minutes or hours
//
// The variable works in every package, and the test cache takes it into account.
package testset

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// Long skips a test unless the long tests are enabled with TESTS=long. The argument reason says what the test
// needs or waits for. Benchmarks are never skipped.
func Long(t testing.TB, reason string) {
	t.Helper()
	if Quick() && !strings.HasPrefix(t.Name(), "Benchmark") {
		t.Skipf("runs with TESTS=long: %s", reason)
	}
}

// Slow puts a test into the long set only because it needs more than 0.3 s of processor time. It also runs with TESTS=slow.
func Slow(t testing.TB) {
	t.Helper()
	if !RunsSlow() {
		t.Skip("runs with TESTS=slow: needs much processor time")
	}
}

// RunsSlow reports whether the tests that call Slow run.
func RunsSlow() bool { return selectedTestSet() != "" }

// Simulation is like Long, for a test that computes for seconds in virtual time. The test runs alone, because tests on the
// real clock would miss their timeouts beside it. Except with TESTS=soak it uses one processor, which saves a quarter of
// the processor time.
func Simulation(t *testing.T, reason string) {
	t.Helper()
	Long(t, reason)
	t.Setenv("GOMAXPROCS", os.Getenv("GOMAXPROCS")) // panics if the test calls t.Parallel
	if !Soak() {
		before := runtime.GOMAXPROCS(1)
		t.Cleanup(func() { runtime.GOMAXPROCS(before) })
	}
}

// SoakOnly skips a test unless the soak tests are enabled with TESTS=soak.
func SoakOnly(t testing.TB, reason string) {
	t.Helper()
	if !Soak() && !strings.HasPrefix(t.Name(), "Benchmark") {
		t.Skipf("runs with TESTS=soak: %s", reason)
	}
}

// Quick reports whether only the quick set runs, with or without the slow tests.
func Quick() bool { return selectedTestSet() == "" || selectedTestSet() == "slow" }

// Soak reports whether tests run at their full length.
func Soak() bool { return selectedTestSet() == "soak" }

// Count returns one of its arguments, depending on the set of tests that runs.
func Count(quick, long, soak int) int {
	switch selectedTestSet() {
	case "soak":
		return soak
	case "long":
		return long
	}
	return quick
}

// Seed returns the seed for a random test. Only the soak set gets a new one each time, so that the other sets check a change,
// and do not search for old faults. A test should log its seed.
func Seed() uint64 {
	if Soak() {
		return rand.Uint64()
	}
	return 1
}

// Within checks that fn takes at most the given time on the real clock. After a slow run, it repeats fn until more runs
// were fast than slow. A busy machine delays only some runs, but a fault delays most. If fn is faster the second time,
// for example because peers are connected, use MeasuredWithin with new peers. If the product can use a
// simulated clock, use package testing/synctest instead. The race detector slows down fn, which may then take
// longer; see patience.Factor.
func Within(t testing.TB, atMost time.Duration, what string, fn func()) {
	t.Helper()
	MeasuredWithin(t, atMost, what, func() time.Duration {
		start := time.Now()
		fn()
		return time.Since(start)
	})
}

// MeasuredWithin is like Within, for a function that returns the measured time.
func MeasuredWithin(t testing.TB, atMost time.Duration, what string, fn func() time.Duration) {
	t.Helper()
	atMost *= patience.Factor
	Mostly(t, fmt.Sprintf("%s within %s", what, atMost), func() (any, bool) {
		took := fn()
		return took.Round(time.Millisecond), took <= atMost
	})
}

// Mostly checks a measurement that a busy machine can spoil. After a bad result, it repeats run until more results were
// good than bad. It fails after badMax bad results.
func Mostly(t testing.TB, want string, run func() (result any, good bool)) {
	t.Helper()
	var bad []any
	for good := 0; good <= len(bad) && !t.Failed(); {
		if result, ok := run(); ok {
			good++
		} else {
			bad = append(bad, result)
			if len(bad) == badMax {
				t.Errorf("want %s, got %v", want, bad)
			}
		}
	}
}

const badMax = 5

// SpeedUp runs up to eight parallel tests of a package at the same time, instead of one for each processor. It also
// keeps the files of the quick set in memory where there is room. Both help because these tests mostly wait for
// each other and for the disk. Except with TESTS=soak, SpeedUp also lets garbage use more memory, which saves a tenth
// of the processor time. Call SpeedUp in TestMain. The flag -parallel and the variables TMPDIR, GOGC and
// GOMAXPROCS take precedence.
//
// On a machine with two processors, the quick set of a package uses only one. go test runs two packages at a time, and
// goroutines that wake each other on different processors need up to half as much processor time again. With the
// race detector, one processor is too slow for the timeouts of eight tests.
//
// Shortly before midnight, SpeedUp also changes the time zone, so that the date stays the same while the tests run.
func SpeedUp() {
	time.Local = zoneWithoutMidnight(time.Now())
	flag.Set("test.parallel", "8")
	if Quick() && os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) == 2 && patience.Factor == 1 && runsOnlyTests() {
		runtime.GOMAXPROCS(1)
	}
	if !Soak() && os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
	if dir := MemoryDir(); Quick() && os.Getenv("TMPDIR") == "" && dir != "" {
		os.Setenv("TMPDIR", dir)
	}
}

// zoneWithoutMidnight returns a time zone in which the day lasts for at least an hour from now.
func zoneWithoutMidnight(now time.Time) *time.Location {
	if now.Hour() < 23 {
		return now.Location()
	}
	name, offset := now.Zone()
	return time.FixedZone(name, offset-int(time.Hour.Seconds()))
}

// runsOnlyTests reports whether go test has started this process, without benchmarks and fuzzing. It does not parse the
// flags, because a test program may also act as another command.
func runsOnlyTests() bool {
	has := func(prefix string) bool {
		return slices.ContainsFunc(os.Args[1:], func(arg string) bool { return strings.HasPrefix(arg, prefix) })
	}
	return has("-test.") && !has("-test.bench") && !has("-test.fuzz")
}

func selectedTestSet() string {
	level := os.Getenv("TESTS")
	switch level {
	case "", "slow", "long", "soak":
		return level
	}
	panic(fmt.Sprintf("TESTS=%s: want slow, long or soak", level))
}

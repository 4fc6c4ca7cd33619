package household

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"golang.org/x/sys/unix"
)

var (
	firstSeed  = flag.Uint64("seed", 0, "of the first history")
	histories  = flag.Int("histories", 0, "number of histories; 0: one with -seed, and otherwise as many as TESTS asks for")
	allScreens = flag.Bool("screens", false, "print the screens of all commands in the story of a failure")
)

func TestMain(m *testing.M) {
	var memory unix.Statfs_t
	hasRoom := unix.Statfs("/dev/shm", &memory) == nil && memory.Bavail*uint64(memory.Bsize) > 1<<30
	if os.Getenv("TMPDIR") == "" && hasRoom {
		os.Setenv("TMPDIR", "/dev/shm")
	}
	runtime.GOMAXPROCS(1) // goroutines then take their turns in nearly the same order each time
	debug.SetGCPercent(400)
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // starts the goroutines of package signal outside the virtual time
	m.Run()
}

func TestHistories(t *testing.T) {
	testset.Slow(t)
	testHistories(t, runEitherKind, testset.Count(3, 100, 3000))
}

// runEitherKind tells a history of the whole household for an odd seed. The even ones take turns: one path, and nested folders.
func runEitherKind(t *testing.T, seed uint64) *Story {
	if seed%4 == 0 {
		return RunNested(t, seed)
	}
	if seed%2 == 0 {
		return RunOnePath(t, seed)
	}
	return Run(t, seed)
}

func TestNested(t *testing.T) { testHistories(t, RunNested, 1) }

func TestNights(t *testing.T) {
	testset.Slow(t)
	testHistories(t, RunNights, testset.Count(2, 6, 1000))
}

func TestVersions(t *testing.T) {
	testset.Slow(t)
	testHistories(t, RunVersions, testset.Count(2, 40, 1000))
}

// A teller makes up the history of a seed.
type teller func(t *testing.T, seed uint64) *Story

func testHistories(t *testing.T, run teller, usualCount int) {
	count := cmp.Or(*histories, usualCount)
	switch {
	case *firstSeed != 0:
		tellHistories(t, run, *firstSeed, max(*histories, 1))
	case testset.Quick() && *histories == 0:
		tellHistories(t, run, 1, count)
	default:
		tellOnAllCores(t, count)
	}
}

// batchSize is the number of histories of one process. A crash ends only these.
const batchSize = 10

// tellOnAllCores divides the first histories among processes, because a process has one working directory.
func tellOnAllCores(t *testing.T, count int) {
	var telling sync.WaitGroup
	defer telling.Wait()
	cores := make(chan struct{}, runtime.NumCPU())
	for told := 0; told < count; told += batchSize {
		cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", fmt.Sprint("-test.v=", testing.Verbose()), fmt.Sprint("-screens=", *allScreens),
			fmt.Sprint("-seed=", 1+told), fmt.Sprint("-histories=", min(batchSize, count-told)), fmt.Sprint("-links=", *usesLinks))
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		cores <- struct{}{}
		telling.Go(func() {
			defer func() { <-cores }()
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Errorf("%v: %v", cmd.Args[4:], err)
			}
			t.Logf("%s", out)
		})
	}
}

func tellHistories(t *testing.T, run teller, first uint64, count int) {
	test := t.Name()
	counts := map[string]int{}
	for seed := first; seed < first+uint64(count); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			var story *Story
			simulate(t, func(t *testing.T) { story = run(t, seed) })
			for i, f := range story.Faults {
				if i == 0 || *allScreens {
					t.Errorf("seed %d: %s\n%s", seed, f, story.StepsUntil(f, *allScreens))
				} else {
					t.Errorf("seed %d: %s", seed, f)
				}
			}
			if t.Failed() {
				t.Logf("repeat this history with -run %s -seed %d -screens", test, seed)
			}
			for what, n := range story.Counts {
				counts[what] += n
			}
		})
	}
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		t.Logf("%5d %s", counts[what], what)
	}
}

// stallMax is the real time that a virtual hour may take. Virtual time stops while a goroutine waits for a mutex.
const stallMax = 2 * time.Minute

// simulate runs fn in virtual time.
func simulate(t *testing.T, fn func(*testing.T)) {
	year, month, day := time.Now().Date()
	noon := time.Date(year, month, day+2, 12, 0, 0, 0, time.Local) // after the times of all real files
	simulateFrom(t, noon, fn)
}

func simulateFrom(t *testing.T, start time.Time, fn func(*testing.T)) {
	var hours atomic.Int64 // virtual ones since the last check
	ended := make(chan struct{})
	defer close(ended)
	go watchForStall(t.Name(), &hours, ended)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(start))
		ended := make(chan struct{})
		defer close(ended)
		go countHours(&hours, ended)
		fn(t)
	})
}

func countHours(hours *atomic.Int64, ended <-chan struct{}) {
	for {
		select {
		case <-time.After(time.Hour):
			hours.Add(1)
		case <-ended:
			return
		}
	}
}

// watchForStall runs on the real clock. A story of many nights may take long on a busy machine, as long as it advances.
func watchForStall(test string, hours *atomic.Int64, ended <-chan struct{}) {
	for {
		select {
		case <-time.After(stallMax):
		case <-ended:
			return
		}
		if hours.Swap(0) == 0 {
			debug.SetTraceback("all")
			panic(test + ": the virtual time has stopped")
		}
	}
}

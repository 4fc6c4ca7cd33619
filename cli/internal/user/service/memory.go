package service

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// By default, Go lets the heap grow to twice the live data before it collects garbage. This doubles the memory use of a
// daemon with the index of a large group. A daemon therefore collects garbage when its heap reaches heapGoal, but always
// allows at least garbageMin of garbage. With a group of a million pins (240 MB), it collects after every 50 MB of
// allocations, which takes 0.2 seconds on one core. Smaller heaps are collected as often as by default. A heap that is far above the
// goal, as with a synced folder of a million files, gets more room, or collecting would take most of the daemon's time.
const (
	heapGoal   = 280 << 20
	garbageMin = 32 << 20
)

// With a small heap, a transfer or an add of many files would cause dozens of collections a second. So while collections follow each other
// within busyFor, the heap may grow to busyHeapGoal. The memory is returned to the system when they have stopped.
const (
	busyHeapGoal   = 24 << 20
	busyPercentMax = 400 // Go multiplies its minimum heap of 4 MiB by the percentage
	busyFor        = 5 * time.Second
)

// TuneGarbageCollection applies the limits above to the whole process, so only a program's main function may call
// it. It does nothing if GOGC or GOMEMLIMIT is set.
func TuneGarbageCollection() {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}

	// Each collection finds this unreferenced object and runs its finalizer.
	type sentinel struct{ _ [16]byte }
	collections := make(chan struct{}, 1)
	var collected func(*sentinel)
	collected = func(s *sentinel) {
		chans.TrySend(collections, struct{}{})
		runtime.SetFinalizer(s, collected)
	}
	runtime.SetFinalizer(new(sentinel), collected)

	go keepAdjustingCollector(collections, collector{measureLiveHeap, debug.SetGCPercent, debug.FreeOSMemory}) // it ends with the process
}

// collector is the garbage collector.
type collector struct {
	measureLive func() (bytes uint64)
	setPercent  func(int) (previous int)
	freeMemory  func()
}

func measureLiveHeap() (bytes uint64) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	return live[0].Value.Uint64()
}

// keepAdjustingCollector sets the percentage after each collection, and at the end of a busy time, until collections is closed.
func keepAdjustingCollector(collections <-chan struct{}, gc collector) {
	percent := 100
	isBusy := false
	var calm <-chan time.Time // nil unless there was a collection within busyFor
	for {
		select {
		case _, isOpen := <-collections:
			if !isOpen {
				return
			}
			isBusy = calm != nil
			calm = time.After(busyFor)
		case <-calm:
			if isBusy {
				gc.freeMemory() // before the percentage falls, because that would cause another collection, which would look busy
			}
			isBusy = false
			calm = nil
		}

		choose := gcPercentForHeap
		if isBusy {
			choose = gcPercentWhileBusy
		}
		if next := choose(gc.measureLive()); next != percent {
			percent = next
			gc.setPercent(percent)
		}
	}
}

// gcPercentWhileBusy is like gcPercentForHeap, but lets a small heap grow to busyHeapGoal.
func gcPercentWhileBusy(live uint64) int {
	if 2*live >= busyHeapGoal {
		return gcPercentForHeap(live)
	}
	return int(min(busyPercentMax, 100*(busyHeapGoal-live)/max(1, live)))
}

// gcPercentForHeap returns the GC percentage (GOGC) for this amount of live data: at most Go's default of 100,
// and at least 10.
func gcPercentForHeap(live uint64) int {
	garbage := int64(heapGoal) - int64(live)
	garbage = max(garbage, garbageMin, int64(live/10), -garbage*2/3)
	return int(min(100, 100*garbage/max(1, int64(live))))
}

// startDuration is the time after which a daemon has finished its startup work.
const startDuration = 30 * time.Second

// ScheduleStartupMemoryRelease schedules the release of memory that a daemon needs only during startup: temporary heap
// data, and two thirds of the program's code. The system reads the code again from the file if it is needed
// later. The returned function cancels the release.
func ScheduleStartupMemoryRelease() (cancel func() bool) {
	return time.AfterFunc(startDuration, func() {
		debug.FreeOSMemory()
		releaseProgramPages()
	}).Stop
}

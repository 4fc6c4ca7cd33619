package service

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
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

// LimitHeapGrowth applies the limits above to the whole process, so only a program's main command may call
// it. It does nothing if GOGC or GOMEMLIMIT is set.
func LimitHeapGrowth() {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	set := 100
	// Each collection finds this unreferenced object and runs its finalizer, which can then read the size of
	// the live data.
	type sentinel struct{ _ [16]byte }
	var collected func(*sentinel)
	collected = func(s *sentinel) {
		metrics.Read(live)
		if percent := gcPercentForHeap(live[0].Value.Uint64()); percent != set {
			set = percent
			debug.SetGCPercent(percent)
		}
		runtime.SetFinalizer(s, collected)
	}
	runtime.SetFinalizer(new(sentinel), collected)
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

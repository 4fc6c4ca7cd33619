package service

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestGarbagePercentWhileBusy(t *testing.T) {
	for _, c := range []struct {
		live uint64 // MiB
		want int
	}{{0, 400}, {4, 400}, {6, 300}, {12, 100}, {40, 100}, {240, 16}} {
		if got := gcPercentWhileBusy(c.live << 20); got != c.want {
			t.Errorf("gcPercentWhileBusy(%d MiB) = %d, want %d", c.live, got, c.want)
		}
	}
}

func TestHeapGrowsOnlyWhileTheProgramIsBusy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var percent, freed atomic.Int64
		percent.Store(100)
		collections := make(chan struct{}, 1)
		defer close(collections)
		go keepAdjustingCollector(collections, collector{
			measureLive: func() uint64 { return 4 << 20 },
			setPercent:  func(p int) int { return int(percent.Swap(int64(p))) },
			freeMemory: func() {
				freed.Add(1)
				collections <- struct{}{}
			},
		})
		collectAndWait := func(wait time.Duration, wantPercent, wantFreed int64) {
			t.Helper()
			collections <- struct{}{}
			time.Sleep(wait)
			if percent.Load() != wantPercent || freed.Load() != wantFreed {
				t.Errorf("%d %% and %d releases, want %d and %d", percent.Load(), freed.Load(), wantPercent, wantFreed)
			}
		}

		collectAndWait(2*time.Minute, 100, 0) // an idle program
		collectAndWait(time.Second, 100, 0)
		collectAndWait(time.Second, busyPercentMax, 0)
		collectAndWait(time.Hour, 100, 1)
	})
}

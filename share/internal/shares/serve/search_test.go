package serve

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnePeerCrowdsNoOtherOutOfScans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		scans := newFairThrottle()
		var flood sync.WaitGroup
		for range MetaStreamsMax {
			flood.Go(func() { scans.runFairly(t.Context(), "eve", func() { time.Sleep(100 * time.Millisecond) }) })
		}
		synctest.Wait()
		if !scans.runFairly(t.Context(), "bob", func() {}) {
			t.Error("another peer gets no turn")
		}
		flood.Wait()
		if len(scans.queued) > 0 {
			t.Errorf("%d peers stay in the queue", len(scans.queued))
		}
	})
}

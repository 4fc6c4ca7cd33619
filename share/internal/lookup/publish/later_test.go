package publish

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLullWaitsForTheLastEvent(t *testing.T) {
	for _, events := range []struct {
		count int // one every half second
		want  time.Duration
	}{
		{1, keepAfter},
		{3, time.Second + keepAfter},
		{100, keepWithin},
	} {
		synctest.Test(t, func(t *testing.T) {
			var l debouncer
			began := time.Now()
			for range events.count {
				l.postponeTimer()
				select {
				case at := <-l.C:
					if took := at.Sub(began); took != events.want {
						t.Errorf("%d events: it fires after %s, want %s", events.count, took, events.want)
					}
					return
				case <-time.After(keepAfter / 2):
				}
			}
			if took := (<-l.C).Sub(began); took != events.want {
				t.Errorf("%d events: it fires after %s, want %s", events.count, took, events.want)
			}
		})
	}
}

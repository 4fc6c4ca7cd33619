package links

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// slowGuest takes this long to read each write.
type slowGuest struct {
	http.ResponseWriter
	takes time.Duration
}

func (g slowGuest) Write(b []byte) (int, error) {
	time.Sleep(g.takes)
	return len(b), nil
}

func TestStalledGuestLetsOthersHaveTheUse(t *testing.T) {
	errTaken := errors.New("another guest has it")
	for name, c := range map[string]struct {
		takes         time.Duration
		refusal       error
		during, after int32 // the holds of this guest
	}{
		"slow":                 {stallMax - time.Second, nil, 1, 1},
		"paused":               {time.Hour, nil, 0, 1},
		"paused, and too late": {time.Hour, errTaken, 0, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			var holds, during atomic.Int32
			holds.Store(1)
			release := func(time.Duration) { holds.Add(-1) }
			w := &holdingWriter{ResponseWriter: slowGuest{takes: c.takes}, release: release, hold: func() (func(time.Duration), error) {
				if c.refusal != nil {
					return nil, c.refusal
				}
				holds.Add(1)
				return release, nil
			}}
			time.AfterFunc(c.takes-time.Second, func() { during.Store(holds.Load()) })
			if _, err := w.Write([]byte("film")); err != c.refusal || during.Load() != c.during || holds.Load() != c.after {
				t.Errorf("%s: Write = %v, with %d holds during it, and %d after it", name, err, during.Load(), holds.Load())
			}
			w.release(0)
			if holds.Load() != 0 {
				t.Errorf("%s: %d holds are left at the end", name, holds.Load())
			}
		})
	}
}

package replica

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestDiscardIsAwaitedUntilALaterStepHasAppliedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		film, absent := content.ID{1}, content.ID{2}
		dc := newDiscards(&Inventory{have: map[content.ID]share.Held{film: {ID: film}}}, newSignal())
		dc.Discard([]content.ID{film, absent}, Discard{})
		if got := dc.listDiscarded(); !slices.Equal(got, []content.ID{film}) {
			t.Errorf("listDiscarded = %v, want only the stored replica", got)
		}

		var hasReturned atomic.Bool
		go func() {
			dc.AwaitDiscards(t.Context(), []content.ID{film})
			hasReturned.Store(true)
		}()
		synctest.Wait()

		dc.forgetDiscards(time.Now().Add(-time.Second))
		synctest.Wait()
		if hasReturned.Load() {
			t.Error("a step that began before the request has ended the wait")
		}

		dc.forgetDiscards(time.Now().Add(time.Second))
		synctest.Wait()
		if !hasReturned.Load() {
			t.Error("a step that began after the request has not ended the wait")
		}
	})
}

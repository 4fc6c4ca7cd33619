package offer

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestAMeetingLastsOnlyAsLongAsEachLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isLost, isMeeting atomic.Bool
		go runDuringLosses(t.Context(), isLost.Load, func(ctx context.Context) {
			isMeeting.Store(true)
			<-ctx.Done()
			isMeeting.Store(false)
		})
		const soon = 2 * presenceEvery
		for i, step := range []struct {
			isLost bool
			lasts  time.Duration
			want   bool
		}{{false, soon, false}, {true, soon, true}, {false, soon, false}, {true, soon, true}, {true, reunionMax, false}} {
			isLost.Store(step.isLost)
			time.Sleep(step.lasts)
			synctest.Wait()
			if isMeeting.Load() != step.want {
				t.Errorf("after step %d, a meeting runs: %t", i, !step.want)
			}
		}
	})
}

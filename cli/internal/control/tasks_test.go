package control

import (
	"testing"
	"testing/synctest"
)

func TestHoldEndsWhenThePeerIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &Server{tasks: newTasks()}
		ctx, end := s.Hold(t.Context(), "sharing")
		if got := s.tasks.describeOldest(); got != "sharing" || ctx.Err() != nil {
			t.Errorf("the task is %q (%v), want sharing", got, ctx.Err())
		}
		if r := s.tasks.stopIfTasksCanMove(func() {}); !r.Replaced {
			t.Fatalf("the peer is not replaced: %+v", r)
		}
		<-ctx.Done()
		end()
		if got := s.tasks.describeOldest(); got != "" {
			t.Errorf("the task %q is left", got)
		}
	})
}

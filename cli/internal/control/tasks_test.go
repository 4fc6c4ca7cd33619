package control

import (
	"testing"
	"testing/synctest"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

func TestHoldEndsWhenThePeerIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tasks := newTasks(Config{})
		ctx, end := tasks.Hold(t.Context(), "sharing")
		if got := tasks.describeOldest(); got != "sharing" || ctx.Err() != nil {
			t.Errorf("the task is %q (%v), want sharing", got, ctx.Err())
		}
		if r := tasks.stopIfTasksCanMove(func() {}); !r.Replaced {
			t.Fatalf("the peer is not replaced: %+v", r)
		}
		<-ctx.Done()
		end()
		if got := tasks.describeOldest(); got != "" {
			t.Errorf("the task %q is left", got)
		}
	})
}

func TestOnlyATemporaryPeerWaitsForOtherCommands(t *testing.T) {
	for temporary, want := range map[bool]string{true: "sending", false: ""} {
		tasks := newTasks(Config{Temporary: temporary})
		task := new(api.Task)
		task.Describe("sending", false)

		end := tasks.addTask(task)
		if got, _ := tasks.NextForOthers(); got != want {
			t.Errorf("temporary %t: the peer waits for %q, want %q", temporary, got, want)
		}

		end()
		if got, _ := tasks.NextForOthers(); got != "" {
			t.Errorf("temporary %t: the peer waits for %q, which has ended", temporary, got)
		}
	}
}

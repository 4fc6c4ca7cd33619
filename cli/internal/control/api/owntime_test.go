package api

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

func TestOnlyTheCommandsOwnTimeIsATimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		expect := func(when string, ctx context.Context, want fault.Code) {
			t.Helper()
			dial := fmt.Errorf("ann: %w", context.DeadlineExceeded)
			for _, err := range []error{dial, fault.Of(dial), fmt.Errorf("ann: %w", node.ErrSilent)} {
				e := fault.Of(JudgeDeadline(ctx, err))
				isOwn := want == fault.Timeout
				if e.Code != want || strings.Contains(e.Hint, "--timeout") != isOwn || strings.Contains(e.Message, "ann") == isOwn {
					t.Errorf("%s: %q becomes %+v, want code %d", when, err, e, want)
				}
			}
			if err := JudgeDeadline(ctx, share.ErrRefused); err != share.ErrRefused {
				t.Errorf("%s: a refusal becomes %v", when, err)
			}
		}

		command := WithCommandClock(t.Context())
		expect("without a timeout", command, fault.Unreachable)

		_, endInTime := WithUserTimeout(command, time.Second)
		endInTime()
		time.Sleep(time.Minute)
		expect("after a part that has ended in time", command, fault.Unreachable)

		part, endLate := WithUserTimeout(command, time.Second)
		request, endRequest := WithTimeout(t.Context(), 1)
		defer endRequest()
		expect("before the timeout", part, fault.Unreachable)
		expect("before the timeout of a request", request, fault.Unreachable)

		time.Sleep(time.Second)
		endLate()
		expect("after the timeout", part, fault.Timeout)
		expect("after the timeout, at the exit", command, fault.Timeout)
		expect("after the timeout of a request", request, fault.Timeout)

		other, endOther := WithTimeout(context.WithoutCancel(part), 0)
		defer endOther()
		expect("in a request of another command", other, fault.Unreachable)
	})
}

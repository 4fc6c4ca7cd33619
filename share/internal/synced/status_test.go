package synced

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/report"
)

func TestJoiningDeviceIsBusyWhileTheFirstIndexArrives(t *testing.T) {
	for _, answers := range []bool{false, true} {
		l := newTestLoop(t, "")
		l.exchange.devices["ann"] = &device{tried: true, answers: answers}
		f := l.board
		if l.reportUpdateResult(errNoAnswer); (f.status.State == report.FollowUpdating) != answers {
			t.Errorf("the other device has answered the greeting: %t, and the folder is %s", answers, f.status.State)
		}
	}
}

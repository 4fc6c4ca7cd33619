package synced

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/synced/readings"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestJoiningDeviceIsBusyWhileTheFirstIndexArrives(t *testing.T) {
	for _, answers := range []bool{false, true} {
		f := &folder{syncer: &Syncer{}, state: state.New(), devices: map[peer.ID]*device{"ann": {tried: true, answers: answers}},
			loopFields: loopFields{unapplied: new(report.Problems), readings: new(readings.Queue), downloads: newJobList()}}
		if f.reportUpdateResult(errNoAnswer); (f.status.State == report.FollowUpdating) != answers {
			t.Errorf("the other device has answered the greeting: %t, and the folder is %s", answers, f.status.State)
		}
	}
}

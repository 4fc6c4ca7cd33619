package syncing

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/share"
)

func TestExitCodeSaysWhetherAllIsTheSame(t *testing.T) {
	same := share.SyncedDevice{Name: "ann", Online: true, Current: true}
	offline := share.SyncedDevice{Name: "nas"}
	current := share.Synced{State: share.FollowCurrent}
	for name, c := range map[string]struct {
		folder share.Synced
		other  share.SyncedDevice // beside one that is offline
		want   fault.Code
	}{
		"the same":          {current, same, fault.Done},
		"all are offline":   {current, offline, fault.Unreachable},
		"one lacks changes": {current, share.SyncedDevice{Name: "ann", Online: true}, fault.Partial},
		"one asks":          {current, share.SyncedDevice{Name: "ann", Online: true, Current: true, Asks: true}, fault.Partial},
		"one refuses":       {current, share.SyncedDevice{Name: "ann", Problem: "why"}, fault.Refused},
		"paused there":      {current, share.SyncedDevice{Name: "ann", Paused: true}, fault.Refused},
		"paused":            {share.Synced{State: share.FollowWaiting, Paused: true}, same, fault.Refused},
		"a question":        {blockedFolder(share.FollowAsking, "sync.most_vanished", "why"), same, fault.Refused},
		"unreadable":        {blockedFolder(share.FollowWaiting, "sync.held", heldText), same, fault.Partial},
		"no source":         {blockedFolder(share.FollowWaiting, "sync.waits_for", "why"), same, fault.Unreachable},
		"a full disk":       {share.Synced{State: share.FollowWaiting, Err: share.ErrNoSpace}, same, fault.NoSpace},
	} {
		c.folder.Devices = []share.SyncedDevice{c.other, offline}
		got := fault.Done
		if failure := judgeSettled(control.NewSyncedDir(c.folder)); failure != nil {
			got = failure.Code
		}
		if got != c.want {
			t.Errorf("%s: exit code %d, want %d", name, got, c.want)
		}
	}
}

func TestFolderIsNotUpToDateWhileItLooksForItsDevices(t *testing.T) {
	d := control.NewSyncedDir(share.Synced{State: share.FollowCurrent, Devices: []share.SyncedDevice{{Name: "ann", Connecting: true}}})
	if got := syncStateText(d, false); strings.Contains(got, "up to date") || !strings.HasSuffix(got, "looking for ann") {
		t.Errorf("the state is %q", got)
	}
}

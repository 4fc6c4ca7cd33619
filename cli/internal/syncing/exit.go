package syncing

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// singleSync is one run of sync --exit.
type singleSync struct {
	con     *console.Console
	req     control.SyncRequest
	began   time.Time
	watcher *folderWatcher
}

// run begins or joins the folder, and brings it up to date. It may be repeated with another peer.
func (o *singleSync) run(ctx context.Context, use *connect.Session) error {
	err := o.beginOrJoin(ctx, use)
	if errors.Is(err, api.ErrNotOffered) {
		return fault.Errorf(fault.Failed, "the running daemon is older and does not support --exit").WithHint("%s", fault.Of(err).Hint)
	}
	if err != nil {
		return err
	}
	progress := o.con.NewProgress()
	d, err := use.Sync(ctx, control.SyncRequest{Dir: o.req.Dir, Settle: true, Since: o.began}, progress.PrintEvent)
	progress.EraseBar()
	if err != nil {
		return console.WithHint(err, "the same command continues it", fault.Interrupted, fault.Timeout)
	}
	printSynced(o.con, d, stateLine(o.con, d, true))
	failure := judgeSettled(d)
	if failure != nil && (failure.Code != fault.Partial || !use.Settings.PartialOK) {
		return failure
	}
	return connect.ErrNothingToStayFor
}

// beginOrJoin returns when the folder has another device, or its code has ended.
func (o *singleSync) beginOrJoin(ctx context.Context, use *connect.Session) error {
	d, err := requestSync(ctx, o.con, use, o.req)
	if err != nil {
		return err
	}
	joined, only := o.req.Code != "", o.req.Only
	o.req = control.SyncRequest{Dir: d.Dir, Expire: o.req.Expire, NoCodeIfJoined: true} // a code works once
	w := o.watcher
	switch {
	case joined:
		printJoinedDevices(o.con, d)
		warnOfUnknownChoices(ctx, o.con, use, d.Dir, only)
	case len(d.Devices) == 0 && d.Code != "":
		printInvitation(o.con, d)
		w.use, w.shown[d.Dir], w.invited = use, d, d
		w.presentReach(ctx)
		return w.watchFoldersAndInput(ctx, use, nil)
	}
	return nil
}

// judgeSettled returns why a folder that has settled is not the same as on the devices that are online, or nil.
func judgeSettled(d *control.SyncedDir) *fault.Error {
	offline := nameDevices(d, func(device share.SyncedDevice) bool { return !device.Online && device.Problem == "" })
	refusing := nameDevices(d, func(device share.SyncedDevice) bool { return device.Problem != "" })
	paused := nameDevices(d, func(device share.SyncedDevice) bool { return device.Paused })
	different := nameDevices(d, func(device share.SyncedDevice) bool {
		return device.Online && (!device.Current || device.Waits || device.Asks)
	})
	metNone := !slices.ContainsFunc(d.Devices, func(device share.SyncedDevice) bool { return device.Online })
	switch {
	case d.Paused:
		return fault.Errorf(fault.Refused, "nothing was synced, because the folder is paused")
	case d.State == share.FollowAsking:
		return fault.Errorf(fault.Refused, "the folder is not up to date, because it waits for your answer")
	case d.Kind == fault.KindNoSpace:
		return fault.Errorf(fault.NoSpace, "the folder is not up to date, because the disk is full")
	case d.ProblemKey == report.KeySyncRemoved:
		return fault.Errorf(fault.Refused, "nothing was synced, because this device was removed")
	case refusing != "":
		return fault.Errorf(fault.Refused, "the folder was not synced with %s", refusing)
	case len(d.Devices) == 0:
		return fault.Errorf(fault.Unreachable, "nothing was synced, because no other device has joined")
	case metNone && paused != "":
		return fault.Errorf(fault.Refused, "nothing was synced, because the folder is paused on %s", paused).
			WithHint("run p2pshare sync --resume with that folder there")
	case metNone:
		return fault.Errorf(fault.Unreachable, "nothing was synced, because no other device is online: %s", offline).
			WithHint("run p2pshare daemon there, or this command at the same time")
	case d.ProblemKey == report.KeySyncWaitsFor:
		return fault.Errorf(fault.Unreachable, "the folder is not up to date: %s", d.Problem)
	case d.State != share.FollowCurrent:
		return fault.Errorf(fault.Partial, "the folder is not up to date: %s", d.Problem)
	case different != "":
		return fault.Errorf(fault.Partial, "the folder is not the same on %s", different).WithHint("p2pshare sync there says why")
	}
	return nil
}

// nameDevices returns the names of the devices that match accepts, separated by commas.
func nameDevices(d *control.SyncedDir, match func(share.SyncedDevice) bool) string {
	var names []string
	for _, device := range d.Devices {
		if match(device) {
			names = append(names, device.Name)
		}
	}
	return strings.Join(names, ", ")
}

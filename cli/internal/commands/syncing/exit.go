package syncing

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
)

// singleSync is one run of sync --exit.
type singleSync struct {
	con     *console.Console
	req     control.SyncRequest
	all     bool     // no folder was named
	invites bool     // the run waits for a new device, because of --expire or because it has begun the folder
	chosen  []string // the paths of --only, once this device has joined
	began   time.Time
	watcher *folderWatcher
}

// run syncs the folders once. It may be repeated with another peer.
func (o *singleSync) run(ctx context.Context, use *connect.Session) error {
	folders, err := readSynced(ctx, use)
	switch {
	case err != nil:
	case o.all:
		err = o.settleAll(ctx, use, folders)
	default:
		err = o.settleNamed(ctx, use, folders)
	}
	return cmp.Or(err, connect.ErrNothingToStayFor)
}

// settleAll continues after a folder has failed. The first failure decides the exit code.
func (o *singleSync) settleAll(ctx context.Context, use *connect.Session, folders []*control.SyncedDir) error {
	if len(folders) == 0 {
		return fault.Errorf(fault.NotFound, "no folder is synced").WithHint("p2pshare sync DIR begins")
	}
	var first *fault.Error
	var reasons []string
	for _, d := range folders {
		err := o.settleFolder(ctx, use, d.Dir)
		switch {
		case err == nil:
		case ctx.Err() != nil, connect.IsDaemonStopped(err):
			return err
		default:
			first = cmp.Or(first, fault.Of(err))
			reasons = append(reasons, o.con.TildePath(d.Dir)+": "+fault.Of(err).Message)
		}
	}
	if first == nil {
		return nil
	}
	return fault.Errorf(first.Code, "%s", strings.Join(reasons, "; ")).WithHint("%s", first.Hint)
}

func (o *singleSync) settleNamed(ctx context.Context, use *connect.Session, folders []*control.SyncedDir) error {
	if o.req.Code != "" || o.invites || !slices.ContainsFunc(folders, o.isAsRequested) {
		if err := o.beginOrJoin(ctx, use); err != nil {
			return err
		}
	}
	return o.settleFolder(ctx, use, o.req.Dir)
}

// isAsRequested reports whether d is the named folder, and has the named patterns already. A folder whose path has become a link
// to the named one does not count, because the request records that move.
func (o *singleSync) isAsRequested(d *control.SyncedDir) bool {
	resolved, _ := filepath.EvalSymlinks(o.req.Dir) // a folder that has vanished is known by its path
	isNamed := d.Dir == o.req.Dir || d.Dir == resolved
	patterns := slices.DeleteFunc(slices.Clone(o.req.Exclude), func(pattern string) bool { return pattern == "" })
	return isNamed && (len(o.req.Exclude) == 0 || slices.Equal(patterns, d.Exclude))
}

// beginOrJoin sends the request. If that makes a code, it returns when a device has joined, or the code has ended.
func (o *singleSync) beginOrJoin(ctx context.Context, use *connect.Session) error {
	o.req.Detached = true // a folder that keeps changing is never up to date, so only settleFolder waits for files
	d, err := requestSync(ctx, o.con, use, o.req)
	if err != nil {
		return err
	}
	joined := o.req.Code != ""
	only := o.req.Only
	o.req = control.SyncRequest{Dir: d.Dir, Expire: o.req.Expire, NoCodeIfJoined: o.req.NoCodeIfJoined} // a code works once
	w := o.watcher
	switch {
	case joined:
		printJoinedDevices(o.con, d)
		o.chosen = only
	case d.Code != "":
		printInvitation(o.con, d)
		w.use = use
		w.shown[d.Dir] = d
		w.invited = d
		w.presentReach(ctx)
		err = w.watchFoldersAndInput(ctx, use, nil)
		o.invites = err != nil // the next peer makes another code
	}
	return err
}

// settleFolder syncs one folder, and prints the result.
func (o *singleSync) settleFolder(ctx context.Context, use *connect.Session, dir string) error {
	progress := o.con.NewProgress()
	d, err := use.Sync(ctx, control.SyncRequest{Dir: dir, Settle: true, Since: o.began}, progress.PrintEvent)
	progress.EraseBar()
	if err != nil {
		return console.WithHint(err, o.describeContinuation(), fault.Interrupted, fault.Timeout)
	}
	warnOfUnknownChoices(ctx, o.con, use, dir, o.chosen)
	printSynced(o.con, d, stateLine(o.con, d, true))
	warnOfGapsIfQuiet(o.con, d)
	failure := judgeSettled(d)
	if failure == nil || (failure.Code == fault.Partial && use.Settings.PartialOK) {
		return nil
	}
	return failure
}

// describeContinuation says how to continue an interrupted run. A code would not work again.
func (o *singleSync) describeContinuation() string {
	if o.all {
		return "the same command continues it"
	}
	return "p2pshare sync --exit " + o.con.FolderArgument(o.req.Dir) + " continues it"
}

// warnOfGapsIfQuiet prints gapLines and a missing confirmation on stderr if -q hides the result, because the exit code does not report them.
func warnOfGapsIfQuiet(con *console.Console, d *control.SyncedDir) {
	if !con.Quiet || con.JSON {
		return
	}

	lines := gapLines(d)
	if d.Unconfirmed && judgeSettled(d) == nil {
		lines = append(lines, "your newest changes are "+unconfirmedText)
	}
	for _, line := range lines {
		con.PrintOnStderr("warning: %s: %s", con.TildePath(d.Dir), line)
	}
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
		return fault.Errorf(fault.Unreachable, "nothing was synced, because the folder has no other device").
			WithHint("p2pshare sync --expire 1h DIR prints a code for one")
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

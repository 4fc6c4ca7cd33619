// Package syncing has the command sync, and the lines about synced folders that status and the daemon print.
//
// sync.go sends the requests, show.go describes a folder, and watch.go prints its changes while the command runs. exit.go
// syncs once. flags.go reads the command line, and actions.go runs the flags for history, conflicts and chosen files. The peer does the syncing, in package share.
package syncing

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// Command returns the command p2pshare sync.
func Command(con *console.Console) *cobra.Command {
	f := syncFlags{expire: time.Hour}
	cmd := &cobra.Command{
		Use:   "sync [CODE] [DIR]",
		Short: "Keep a folder the same on several devices",
		Long: `A change on any device reaches all others. If two devices edit a file at the
same time, both versions stay. Without a daemon, the command runs until Ctrl-C.

sync DIR begins to sync a folder, and prints a code for one more device. On that
device, sync CODE DIR joins it. Files that are in DIR already are merged with
the others; without DIR, a new folder in the setting folder is used. Without
arguments it lists the folders.

Both versions of a conflict stay until you --keep one. For up to 30 days, --undo
brings back what was deleted or overwritten. The PATH after such a flag is a
synced folder, or anything that is or was in it. To undo something other than
the last step, name a STEP, a VERSION of a file or a TIME before PATH.

A folder that can't sync a file "waits", and names the file, the cause and the remedy.
It "asks" if most files vanish, are emptied, or come from a backup. These changes do
not spread until you answer with --restore or --accept.

A daemon syncs all folders, also after a restart. Without a daemon the command
makes a code only for the second device, or with --expire. With --exit it syncs
DIR or all folders once with the devices that are online. Exit code 0 means that
none of them waits for a change. See also p2pshare help syncing.

To keep files on another device and delete them here, use --free. To download
the changes of a folder without sending yours, use follow.`,
		Example: `  p2pshare sync ~/notes                         # begin, and print a code
  p2pshare sync 4821-guitar-river-lamp ~/notes  # join on another device
  p2pshare sync                                 # list the synced folders
  p2pshare sync --undo ~/notes/plan.txt
  p2pshare sync --undo yesterday 18:00 ~/notes
  p2pshare sync --remove old-laptop ~/notes`,
		Args: f.checkArgs,
		RunE: func(cmd *cobra.Command, args []string) error { return runSync(con, cmd, args, f) },
	}
	f.addTo(cmd)
	config.AddPartialOKFlag(cmd)
	config.AddNetworkFlags(cmd)
	return cmd
}

func runSync(con *console.Console, cmd *cobra.Command, args []string, f syncFlags) (err error) {
	if len(args) == 0 && f.exit {
		return startSyncing(con, cmd, control.SyncRequest{}, true)
	}
	if len(args) == 0 {
		return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
			return listSynced(ctx, con, use)
		})
	}
	req := control.SyncRequest{Dir: args[len(args)-1], Exclude: f.exclude, Remove: f.remove}
	switch {
	case f.accept:
		req.Answer = string(share.SyncAccept)
	case f.dismiss:
		req.Answer = string(share.SyncDismiss)
	case f.restore:
		req.Answer = string(share.SyncRestore)
	case f.action == "":
		req.Code, req.Dir, err = splitSyncArgs(cmd, args)
		if err != nil {
			return err
		}
	}
	if req.Dir != "" {
		req.Dir, err = con.ExpandHome(req.Dir)
		if err == nil {
			req.Dir, err = console.AbsolutePath(req.Dir)
		}
	}
	switch {
	case err != nil:
		return err
	case pathActions[f.action].run != nil:
		return runAction(con, cmd, f.action, req.Dir, f)
	case len(f.only) > 0 && req.Code == "" && (len(f.exclude) > 0 || cmd.Flags().Changed("expire")):
		return console.UsageError(cmd, "without a code, --only goes with neither --exclude nor --expire")
	case len(f.only) > 0 && req.Code == "" && f.exit:
		return console.UsageError(cmd, "without a code, --only does not go with --exit")
	case len(f.only) > 0 && req.Code == "":
		return runAction(con, cmd, "only", req.Dir, f)
	case f.stop: // with the network, so that the other devices learn of it
		return connect.RunCommand(con, cmd, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
			return stopSyncing(ctx, con, use, req.Dir, f.yes)
		})
	case f.remove != "":
		return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
			return removeDevice(ctx, con, use, req, f.yes)
		})
	case req.Code != "" && cmd.Flags().Changed("expire"):
		return console.UsageError(cmd, "--expire is for the device that makes the code")
	}
	if len(f.exclude) > 0 {
		patterns, err := con.ReadExcludeFlags(cmd.Context(), f.exclude, []string{req.Dir})
		if err != nil {
			return err
		}
		req.Exclude = patterns[req.Dir]
		req.NoCodeForPatterns = req.Code == "" && !cmd.Flags().Changed("expire")
	}
	req.Only = relativeTo(req.Dir, f.only)
	req.Expire = f.expire.Seconds()
	req.NoCodeIfJoined = f.exit && !cmd.Flags().Changed("expire")
	return startSyncing(con, cmd, req, f.exit)
}

func stopSyncing(ctx context.Context, con *console.Console, use *connect.Session, dir string, yes bool) error {
	d, err := leaveOrAsk(ctx, con, control.SyncRequest{Dir: dir}, yes, use.StopSync)
	if err == nil {
		con.PrintResult(d, "stopped   %s; its files stay where they are", con.TildePath(d.Dir))
		if d.Elsewhere > 0 {
			con.PrintNote("this device lacks %s of the folder", amountText(d.Elsewhere, d.ElsewhereSize))
		}
	}
	return err
}

func removeDevice(ctx context.Context, con *console.Console, use *connect.Session, req control.SyncRequest, yes bool) error {
	d, err := leaveOrAsk(ctx, con, req, yes, func(ctx context.Context, req control.SyncRequest) (*control.SyncedDir, error) {
		return use.Sync(ctx, req, func(api.Event) {})
	})
	if err != nil {
		return err
	}
	con.PrintResult(d, "removed   %s from %s; the files that it has stay there", d.Removed.Name, con.TildePath(d.Dir))
	if d.IsIdle() {
		con.PrintNote("the other devices learn of it when p2pshare daemon runs here; until then they still sync with %s", d.Removed.Name)
	} else {
		con.PrintNote("a device that is offline learns of it later, and until then still syncs with %s", d.Removed.Name)
	}
	return nil
}

// startSyncing sends a request that needs a peer that syncs, and then prints what happens to the folders. Without
// a daemon, the command runs until Ctrl-C, unless exit is set.
func startSyncing(con *console.Console, cmd *cobra.Command, req control.SyncRequest, exit bool) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	s.SharesNothing = true
	if req.Code != "" {
		req.Peers = s.TakePeersForRequest()
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	dir := req.Dir // empty until the peer has chosen one
	s.OwnFolder = dir
	w := &folderWatcher{con: con, exits: exit, shown: map[string]*control.SyncedDir{}, printed: map[string]string{}}
	stay := control.StayRequest{Activity: "syncing a folder"}
	if exit {
		s.SyncsAll = req.Dir == "" && req.Code == ""
		once := &singleSync{con: con, req: req, all: s.SyncsAll, invites: cmd.Flags().Changed("expire"), began: time.Now(), watcher: w}
		return connect.RunAndStay(ctx, con, s, &connect.StayingCommand{Need: connect.NeedServing, Request: stay, Begin: once.run})
	}
	asksForCode := cmd.Flags().Changed("expire") || con.Quiet || con.JSON // scripts read the code from these two
	return connect.RunAndStay(ctx, con, s, &connect.StayingCommand{
		Need:    connect.NeedServing,
		Request: stay,
		Begin: func(ctx context.Context, use *connect.Session) error {
			req.NoCodeIfJoined = use.Own != nil && !asksForCode // without a daemon, the command is also the way to continue
			d, err := requestSync(ctx, con, use, req)
			if err != nil {
				return err
			}
			w.use = use
			w.shown[d.Dir] = d
			dir = d.Dir
			switch {
			case req.Code != "":
				printJoined(con, d)
				warnOfUnknownChoices(ctx, con, use, d.Dir, req.Only)
			case req.Answer != "":
				printSynced(con, d, stateLine(con, d, false))
			case d.Code == "" && req.NoCodeForPatterns:
				printNewPatterns(con, d)
			case d.Code == "" && req.NoCodeIfJoined:
				printState(con, d)
				con.PrintNote("a new device needs a code to join; for one that lasts an hour, run in a second terminal: p2pshare sync --expire 1h %s", con.FolderArgument(d.Dir))
			default:
				if !use.Hello().Temporary && !w.isOnTerminal() { // otherwise the command stays, and prints each change
					first := offers.Reach{Reach: d.Reach, Flags: d.Flags, Obstacles: d.Obstacles}
					d.Reach, d.Obstacles = connect.AwaitCodeReach(ctx, con, use.Client, first)
				}
				printInvitation(con, d)
				w.invited = d
			}
			if req.Answer == "" {
				noteTemporaryNetworkSettings(ctx, con, use)
			}
			if w.invited != nil {
				w.presentReach(ctx)
			}
			return nil
		},
		Notice: func(context.Context, *connect.Session) error {
			con.PrintNote("syncing until Ctrl-C; p2pshare daemon continues it, and p2pshare service install starts the daemon automatically")
			return nil
		},
		Watch:      w.watchFoldersAndInput,
		WithDaemon: w.awaitDevice,
		Leave:      func(use *connect.Session) { connect.NoteFolderContinues(con, use, "sync", dir) },
	})
}

// requestSync sends the request, and shows its progress.
func requestSync(ctx context.Context, con *console.Console, use *connect.Session, req control.SyncRequest) (d *control.SyncedDir, err error) {
	progress := con.NewProgress()
	defer progress.EraseBar()
	if req.Code == "" {
		req.Detached = req.Detached || (req.Answer == "" && !con.JSON) // the result in JSON has the number of all files
		d, err = use.Sync(ctx, req, progress.PrintEvent)
		if err == nil && req.Detached {
			return awaitQuickScan(ctx, use, d)
		}
		if e := fault.Of(err); e != nil && e.Kind == fault.KindNoSuchPath {
			err = e.WithHint("to begin, name a folder that exists; to join, type the code first: p2pshare sync CODE DIR")
		}
		return d, err
	}
	found := false
	isFound := func(e api.Event) bool {
		p, ok := e.(*api.Progress)
		return ok && p.Phase != share.PhaseLAN && p.Phase != share.PhaseDHT
	}
	err = connect.SearchLANThenInternet(ctx, con, use, connect.CodeSearch{Lasting: true, Progress: progress, IsFound: isFound,
		Print: func(e api.Event) {
			found = found || isFound(e)
			progress.PrintEvent(e)
		},
		Run: func(on func(api.Event)) (err error) {
			d, err = use.Sync(ctx, req, on)
			return err
		}})
	const resumes = "if p2pshare sync lists the folder, this device has joined, and p2pshare daemon downloads the rest"
	switch {
	case found && connect.IsDaemonStopped(err): // do not retry, because the code works once
		return nil, fault.Errorf(fault.Failed, "the running p2pshare stopped").WithHint(resumes)
	case found && err != nil:
		return nil, console.WithHint(err, resumes, fault.Interrupted, fault.Timeout)
	}
	return d, err
}

// A code waits for the size of its folder for at most walkMax, and only for readMax once files are being read.
const (
	readMax = 2 * time.Second
	walkMax = 8 * time.Second
)

// awaitQuickScan returns the state of a folder with a new code when its files are read, or when that takes too long.
func awaitQuickScan(ctx context.Context, use *connect.Session, d *control.SyncedDir) (*control.SyncedDir, error) {
	for start := time.Now(); d.State == share.FollowUpdating; {
		waited := time.Since(start)
		isBusy := d.Total > 0 || len(d.Devices) > 0
		if waited > walkMax || (waited > readMax && isBusy) {
			break
		}
		if err := chans.Await(ctx, time.After(10*time.Millisecond+waited/10)); err != nil {
			return nil, err
		}
		for now, err := range use.Synced(ctx) {
			if err != nil {
				return nil, err
			}
			if now.Dir == d.Dir {
				now.Code = d.Code
				now.Expires = d.Expires
				d.Synced = now.Synced
				d.Kind = now.Kind
				d.ProblemKey = now.ProblemKey
				d.ProblemValues = now.ProblemValues
			}
		}
	}
	return d, nil
}

// noteTemporaryNetworkSettings warns if this peer finds devices on other networks by settings that are not saved in
// config.toml, because they end with its process.
func noteTemporaryNetworkSettings(ctx context.Context, con *console.Console, use *connect.Session) {
	s := use.Settings
	var lines []string
	if use.Hello().Temporary {
		lines = s.UnsavedNetworkLines()
	}
	if now, err := use.SwitchIPFS(ctx, control.IPFSRequest{}); err == nil && now.On && !now.Next {
		key := "ipfs"
		if status, err := use.Status(ctx); err == nil && status.Mainline {
			key = "internet"
		}
		lines = append(lines, key+" = true")
	}
	if len(lines) > 0 {
		con.PrintWarning("devices on other networks are found only until p2pshare stops; to keep them in sync, write %s into %s",
			strings.Join(lines, " and "), share.Escape(s.FilePath()))
	}
}

func listSynced(ctx context.Context, con *console.Console, use *connect.Session) error {
	dirs, err := readSynced(ctx, use)
	if err != nil {
		return err
	}
	if len(dirs) == 0 {
		con.PrintNote("no folder is synced; p2pshare sync DIR begins")
	}
	width := 0
	for _, d := range dirs {
		width = max(width, human.Width(con.TildePath(d.Dir)))
	}
	var rows [][]string
	for _, d := range dirs {
		if con.JSON {
			con.BufferJSON(*d)
			continue
		}
		if con.IsBrief() {
			rows = append(rows, listFolderRows(con, d)...)
			continue
		}
		name := con.TildePath(d.Dir)
		fmt.Fprintf(con.Out, "%s%s  %s\n", name, strings.Repeat(" ", width-human.Width(name)), stateLine(con, d, true))
		for _, line := range slices.Concat(attentionLines(con, d), syncSetupLines(d)) {
			fmt.Fprintln(con.Out, line)
		}
	}
	con.PrintTable([]human.Column{{Header: "FOLDER"}, {Header: "STATE", IsProse: true}}, rows)
	if len(dirs) > 0 && !con.JSON && con.IsInteractive() {
		con.Out.Flush()
		con.PrintNote("p2pshare sync --history %s lists the changes, which you can undo", con.FolderArgument(dirs[0].Dir))
	}
	return nil
}

func readSynced(ctx context.Context, use *connect.Session) (dirs []*control.SyncedDir, _ error) {
	for d, err := range use.Synced(ctx) {
		if err != nil {
			return nil, err
		}
		dirs = append(dirs, &d)
	}
	return dirs, nil
}

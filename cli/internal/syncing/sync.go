// Package syncing has the command sync, and the lines about synced folders that status and the daemon print.
//
// sync.go sends the requests, show.go describes a folder, and watch.go prints its changes while the command runs. The peer
// does the syncing, in package share.
package syncing

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/cli/internal/config"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/share"
)

type syncFlags struct {
	stop, accept, restore, dismiss bool
	remove                         string
	exclude                        []string
	expire                         time.Duration
}

// syncActions are the flags that act on a folder that is synced already.
var syncActions = []string{"stop", "remove", "accept", "restore", "dismiss"}

// Command returns the command p2pshare sync.
func Command(con *console.Console) *cobra.Command {
	f := syncFlags{expire: time.Hour}
	cmd := &cobra.Command{
		Use:   "sync [CODE] [DIR]",
		Short: "Keep a folder the same on several devices",
		Long: `sync DIR begins to sync a folder, and prints a code for one more device. On that
device, sync CODE DIR joins it. Files that are in DIR already are merged with the
others; without DIR, a new directory in the setting folder is used. From then on, a
change on any device reaches all others. Without arguments it lists the folders.

If two devices edit a file at the same time, both versions stay. Files that another
device replaces or deletes are kept for up to 30 days in DIR/.p2pshare-old.

A folder that is not up to date "waits", and names the file, the cause and the remedy.
It "asks" if most files vanish, are emptied, or come from a backup. These changes do
not spread until you answer with --restore or --accept.

The daemon does this, also after a restart. Without a daemon the command runs until
Ctrl-C. See also p2pshare help syncing.`,
		Example: "  p2pshare sync ~/notes\n  p2pshare sync 4821-guitar-river-lamp ~/notes\n  p2pshare sync\n  p2pshare sync --remove old-laptop ~/notes",
		Args:    f.checkArgs,
		RunE:    func(cmd *cobra.Command, args []string) error { return runSync(con, cmd, args, f) },
	}
	flags := cmd.Flags()
	console.AddListFlag(cmd, &f.exclude, "exclude", "on this device, leave out the files that match this `PATTERN` (repeatable; replaces earlier ones)")
	console.AddSpanFlag(cmd, &f.expire, "expire", "end the code after this `SPAN`, for example 10m or 3d (default 1h)")
	flags.BoolVar(&f.stop, "stop", false, "stop syncing DIR on this device, and keep its files")
	flags.StringVar(&f.remove, "remove", "", "remove this `DEVICE` from DIR: its name or peer ID")
	flags.BoolVar(&f.restore, "restore", false, "if DIR asks: get the files back from the other devices")
	flags.BoolVar(&f.accept, "accept", false, "if DIR asks: make the other devices like this one")
	flags.BoolVar(&f.dismiss, "dismiss", false, "clear the list of the lost files of DIR")
	config.AddNetworkFlags(cmd)
	return cmd
}

func (f *syncFlags) checkArgs(cmd *cobra.Command, args []string) error {
	changed := cmd.Flags().Changed
	actions := slices.DeleteFunc(slices.Clone(syncActions), func(name string) bool { return !changed(name) })
	switch {
	case len(actions) > 1:
		return console.UsageError(cmd, "--%s and --%s exclude each other", actions[0], actions[1])
	case (changed("exclude") || changed("expire")) && (len(actions) > 0 || len(args) == 0):
		return console.UsageError(cmd, "--exclude and --expire go with sync DIR, and --exclude also with sync CODE")
	case changed("remove") && (f.remove == "" || len(args) != 1):
		return console.UsageError(cmd, "--remove needs a DEVICE and a DIR").WithHint("p2pshare sync --remove old-laptop ~/notes")
	case slices.Contains(args, ""):
		return console.UsageError(cmd, "an empty argument")
	case f.expire < time.Second:
		return console.UsageError(cmd, "--expire %s is too short", f.expire)
	case len(actions) > 0:
		return console.ExpectArgs("one DIR", 1, 1)(cmd, args)
	}
	return nil
}

// splitSyncArgs separates the code, which may be several arguments, from the directory. One of them may be missing.
func splitSyncArgs(cmd *cobra.Command, args []string) (code, dir string, err error) {
	all, front, last := strings.Join(args, " "), strings.Join(args[:len(args)-1], " "), args[len(args)-1]
	isCode := func(text string) bool {
		link, err := share.ParseCodeLink(text)
		return err == nil && !link.Code.Long()
	}
	switch {
	case len(args) == 1 && (console.IsDir(last) || !share.LooksLikeCode(last)):
		return "", last, nil
	case isCode(all) && console.IsTypedCode(args) || share.LooksLikeCode(all) && !share.LooksLikeCode(front):
		code = all
	case front[0] >= '0' && front[0] <= '9' || share.LooksLikeCode(front):
		code, dir = front, last
	default:
		if err := console.CheckUnquotedPath(cmd, args); err != nil {
			return "", "", err
		}
		return "", "", console.UsageError(cmd, "sync takes one DIR, or a CODE and then a DIR").WithHint("p2pshare sync 4821-guitar-river-lamp ~/notes")
	}
	if _, err := share.ParseCodeLink(code); err != nil {
		return "", "", fault.Of(err).WithHint("p2pshare sync DIR on the other device prints the code")
	}
	return code, dir, nil
}

func runSync(con *console.Console, cmd *cobra.Command, args []string, f syncFlags) (err error) {
	if len(args) == 0 {
		return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
			return listSynced(ctx, con, use)
		})
	}
	req := control.SyncRequest{Dir: args[0], Exclude: f.exclude, Remove: f.remove}
	switch {
	case f.accept:
		req.Answer = string(share.SyncAccept)
	case f.dismiss:
		req.Answer = string(share.SyncDismiss)
	case f.restore:
		req.Answer = string(share.SyncRestore)
	case !f.stop && f.remove == "":
		if req.Code, req.Dir, err = splitSyncArgs(cmd, args); err != nil {
			return err
		}
	}
	if req.Dir != "" {
		if req.Dir, err = con.ExpandHome(req.Dir); err == nil {
			req.Dir, err = console.AbsolutePath(req.Dir)
		}
	}
	switch {
	case err != nil:
		return err
	case f.stop: // with the network, so that the other devices learn of it
		return connect.RunCommand(con, cmd, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
			return stopSyncing(ctx, con, use, req.Dir)
		})
	case f.remove != "":
		return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
			return removeDevice(ctx, con, use, req)
		})
	case req.Code != "" && cmd.Flags().Changed("expire"):
		return console.UsageError(cmd, "--expire is for the device that makes the code")
	}
	req.Expire = f.expire.Seconds()
	return startSyncing(con, cmd, req)
}

func stopSyncing(ctx context.Context, con *console.Console, use *connect.Session, dir string) error {
	d, err := use.StopSync(ctx, dir)
	if err == nil {
		con.PrintResult(d, "stopped   %s; its files stay, here and on the other devices", con.TildePath(d.Dir))
	}
	return err
}

func removeDevice(ctx context.Context, con *console.Console, use *connect.Session, req control.SyncRequest) error {
	d, err := use.Sync(ctx, req, func(api.Event) {})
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
// a daemon, the command runs until Ctrl-C.
func startSyncing(con *console.Console, cmd *cobra.Command, req control.SyncRequest) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	if s.SharesNothing = true; req.Code != "" {
		req.Peers = s.TakePeersForRequest()
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	dir := req.Dir // empty until the peer has chosen one
	s.OwnFolder = dir
	w := &folderWatcher{con: con, shown: map[string]*control.SyncedDir{}, printed: map[string]string{}, releaseKeys: func() {}}
	defer func() { w.releaseKeys() }()
	return connect.RunAndStay(ctx, con, s, &connect.StayingCommand{
		Need:    connect.NeedServing,
		Request: control.StayRequest{Activity: "syncing a folder"},
		Begin: func(ctx context.Context, use *connect.Session) error {
			d, err := requestSync(ctx, con, use, req)
			if err != nil {
				return err
			}
			w.use, w.shown[d.Dir], dir = use, d, d.Dir
			switch {
			case req.Code != "":
				printJoined(con, d)
			case req.Answer != "":
				printSynced(con, d, syncStateText(d, false))
			default:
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
		Watch:      w.watchFoldersAndKeys,
		WithDaemon: w.awaitDevice,
		Leave:      func(use *connect.Session, _ control.Staying) { connect.NoteFolderContinues(con, use, "sync", dir) },
	})
}

// requestSync sends the request, and shows its progress.
func requestSync(ctx context.Context, con *console.Console, use *connect.Session, req control.SyncRequest) (d *control.SyncedDir, err error) {
	progress := con.NewProgress()
	defer progress.EraseBar()
	if req.Code == "" {
		d, err = use.Sync(ctx, req, progress.PrintEvent)
		if e := fault.Of(err); e != nil && e.Kind == "no_such_path" {
			err = e.WithHint("to begin, name a directory that exists; to join, type the code first: p2pshare sync CODE DIR")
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
		return nil, fault.Errorf(fault.Failed, "the running peer stopped").WithHint(resumes)
	case found && err != nil:
		return nil, console.WithHint(err, resumes, fault.Interrupted, fault.Timeout)
	}
	return d, err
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
		lines = append(lines, "ipfs = true")
	}
	if len(lines) > 0 {
		con.PrintNote("warning: devices on other networks are found only until this peer stops; to keep them in sync, write %s into %s",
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
	for _, d := range dirs {
		if con.JSON {
			con.BufferJSON(*d)
			continue
		}
		name := con.TildePath(d.Dir)
		fmt.Fprintf(con.Out, "%s%s  %s\n", name, strings.Repeat(" ", width-human.Width(name)), syncStateText(d, true))
		for _, line := range slices.Concat(attentionLines(con, d), syncSetupLines(d)) {
			fmt.Fprintln(con.Out, line)
		}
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

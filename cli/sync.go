package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

type syncFlags struct {
	stop, accept, restore, dismiss bool
	remove                         string
	exclude                        []string
	expire                         time.Duration
}

// syncActions are the flags that act on a folder that is synced already.
var syncActions = []string{"stop", "remove", "accept", "restore", "dismiss"}

func (a *app) syncCommand() *cobra.Command {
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
		RunE:    func(cmd *cobra.Command, args []string) error { return a.runSync(cmd, args, f) },

		ValidArgsFunction: completeCode,
	}
	flags := cmd.Flags()
	addListFlag(cmd, &f.exclude, "exclude", "on this device, leave out the files that match this `PATTERN` (repeatable; replaces earlier ones)")
	addSpanFlag(cmd, &f.expire, "expire", "end the code after this `SPAN`, for example 10m or 3d (default 1h)")
	flags.BoolVar(&f.stop, "stop", false, "stop syncing DIR on this device, and keep its files")
	flags.StringVar(&f.remove, "remove", "", "remove this `DEVICE` from DIR: its name or peer ID")
	flags.BoolVar(&f.restore, "restore", false, "if DIR asks: get the files back from the other devices")
	flags.BoolVar(&f.accept, "accept", false, "if DIR asks: make the other devices like this one")
	flags.BoolVar(&f.dismiss, "dismiss", false, "clear the list of the lost files of DIR")
	cmd.RegisterFlagCompletionFunc("remove", a.newCompletionFunc(false, nil, completeSyncedDevices))
	addNetworkFlags(cmd)
	return cmd
}

func (f *syncFlags) checkArgs(cmd *cobra.Command, args []string) error {
	changed := cmd.Flags().Changed
	actions := slices.DeleteFunc(slices.Clone(syncActions), func(name string) bool { return !changed(name) })
	switch {
	case len(actions) > 1:
		return commandUsageError(cmd, "--%s and --%s exclude each other", actions[0], actions[1])
	case (changed("exclude") || changed("expire")) && (len(actions) > 0 || len(args) == 0):
		return commandUsageError(cmd, "--exclude and --expire go with sync DIR, and --exclude also with sync CODE")
	case changed("remove") && (f.remove == "" || len(args) != 1):
		return commandUsageError(cmd, "--remove needs a DEVICE and a DIR").WithHint("p2pshare sync --remove old-laptop ~/notes")
	case slices.Contains(args, ""):
		return commandUsageError(cmd, "an empty argument")
	case f.expire < time.Second:
		return commandUsageError(cmd, "--expire %s is too short", f.expire)
	case len(actions) > 0:
		return expectArgs("one DIR", 1, 1)(cmd, args)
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
	case len(args) == 1 && (isDir(last) || !share.LooksLikeCode(last)):
		return "", last, nil
	case isCode(all) && isTypedCode(args) || share.LooksLikeCode(all) && !share.LooksLikeCode(front):
		code = all
	case front[0] >= '0' && front[0] <= '9' || share.LooksLikeCode(front):
		code, dir = front, last
	default:
		if err := checkUnquotedPath(cmd, args); err != nil {
			return "", "", err
		}
		return "", "", commandUsageError(cmd, "sync takes one DIR, or a CODE and then a DIR").WithHint("p2pshare sync 4821-guitar-river-lamp ~/notes")
	}
	if _, err := share.ParseCodeLink(code); err != nil {
		return "", "", fault.Of(err).WithHint("p2pshare sync DIR on the other device prints the code")
	}
	return code, dir, nil
}

func (a *app) runSync(cmd *cobra.Command, args []string, f syncFlags) (err error) {
	if len(args) == 0 {
		return a.runWithPeer(cmd, needHome, a.listSynced)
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
		if req.Dir, err = a.expandHome(req.Dir); err == nil {
			req.Dir, err = absolutePath(req.Dir)
		}
	}
	switch {
	case err != nil:
		return err
	case f.stop: // with the network, so that the other devices learn of it
		return a.runWithPeer(cmd, needNetwork, func(ctx context.Context, use *session) error { return a.stopSyncing(ctx, use, req.Dir) })
	case f.remove != "":
		return a.runWithPeer(cmd, needHome, func(ctx context.Context, use *session) error { return a.removeDevice(ctx, use, req) })
	case req.Code != "" && cmd.Flags().Changed("expire"):
		return commandUsageError(cmd, "--expire is for the device that makes the code")
	}
	req.Expire = f.expire.Seconds()
	return a.requestSyncAndWatch(cmd, req)
}

func (a *app) stopSyncing(ctx context.Context, use *session, dir string) error {
	d, err := use.StopSync(ctx, dir)
	if err == nil {
		a.printResult(d, "stopped   %s; its files stay, here and on the other devices", a.tildePathText(d.Dir))
	}
	return err
}

func (a *app) removeDevice(ctx context.Context, use *session, req control.SyncRequest) error {
	d, err := use.Sync(ctx, req, func(api.Event) {})
	if err != nil {
		return err
	}
	a.printResult(d, "removed   %s from %s; the files that it has stay there", d.Removed.Name, a.tildePathText(d.Dir))
	if d.IsIdle() {
		a.printNote("the other devices learn of it when p2pshare daemon runs here; until then they still sync with %s", d.Removed.Name)
	} else {
		a.printNote("a device that is offline learns of it later, and until then still syncs with %s", d.Removed.Name)
	}
	return nil
}

// requestSyncAndWatch sends a request that needs a peer that syncs, and then prints what happens to the folders. Without
// a daemon, the command runs until Ctrl-C.
func (a *app) requestSyncAndWatch(cmd *cobra.Command, req control.SyncRequest) error {
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	if s.sharesNothing = true; req.Code != "" {
		req.Peers = s.takePeersForRequest()
	}
	ctx, cancel := withOptionalTimeout(cmd.Context(), s.timeout)
	defer cancel()
	dir := req.Dir // empty until the peer has chosen one
	s.ownFolder = dir
	w := &syncWatcher{app: a, shown: map[string]*control.SyncedDir{}, printed: map[string]string{}, releaseKeys: func() {}}
	defer func() { w.releaseKeys() }()
	return a.runAndStay(ctx, s, &stayingCommand{need: needServing, request: control.StayRequest{Activity: "syncing a folder"},
		begin: func(ctx context.Context, use *session) error {
			d, err := a.requestSync(ctx, use, req)
			if err != nil {
				return err
			}
			w.use, w.shown[d.Dir], dir = use, d, d.Dir
			switch {
			case req.Code != "":
				a.printJoined(d)
			case req.Answer != "":
				a.printSynced(d, syncStateText(d, false))
			default:
				a.printInvitation(d)
				w.invited = d
			}
			if req.Answer == "" {
				a.noteTemporaryNetworkSettings(ctx, use)
			}
			if w.invited != nil {
				w.printReachAndReadKeys(ctx)
			}
			return nil
		},
		notice: func(context.Context, *session) error {
			a.printNote("syncing until Ctrl-C; p2pshare daemon continues it, and p2pshare service install starts the daemon automatically")
			return nil
		},
		watch: w.watchFoldersAndKeys, withDaemon: w.awaitDevice,
		leave: func(use *session, _ control.Staying) { a.noteFolderContinues(use, "sync", dir) }})
}

// requestSync sends the request, and shows its progress.
func (a *app) requestSync(ctx context.Context, use *session, req control.SyncRequest) (d *control.SyncedDir, err error) {
	progress := a.newProgress()
	defer progress.eraseBar()
	if req.Code == "" {
		d, err = use.Sync(ctx, req, progress.printEvent)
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
	err = a.searchLANThenInternet(ctx, use, codeSearch{lasting: true, progress: progress, isFound: isFound,
		print: func(e api.Event) {
			found = found || isFound(e)
			progress.printEvent(e)
		},
		run: func(on func(api.Event)) (err error) {
			d, err = use.Sync(ctx, req, on)
			return err
		}})
	const resumes = "if p2pshare sync lists the folder, this device has joined, and p2pshare daemon downloads the rest"
	switch {
	case found && isDaemonStopped(err): // do not retry, because the code works once
		return nil, fault.Errorf(fault.Failed, "the running peer stopped").WithHint(resumes)
	case found && err != nil:
		return nil, withHint(err, resumes, fault.Interrupted, fault.Timeout)
	}
	return d, err
}

// noteTemporaryNetworkSettings warns if this peer finds devices on other networks by settings that are not saved in
// config.toml, because they end with its process.
func (a *app) noteTemporaryNetworkSettings(ctx context.Context, use *session) {
	s := use.settings
	saved, _ := readConfig(s.configPath()) // ignore the error: readSettings has read the file already
	var lines []string
	for _, row := range settingTable {
		v := s.values[row.key]
		if use.Hello().Temporary && v.isFromFlag() && len(saved[row.key]) == 0 && (row.key == "bootstrap" || s.ipfs && (row.key == "ipfs" || row.key == "ipfs_peer")) {
			lines = append(lines, configLine(row, v.texts))
		}
	}
	if now, err := use.SwitchIPFS(ctx, control.IPFSRequest{}); err == nil && now.On && !now.Next {
		lines = append(lines, "ipfs = true")
	}
	if len(lines) > 0 {
		a.printNote("warning: devices on other networks are found only until this peer stops; to keep them in sync, write %s into %s",
			strings.Join(lines, " and "), share.Escape(s.configPath()))
	}
}

func (a *app) listSynced(ctx context.Context, use *session) error {
	dirs, err := readSynced(ctx, use)
	if err != nil {
		return err
	}
	if len(dirs) == 0 {
		a.printNote("no folder is synced; p2pshare sync DIR begins")
	}
	width := 0
	for _, d := range dirs {
		width = max(width, displayWidth(a.tildePathText(d.Dir)))
	}
	for _, d := range dirs {
		if a.json {
			a.bufferJSON(*d)
			continue
		}
		name := a.tildePathText(d.Dir)
		fmt.Fprintf(a.out, "%s%s  %s\n", name, strings.Repeat(" ", width-displayWidth(name)), syncStateText(d, true))
		for _, line := range slices.Concat(a.attentionLines(d), syncSetupLines(d)) {
			fmt.Fprintln(a.out, line)
		}
	}
	return nil
}

func readSynced(ctx context.Context, use *session) (dirs []*control.SyncedDir, _ error) {
	for d, err := range use.Synced(ctx) {
		if err != nil {
			return nil, err
		}
		dirs = append(dirs, &d)
	}
	return dirs, nil
}

func completeSyncedDirs(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Synced(ctx), func(d control.SyncedDir) { add(d.Dir, "") })
}

func completeSyncedDevices(ctx context.Context, c *control.Client, add func(text, about string)) {
	forEachUntilError(c.Synced(ctx), func(d control.SyncedDir) {
		for _, device := range d.Devices {
			add(nameUnlessFlagLike(device.Name, device.Peer.String()), d.Dir)
		}
	})
}

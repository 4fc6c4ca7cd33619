package syncing

import (
	"bufio"
	"context"
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/control/syncfiles"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// action is one run of a flag that acts on a path in a synced folder.
type action struct {
	syncFlags
	con  *console.Console
	use  *connect.Session
	path string // absolute
}

// pathActions has these flags by their names.
var pathActions = map[string]struct {
	run          func(*action, context.Context) error
	needsDevices bool
}{
	"history":   {run: (*action).printHistory},
	"undo":      {(*action).undoChanges, true},
	"conflicts": {run: (*action).printConflicts},
	"keep":      {(*action).keepVersions, true},
	"list":      {run: (*action).printEntries},
	"fetch":     {(*action).fetchFiles, true},
	"free":      {(*action).freeFiles, true},
	"only":      {(*action).freeFiles, true},
	"pause":     {run: (*action).setPause},
	"resume":    {run: (*action).setPause},
}

func runAction(con *console.Console, cmd *cobra.Command, name, path string, f syncFlags) error {
	s, err := config.Read(con, cmd)
	if err != nil {
		return err
	}
	ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
	defer cancel()
	need := connect.NeedHome
	if pathActions[name].needsDevices {
		need = connect.NeedServing
		s.SharesNothing = true
		s.OwnFolder = path
	}
	return connect.Run(ctx, con, s, need, func(ctx context.Context, use *connect.Session) error {
		a := &action{f, con, use, path}
		return a.nameFolderInHint(ctx, pathActions[name].run(a, ctx))
	})
}

// nameFolderInHint gives err a remedy that can be typed.
func (a *action) nameFolderInHint(ctx context.Context, err error) error {
	e := fault.Of(err)
	if e == nil || syncfiles.Remedy(e.Key, syncfiles.AnyFolder) == "" {
		return err
	}
	d := a.findFolder(ctx)
	if d == nil {
		return err
	}
	return e.WithHint("%s", syncfiles.Remedy(e.Key, a.con.FolderArgument(d.Dir)))
}

// findFolder returns the synced folder that contains the path, or nil if that is not known.
func (a *action) findFolder(ctx context.Context) *control.SyncedDir {
	for d, err := range a.use.Synced(ctx) {
		if err == nil && share.Contains(d.Dir, a.path) {
			return &d
		}
	}
	return nil
}

// noteIfOutdated follows a list that comes from the index, and not from the disk.
func (a *action) noteIfOutdated(ctx context.Context) {
	a.con.Out.Flush()
	if d := a.findFolder(ctx); d != nil && d.State != share.FollowCurrent {
		a.con.PrintNote("the folder is not up to date, so this list may lack its latest changes; p2pshare sync says why")
	}
}

// listAtPath yields the lines that a route has for the path of a.
func listAtPath[T any](ctx context.Context, a *action, route string) iter.Seq2[T, error] {
	return api.List[T](ctx, a.use.Client.Client, route+"?path="+url.QueryEscape(a.path))
}

// sendRequest sends a request, and shows its progress.
func (a *action) sendRequest(ctx context.Context, route string, req any) (*syncfiles.SyncOutcome, error) {
	progress := a.con.NewProgress()
	defer progress.EraseBar()
	o, err := api.Run[*syncfiles.SyncOutcome](ctx, a.use.Client.Client, "POST", route, req, progress.PrintEvent, nil)
	if connect.IsDaemonStopped(err) { // a second attempt would not know what the first one has done
		return nil, fault.Errorf(fault.Failed, "the running p2pshare stopped").WithHint("p2pshare daemon completes what was begun; p2pshare sync --history DIR and --list show the result")
	}
	return o, console.WithHint(err, "what was begun continues while p2pshare daemon runs, except that no further file is freed", fault.Interrupted, fault.Timeout)
}

// printOutcome prints the given lines, and what a request has left undone. That makes the exit code Partial.
func (a *action) printOutcome(ctx context.Context, o *syncfiles.SyncOutcome, lines ...string) {
	con := a.con
	if o.Step != 0 && (len(o.First) > 0 || o.Waiting > 0) {
		lines = append(lines, fmt.Sprintf("undo      p2pshare sync --undo %d %s reverses this", o.Step, con.FolderArgument(o.Dir)))
	}
	if len(lines) > 0 || con.JSON {
		con.PrintResult(o, "%s", con.OutStyle().Rows(strings.Join(lines, "\n")))
	}
	con.Out.Flush()
	a.printLeftOut(o)
	a.printNearest(o)
	if o.Waiting > 0 {
		con.PrintOnStderr("waits     %s can't be updated yet; p2pshare sync says why, and p2pshare daemon continues automatically", human.Plural(int(o.Waiting), "file"))
	}
	if o.ProblemCount+o.Waiting > 0 && !o.Planned {
		con.ExitCode = fault.Partial
	}
	if o.Step != 0 && a.use.Own != nil {
		a.awaitDevices(ctx, o.Dir)
	}
}

// problemsShown is the number of files that printLeftOut names.
const problemsShown = 20

func (a *action) printLeftOut(o *syncfiles.SyncOutcome) {
	shown := o.Problems[:min(len(o.Problems), problemsShown)]
	for _, p := range shown {
		a.con.PrintOnStderr("skipped   %s: %s", p.Path, p.Why)
	}
	if more := o.ProblemCount - int64(len(shown)); more > 0 {
		a.con.PrintOnStderr("skipped   %d more", more)
	}
}

// handOverMax is how long a peer that runs for one command waits for the devices that are online.
const handOverMax = 10 * time.Second

// awaitDevices lets the other devices take a change before this peer ends.
func (a *action) awaitDevices(ctx context.Context, dir string) {
	limit := time.After(handOverMax)
	library := a.use.Own.Library
	for late := false; ; {
		changed := library.SyncingChanged()
		folder, _ := library.DescribeSync(dir) // after an error, it has no devices
		behind := slices.DeleteFunc(folder.Devices, func(d share.SyncedDevice) bool { return d.Current })
		if late || !slices.ContainsFunc(behind, func(d share.SyncedDevice) bool { return d.Online }) {
			for _, d := range behind {
				a.con.PrintNote("%s may not have this change yet; p2pshare daemon passes it on", d.Name)
			}
			return
		}
		select {
		case <-changed:
		case <-limit:
			late = true
		case <-ctx.Done():
			late = true
		}
	}
}

// askToContinue returns an error unless the user agrees.
func askToContinue(ctx context.Context, con *console.Console, question string) error {
	answer, err := con.Ask(ctx, bufio.NewReaderSize(con.IO.In, console.TypedMax), question+" [y/N] ")
	if ctx.Err() != nil {
		return err
	}
	if !console.IsYes(answer) {
		return fault.Errorf(fault.Refused, "nothing was changed")
	}
	return nil
}

func (a *action) setPause(ctx context.Context) error {
	d, err := a.use.Sync(ctx, control.SyncRequest{Dir: a.path, Pause: a.pause, PauseFor: a.pauseFor.Seconds(), Resume: a.resume}, func(api.Event) {})
	switch con := a.con; {
	case err != nil:
	case a.pause:
		con.PrintResult(d, "paused    %s%s; p2pshare sync --resume %s continues", con.TildePath(d.Dir), pauseEndText(d), con.FolderArgument(d.Dir))
	case d.IsIdle():
		con.PrintResult(d, "resumed   %s; it is synced when p2pshare daemon runs", con.TildePath(d.Dir))
	default:
		con.PrintResult(d, "resumed   %s", con.TildePath(d.Dir))
	}
	return err
}

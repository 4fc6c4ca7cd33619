package sharing

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/share"
)

// RmCommand returns the command p2pshare rm.
func RmCommand(con *console.Console) *cobra.Command {
	var all bool
	cmd := &cobra.Command{
		Use:   "rm WHAT…",
		Short: "Stop sharing; the files stay where they are",
		Long: `WHAT is a path or, if there is no such file, a name, a content ID or a link.
People who have downloaded the files keep their copies.

The links for browsers and the unfinished pins of that path also end. Its open
offers stay, and are named. If you have only sent the path, rm takes it out of
its offers. A shared folder around the path keeps it, and is named.

Devices that only seed their download stop passing it on, in any version: within
seconds if they are connected to this device, and otherwise when they next meet it.
Pins stay. If another person has added their own copy, that share also stays.`,
		Example: `  p2pshare rm talk.mp4  # by its name
  p2pshare rm ~/papers  # by its path
  p2pshare rm --all     # all shares`,
		Args: func(cmd *cobra.Command, args []string) error {
			if !all {
				return console.ExpectArgs("at least one WHAT", 1, -1)(cmd, args)
			}
			if len(args) > 0 {
				return console.UsageError(cmd, "--all and %q exclude each other", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if all {
				return connect.RunCommand(con, cmd, connect.NeedHome, newRemoveAllAttempt(con))
			}
			return connect.RunCommand(con, cmd, connect.NeedHome, newRemoveAttempt(con, args, false))
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "stop sharing all that p2pshare ls lists")
	return cmd
}

func newRemoveAllAttempt(con *console.Console) func(context.Context, *connect.Session) error {
	return func(ctx context.Context, use *connect.Session) error {
		var paths []string
		for l, err := range use.Shares(ctx) {
			if err != nil {
				return err
			}
			paths = append(paths, l.Path)
		}
		if len(paths) == 0 {
			con.PrintNote("nothing is shared")
		}
		return newRemoveAttempt(con, paths, true)(ctx, use)
	}
}

// rmHints is the maximum number of arguments for which rm suggests similar names, because each suggestion
// needs a list of all shares.
const rmHints = 10

// newRemoveAttempt returns a function that stops sharing the arguments of rm. It reports errors and continues. If
// the daemon stops, a second call continues with the unanswered arguments. With mayBeGone, an argument that is not shared is no
// error, because it may have ended together with another spelling.
func newRemoveAttempt(con *console.Console, whats []string, mayBeGone bool) func(context.Context, *connect.Session) error {
	few := len(whats) <= rmHints
	dirs := map[string]bool{}  // paths of the removed directories
	paths := map[string]bool{} // of all removed shares
	var inFolders []*control.Removed
	return func(ctx context.Context, use *connect.Session) error {
		remove := func(ctx context.Context, arg string) (removed []api.Event, _ error) {
			what, err := console.AbsoluteIfPath(arg)
			if err != nil {
				return nil, err
			}
			path, _ := console.AbsolutePath(arg) // empty if no share can have this path
			err = use.Remove(ctx, control.RemoveRequest{What: what, Path: path}, func(e api.Event) { removed = append(removed, e) })
			if err != nil && mayBeGone && fault.Of(err).Kind == fault.KindNotShared {
				return removed, nil
			}
			if err != nil && few {
				err = addNotSharedHint(ctx, use, arg, err)
			}
			return removed, err
		}
		var unanswered []string
		var stopped error
		printResult := func(arg string, removed []api.Event, err error) error {
			if err != nil && ctx.Err() != nil {
				return ctx.Err()
			}
			for _, e := range removed {
				printRemoved(con, e)
				r, ok := e.(*control.Removed)
				if ok {
					paths[r.Path] = true
				}
				if ok && console.IsDir(r.Path) {
					dirs[r.Path] = true
				}
				if ok && r.StillIn != nil {
					inFolders = append(inFolders, r)
				}
			}
			switch {
			case connect.IsDaemonStopped(err): // the other requests may still get their answers
				unanswered = append(unanswered, arg)
				stopped = err
			case err != nil:
				con.ReportError(err)
			}
			return nil
		}
		for len(whats) > 0 {
			n, err := connect.RunConcurrently(ctx, whats[:min(len(whats), connect.BatchMax)], remove, printResult)
			whats = append(unanswered, whats[n:]...)
			if err := cmp.Or(err, stopped); err != nil {
				return err
			}
		}
		noteSharesInside(ctx, con, use, dirs)
		noteSharesAround(con, inFolders, paths)
		return nil
	}
}

// noteSharesInside names the user's shares that are left in directories which are no longer shared.
func noteSharesInside(ctx context.Context, con *console.Console, use *connect.Session, dirs map[string]bool) {
	if len(dirs) == 0 || con.Quiet || con.JSON {
		return
	}
	isBelow := share.NewBelowCheck(slices.Collect(maps.Keys(dirs)))
	isInside := func(l control.Listed) bool { return l.State != string(share.StateMissing) && isBelow(l.Path) }

	for l, err := range use.Shares(ctx) {
		if err != nil { // the removal has succeeded all the same
			return
		}
		canBeFound := l.Owner == "" && !l.Kept && !l.Download && !l.Scope.ByID
		if canBeFound && isInside(l) {
			con.PrintNote("%s was added separately, and is still shared; to end that: p2pshare rm %s", share.Escape(l.Name), fault.QuoteForShell(l.Path))
		}
	}
}

// noteSharesAround names the shared directories that still serve a removed share, except those that were removed too.
func noteSharesAround(con *console.Console, removed []*control.Removed, removedPaths map[string]bool) {
	if con.JSON {
		return
	}
	for _, r := range removed {
		for _, dir := range *r.StillIn {
			switch {
			case removedPaths[dir]:
			case share.IsSamePlace(dir, r.Path):
				con.PrintNote("%s is still shared as %s; to end that: p2pshare rm %s", share.Escape(string(r.Name)), con.TildePath(dir), fault.QuoteForShell(dir))
			default:
				con.PrintNote("%s is still shared as a part of %s; add that folder again with --exclude, or end its share: p2pshare rm %s",
					share.Escape(string(r.Name)), con.TildePath(dir), fault.QuoteForShell(dir))
			}
		}
	}
}

func printRemoved(con *console.Console, e api.Event) {
	removed, ok := e.(*control.Removed)
	if !ok {
		return
	}
	con.PrintResult(removed, "removed  %s  %s  (the file stays at %s)", share.Escape(string(removed.Name)), con.FormatID(removed.ID), share.Escape(removed.Path))
	if con.JSON || removed.Offers == nil {
		return
	}
	for _, id := range removed.Offers.Ended {
		con.PrintNote("the offer %s has ended, because it has no other file", share.Escape(id))
	}
	for _, id := range removed.Offers.Open {
		con.PrintNote("the receiver of an offer can still get it; to end that: p2pshare inbox end %s", share.Escape(id))
	}
}

package cli

import (
	"context"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

func (a *app) rmCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "rm WHAT…",
		Short: "Stop sharing; the files stay where they are",
		Long: `WHAT is a name, a content ID, a link, or a path with a slash in it.

The name is also withdrawn: peers that ask for it as published by this peer learn
that it is no longer shared. This takes effect the next time that a peer with this
data directory is connected to the DHT.`,
		Example: "  p2pshare rm talk.mp4\n  p2pshare rm ./talk.mp4",
		Args:    expectArgs("at least one WHAT", 1, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.runWithPeer(cmd, needHome, a.newRemoveAttempt(args))
		},
	}
}

// rmHints is the maximum number of arguments for which rm suggests similar names, because each suggestion
// needs a list of all shares.
const rmHints = 10

// newRemoveAttempt returns a function that stops sharing the arguments of rm. It reports errors and continues. If
// the daemon stops, a second call continues with the remaining arguments.
func (a *app) newRemoveAttempt(whats []string) func(context.Context, *session) error {
	few := len(whats) <= rmHints
	return func(ctx context.Context, use *session) error {
		remove := func(ctx context.Context, arg string) (removed []api.Event, _ error) {
			what, err := absoluteIfPath(arg)
			if err != nil {
				return nil, err
			}
			err = use.Remove(ctx, control.RemoveRequest{What: what}, func(e api.Event) { removed = append(removed, e) })
			if err != nil && few {
				err = addNotSharedHint(ctx, use, arg, err)
			}
			return removed, err
		}
		printResult := func(_ string, removed []api.Event, err error) error {
			if err != nil && ctx.Err() != nil {
				return ctx.Err()
			}
			if isDaemonStopped(err) {
				return err
			}
			for _, e := range removed {
				a.printRemoved(e)
			}
			if err != nil {
				a.reportError(err)
			}
			return nil
		}
		for len(whats) > 0 {
			n, err := runRequestsConcurrently(ctx, whats[:min(len(whats), batchMax)], remove, printResult)
			whats = whats[n:]
			if err != nil {
				return err
			}
		}
		return nil
	}
}

func (a *app) printRemoved(e api.Event) {
	if removed, ok := e.(*control.Removed); ok {
		a.printResult(removed, "removed  %s  %s  (the file stays at %s)", share.Escape(string(removed.Name)), removed.ID, share.Escape(removed.Path))
	}
}

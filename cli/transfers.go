package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

func (a *app) transfersCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "transfers",
		Short: "List, pause, resume and cancel transfers",
		Long: `It lists the downloads of the running peer, and what others download from it. A
download is paused and resumed by its ID, and its partial file is kept. Background
downloads (get --background) resume when the daemon restarts; paused ones stay
paused.`,
		Example: "  p2pshare get --background talk.mp4\n  p2pshare transfers\n  p2pshare transfers pause 1",
		Args:    rejectUnknownSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.withRunningDaemon(cmd, func(ctx context.Context, c *control.Client) error {
				return printLines(a, c.Transfers(ctx), "there are no transfers", transferLine)
			})
		},
	}
	cmd.AddCommand(
		a.transferOpCommand("pause", "Pause a download"),
		a.transferOpCommand("resume", "Continue a download that is paused or has failed"),
		a.transferOpCommand("cancel", "Stop a download; the partial file is kept"),
	)
	return cmd
}

func (a *app) transferOpCommand(op, short string) *cobra.Command {
	return &cobra.Command{
		Use:   op + " ID…",
		Short: short,
		Args:  expectArgs("at least one ID", 1, -1),
		RunE: func(cmd *cobra.Command, ids []string) error {
			return a.withRunningDaemon(cmd, func(ctx context.Context, c *control.Client) error {
				for _, id := range ids {
					changed, err := c.ChangeTransfer(ctx, op, jobs.TransferRequest{ID: id})
					if err != nil && (ctx.Err() != nil || isDaemonStopped(err)) {
						return err
					}
					if err != nil {
						a.reportError(err)
						continue
					}
					a.printResult(changed, "%s  transfer %s", changed.State, changed.ID)
				}
				return nil
			})
		},
	}
}

// withRunningDaemon calls fn with the running daemon. If there is none, it returns an error. It does not start a
// temporary peer as connectAndRun does, because that peer would have no transfers.
func (a *app) withRunningDaemon(cmd *cobra.Command, fn func(context.Context, *control.Client) error) error {
	s, err := a.readSettings(cmd)
	if err != nil {
		return err
	}
	ctx, cancel := withOptionalTimeout(cmd.Context(), s.timeout)
	defer cancel()
	client, err := control.Connect(ctx, s.home)
	if errors.Is(err, api.ErrNoPeer) {
		return fault.Errorf(fault.Failed, "no daemon is running").
			WithHint("start one with p2pshare daemon")
	}
	if err != nil {
		return err
	}
	defer client.Close()
	return fn(ctx, client)
}

func transferLine(t jobs.Transfer) string {
	name := cmp.Or(t.Name, t.Content.Short())
	if t.Direction == jobs.DirectionUp {
		to := t.Peer.String()
		if t.Via == node.ViaRelay {
			to += " via relay"
		}
		return fmt.Sprintf("%4s  up    %-7s  %9s  %11s  %s  to %s", "-", t.State, sizeText(t.Done), rateText(t.Rate), share.Escape(name), to)
	}
	parts := []string{fmt.Sprintf("%4s  down  %-7s  %9s  %11s  %s", t.ID, t.State, transferDoneText(t), rateText(t.Rate), share.Escape(name))}
	if t.ETA > 0 {
		parts = append(parts, spanText(math.Ceil(t.ETA))+" left")
	}
	if t.Rate > 0 {
		parts = append(parts, "from "+sourcesText(t.Sources))
	}
	switch t.Phase {
	case share.PhaseQueued:
		parts = append(parts, queuedText(t.Waits))
	case share.PhasePreparing:
		parts = append(parts, t.Waits)
	}
	if t.Problem != "" {
		parts = append(parts, t.Problem)
	}
	return strings.Join(parts, "  ")
}

func sourcesText(sources []share.SourceProgress) string {
	var mirrors []string
	for _, s := range sources {
		if s.Mirror != "" {
			mirrors = append(mirrors, share.Escape(s.Mirror))
		}
	}
	if peers := len(sources) - len(mirrors); peers > 0 || len(mirrors) == 0 {
		return strings.Join(append([]string{peersViaText(peers, countRelayed(sources))}, mirrors...), ", ")
	}
	return strings.Join(mirrors, ", ")
}

func rateText(rate int64) string {
	if rate == 0 {
		return "-"
	}
	return sizeText(rate) + "/s"
}

func transferDoneText(t jobs.Transfer) string {
	if t.Total == 0 {
		return sizeText(t.Done)
	}
	return fmt.Sprintf("%d %%", percentDone(t.Done, t.Total))
}

package sharing

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/human"
)

// TransfersCommand returns the command p2pshare transfers.
func TransfersCommand(con *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "transfers",
		Short: "List, pause, resume and cancel transfers",
		Long: `It lists the downloads of the running peer, and what others download from it. A
download is paused and resumed by its ID, and its partial file is kept. Background
downloads (get --background) resume when the daemon restarts; paused ones stay
paused.`,
		Example: "  p2pshare get --background talk.mp4\n  p2pshare transfers\n  p2pshare transfers pause 1",
		Args:    console.RejectUnknownSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return connect.RunWithDaemon(con, cmd, func(ctx context.Context, c *control.Client) error {
				return console.PrintLines(con, c.Transfers(ctx), "there are no transfers", human.Transfer)
			})
		},
	}
	cmd.AddCommand(
		transferOpCommand(con, "pause", "Pause a download"),
		transferOpCommand(con, "resume", "Continue a download that is paused or has failed"),
		transferOpCommand(con, "cancel", "Stop a download; the partial file is kept"),
	)
	return cmd
}

func transferOpCommand(con *console.Console, op, short string) *cobra.Command {
	return &cobra.Command{
		Use:   op + " ID…",
		Short: short,
		Args:  console.ExpectArgs("at least one ID", 1, -1),
		RunE: func(cmd *cobra.Command, ids []string) error {
			return connect.RunWithDaemon(con, cmd, func(ctx context.Context, c *control.Client) error {
				for _, id := range ids {
					changed, err := c.ChangeTransfer(ctx, op, jobs.TransferRequest{ID: id})
					if err != nil && (ctx.Err() != nil || connect.IsDaemonStopped(err)) {
						return err
					}
					if err != nil {
						con.ReportError(err)
						continue
					}
					con.PrintResult(changed, "%s  transfer %s", changed.State, changed.ID)
				}
				return nil
			})
		},
	}
}

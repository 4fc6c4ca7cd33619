package sharing

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/jobs"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// TransfersCommand returns the command p2pshare transfers.
func TransfersCommand(con *console.Console) *cobra.Command {
	var history, clearHistory bool
	cmd := &cobra.Command{
		Use:   "transfers",
		Short: "List current and past transfers; pause, resume and cancel",
		Long: `It lists what was last sent, received, uploaded and synced, also without a
daemon, then the running transfers, and who has each share.

With --json it lists only the running ones, unless you add --history. A download
is paused and resumed by its ID, and its partial file is kept. Background
downloads (get --background) resume when the daemon restarts; paused ones stay
paused.`,
		Example: `  p2pshare transfers            # recent and running transfers
  p2pshare transfers pause 1    # pause the download with this ID
  p2pshare transfers --history  # all past transfers`,
		Args: console.RejectUnknownSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if history && clearHistory {
				return console.UsageError(cmd, "--history can't be combined with --clear-history")
			}
			if con.JSON && !history && !clearHistory { // scripts take each line for a transfer of the daemon
				return connect.RunWithDaemon(con, cmd, func(ctx context.Context, c *control.Client) error {
					return console.PrintLines(con, c.Transfers(ctx), "", con.Devices().Transfer)
				})
			}
			return connect.RunCommand(con, cmd, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
				switch {
				case clearHistory:
					return clearActivity(ctx, con, use)
				case history:
					return printAllActivity(ctx, con, use)
				}
				return printRecentAndRunning(ctx, con, use)
			})
		},
	}
	cmd.Flags().BoolVar(&history, "history", false, "list all past transfers, with their files and messages")
	cmd.Flags().BoolVar(&clearHistory, "clear-history", false, "delete the list of past transfers and messages")
	cmd.AddCommand(
		transferOpCommand(con, "pause", "Pause a download"),
		transferOpCommand(con, "resume", "Continue a download that is paused or has failed"),
		transferOpCommand(con, "cancel", "Stop a download; the partial file is kept"),
	)
	return cmd
}

// recentMax is how many past transfers are listed without --history.
const recentMax = 20

func printRecentAndRunning(ctx context.Context, con *console.Console, use *connect.Session) error {
	rows, err := fetchActivity(ctx, con, use, recentMax+1)
	switch {
	case connect.IsDaemonStopped(err):
		return err
	case err != nil: // the running transfers can still be listed
		con.ReportError(err)
	case len(rows) > recentMax:
		rows = rows[:recentMax]
		con.PrintNote("p2pshare transfers --history also lists older transfers")
	}
	printActivity(con, rows, false)
	devices := con.Devices()
	noteIfEmpty := "there are no transfers"
	gap := ""
	if len(rows) > 0 {
		noteIfEmpty = ""
		gap = "\n"
	}
	err = console.PrintListing(con, use.Transfers(ctx), noteIfEmpty, human.TransferColumns(), func(t jobs.Transfer) (string, []string) {
		con.Out.WriteString(gap)
		gap = ""
		return devices.Transfer(t), devices.TransferRow(t)
	})
	if err != nil {
		return err
	}
	return printCrowds(ctx, con, use)
}

func printCrowds(ctx context.Context, con *console.Console, use *connect.Session) error {
	gap := "\n"
	for c, err := range use.Crowds(ctx) {
		if err != nil {
			return err
		}
		fmt.Fprintln(con.Out, gap+human.Crowd(c))
		gap = ""
	}
	return nil
}

func printAllActivity(ctx context.Context, con *console.Console, use *connect.Session) error {
	rows, err := fetchActivity(ctx, con, use, 0)
	if err == nil && len(rows) == 0 && !con.JSON {
		con.PrintNote("the list of past transfers is empty")
	}
	printActivity(con, rows, true)
	return err
}

// fetchActivity returns the newest rows of the activity list. It prints a note if the list is off.
func fetchActivity(ctx context.Context, con *console.Console, use *connect.Session, limit int) (rows []share.Activity, err error) {
	devices := con.Devices()
	for a, err := range use.Activity(ctx, limit) {
		if err != nil {
			return nil, err
		}
		if devices.Brief {
			a.Alias = cmp.Or(a.Alias, devices.Aliases[a.Peer])
		}
		rows = append(rows, a)
	}
	if settings, err := use.ReadSettings(ctx); err == nil && !settings.Activity && !con.JSON { // the rows are right without the note
		con.PrintNote("new transfers are not recorded, because of the setting no_activity")
	}
	return rows, nil
}

// printActivity prints the newest row last, where a terminal shows it.
func printActivity(con *console.Console, rows []share.Activity, whole bool) {
	var table [][]string
	for _, a := range slices.Backward(rows) {
		switch {
		case con.JSON:
			con.BufferJSON(a)
		case con.IsBrief():
			table = append(table, human.ActivityRows(a, whole, con.TildePath, time.Now())...)
		default:
			fmt.Fprintln(con.Out, human.Activity(a, whole, con.TildePath))
		}
	}
	con.PrintTable(human.ActivityColumns(), table)
}

func clearActivity(ctx context.Context, con *console.Console, use *connect.Session) error {
	cleared, err := use.ClearActivity(ctx)
	if err == nil {
		con.PrintResult(cleared, "cleared  the list of past transfers; your files are unchanged")
	}
	return err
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

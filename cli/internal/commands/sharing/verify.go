package sharing

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
)

// VerifyCommand returns the command p2pshare verify.
func VerifyCommand(con *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "verify [WHAT]",
		Short: "Verify shared and synced files and copies for groups",
		Long: `It reads all shared files again, all synced folders, and all copies that this
device keeps for groups, or only WHAT: a name, a content ID, a link, or a path with
a slash in it.

The damaged parts of a copy are downloaded again from other members. A daemon also
gets a damaged synced or followed file again, and keeps the damaged one. Shared
files are never changed: if one no longer matches, this device stops serving it.

To check a download, run the same get again with --force.`,
		Example: "  p2pshare verify\n  p2pshare verify talk.mp4",
		Args:    console.ExpectArgs("at most one WHAT", 0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := config.Read(con, cmd)
			if err != nil {
				return err
			}
			ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
			defer cancel()
			req := control.VerifyRequest{Peers: s.TakePeersForRequest()}
			if len(args) == 1 {
				req.What, err = console.AbsoluteIfPath(args[0])
				if err != nil {
					return err
				}
				if req.What == "" {
					return console.UsageError(cmd, "an empty WHAT")
				}
			}
			return connect.Run(ctx, con, s, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
				return runVerify(ctx, con, use, req)
			})
		},
	}
	config.AddNetworkFlags(cmd)
	return cmd
}

// checkDownloadAdvice is needed because verify reads only those downloads that this peer passes on.
const checkDownloadAdvice = "to check a download, run the same get again with --force"

func runVerify(ctx context.Context, con *console.Console, use *connect.Session, req control.VerifyRequest) error {
	show := con.NewProgress()
	done, err := use.Verify(ctx, req, func(e api.Event) {
		if v, ok := e.(*control.Verified); ok {
			show.EraseBar()
			printVerified(con, v)
			return
		}
		show.PrintEvent(e)
	})
	show.EraseBar()
	if err != nil {
		err = console.WithHint(err, "p2pshare ls shows what you share; "+checkDownloadAdvice, fault.NotFound)
		return addNotSharedHint(ctx, use, req.What, err)
	}

	if done.Read == 0 && done.Damaged == 0 {
		con.PrintResult(done, "nothing was read, because there is no shared or synced data to check; %s", checkDownloadAdvice)
		return nil
	}
	con.PrintResult(done, "%s read, in %s: %s", human.Size(done.Read), human.Plural(int(done.Contents), "content"),
		damageText(done.Damaged, done.Repaired))
	return nil
}

func printVerified(con *console.Console, v *control.Verified) {
	if con.JSON {
		if !con.Quiet {
			con.EmitJSON(v)
		}
		return
	}
	name := share.Escape(string(v.Name))
	where := share.Escape(v.Path)
	if v.Held {
		name = "held for a group"
		where = ""
	}
	if con.IsBrief() && v.Held {
		where = con.FormatID(v.ID) // it has no name
	}
	line := fmt.Sprintf("%-9s %s%s  %s", v.State, name, con.Detail("  %s", v.ID), where)
	if v.Synced {
		line = fmt.Sprintf("%-9s %s  synced  %s", v.State, name, where)
	} else if v.Followed {
		line = fmt.Sprintf("%-9s %s  followed  %s", v.State, name, where)
	}
	if (v.Synced || v.Followed) && v.Repaired > 0 {
		line += "  " + human.Plural(int(v.Repaired), "file") + " fetched again; the damaged copies are in .p2pshare-old/yours"
	} else if v.State == control.VerifyRepaired {
		line += fmt.Sprintf("  %s, %s fetched", human.Plural(int(v.Repaired), "chunk group"), human.Size(v.BytesFetched))
	}
	if v.Message != "" {
		line += "  " + v.Message
	}
	con.PrintInfo("%s", line)
}

func damageText(damaged, repaired int64) string {
	switch damaged {
	case 0:
		return "nothing is damaged"
	case repaired:
		return "everything that was damaged is repaired"
	}
	return fmt.Sprintf("%d damaged, %d repaired", damaged, repaired)
}

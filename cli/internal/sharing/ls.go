package sharing

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/config"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// LsCommand returns the command p2pshare ls.
func LsCommand(con *console.Console) *cobra.Command {
	var literal bool
	cmd := &cobra.Command{
		Use:   "ls [WHAT]",
		Short: "List what you share, or the files in a shared folder",
		Long: `Without WHAT it lists what this device shares, and whether the files have changed on
the disk. With WHAT it lists the files in that folder, which this device or
another one shares.`,
		Args: console.ExpectArgs("at most one WHAT", 0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := config.Read(con, cmd)
			if err != nil {
				return err
			}
			ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
			defer cancel()
			if len(args) == 0 {
				connect.NoteBrokenTrustBook(con, s.Home)
				return connect.Run(ctx, con, s, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
					return listShares(ctx, con, use, con.Devices())
				})
			}
			isName := literal || share.LooksLikeCode(args[0]) // the peer refuses a code if it shares nothing of this name
			if err := checkNameLinkOrID(cmd, args[0], isName); err != nil {
				return err
			}
			req := control.EntriesRequest{What: args[0], Literal: literal, Peers: s.TakePeersForRequest()}
			return connect.Run(ctx, con, s, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
				return console.PrintLines(con, use.Entries(ctx, req), "the folder is empty", func(l control.Listed) string {
					return entryLine(l, con.OutStyle())
				})
			})
		},
	}
	cmd.Flags().BoolVar(&literal, "literal", false, "WHAT is a name, even if it looks like a link, ID or code")
	config.AddNetworkFlags(cmd)
	return cmd
}

func listShares(ctx context.Context, con *console.Console, use *connect.Session, devices human.Devices) error {
	var marks human.NameWarnings
	forOthers := false
	defer func() {
		con.Out.Flush() // the note belongs below the list
		if forOthers && use.Own != nil {
			con.PrintNote("no daemon is running, so nobody can download this now; p2pshare daemon shares it")
		} else if hello := use.Hello(); forOthers && hello.PassesOn && !hello.ServesShares() {
			con.PrintNote("the running p2pshare serves only the download of get --serve; p2pshare daemon shares everything")
		} else if forOthers && !use.Hello().ServesShares() {
			con.PrintNote("the running p2pshare serves no shares, so nobody can download this now; p2pshare daemon shares it")
		}
	}()
	return console.PrintLines(con, use.Shares(ctx), "nothing is shared; p2pshare add PATH shares a file", func(l control.Listed) string {
		forOthers = forOthers || !l.Kept
		return shareLine(l, devices, con.OutStyle()) + marks.Add(l.Name) + human.NoteSuffix(l.Note)
	})
}

func shareLine(l control.Listed, devices human.Devices, style console.Style) string {
	state := fmt.Sprintf("%-8s", l.State)
	if l.State != string(share.StateShared) {
		state = style.Red(state)
	} else if l.Kept {
		state = "private "
	} else if l.Standing == share.StandingStopped || l.Standing == share.StandingExpired {
		state = fmt.Sprintf("%-8s", l.Standing)
	}
	line := fmt.Sprintf("%9s  %s  %s  %s  %s", human.Size(l.Size), state, style.Dim(l.ID.Short()), human.Name(l.Name, l.Kind), share.Escape(l.Path))
	line += scopeText(l, devices)
	switch w := l.Watch; {
	case w == nil:
	case w.Problem != "":
		line += "  (watched; " + w.Problem + ")"
	case w.Running && !w.Events && !w.Scanned.IsZero():
		line += fmt.Sprintf("  (watched; scanned every %s)", human.Span(w.Every))
	default:
		line += "  (watched)"
	}
	if l.Count > 0 {
		line += "  (" + human.Problems(l.Problems, 1) + ")"
	}
	return line
}

func scopeText(l control.Listed, devices human.Devices) string {
	var limits []string
	switch {
	case l.HeldBack:
		return "  (held back: from another closed network)"
	case l.Kept:
		return "  (for you only)"
	case l.Scope.To != "":
		limits = append(limits, "to "+share.Scope{To: l.Scope.To, Also: l.Scope.Also}.WhoNamed(devices.PetnameOrName))
	}
	if l.Scope.LANOnly {
		limits = append(limits, "lan only")
	} else if l.Standing == share.StandingNearby {
		limits = append(limits, "lan only until you add it again")
	}
	if !l.Until.IsZero() {
		limits = append(limits, "until "+offers.Clock(l.Until, time.Now()))
	}
	if l.Scope.ByID {
		limits = append(limits, "only by ID")
	} else if l.Scope.Unlisted {
		limits = append(limits, "unlisted")
	}
	if limits == nil {
		return ""
	}
	return "  (" + strings.Join(limits, ", ") + ")"
}

func entryLine(l control.Listed, style console.Style) string {
	if l.Kind == share.KindDir {
		return fmt.Sprintf("%9s  %8s  %s/%s", "-", "", share.Escape(l.Path), human.MixedScriptsWarning(l.Path))
	}
	return fmt.Sprintf("%9s  %s  %s%s", human.Size(l.Size), style.Dim(l.ID.Short()), share.Escape(l.Path), human.MixedScriptsWarning(l.Path))
}

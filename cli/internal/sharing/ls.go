package sharing

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/control"
	"github.com/p2pshare/p2pshare/cli/internal/config"
	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/console"
	"github.com/p2pshare/p2pshare/cli/internal/human"
	"github.com/p2pshare/p2pshare/share"
)

// LsCommand returns the command p2pshare ls.
func LsCommand(con *console.Console) *cobra.Command {
	var literal bool
	cmd := &cobra.Command{
		Use:   "ls [WHAT]",
		Short: "List what you share, or the files in a shared directory",
		Long: `Without WHAT it lists what this peer shares, and whether the files have changed on
the disk. With WHAT it lists the files in that directory, which this peer or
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
					return listShares(ctx, con, use, share.ReadTrust(s.Home))
				})
			}
			isName := literal || share.LooksLikeCode(args[0]) // the peer refuses a code if it shares nothing of this name
			if err := checkNameLinkOrID(cmd, s, args[0], isName); err != nil {
				return err
			}
			req := control.EntriesRequest{What: args[0], Literal: literal, Peers: s.TakePeersForRequest()}
			return connect.Run(ctx, con, s, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
				return console.PrintLines(con, use.Entries(ctx, req), "the directory is empty", entryLine)
			})
		},
	}
	cmd.Flags().BoolVar(&literal, "literal", false, "WHAT is a name, even if it looks like a link, ID or code")
	config.AddNetworkFlags(cmd)
	return cmd
}

func listShares(ctx context.Context, con *console.Console, use *connect.Session, trust share.Trust) error {
	var marks human.NameWarnings
	listed, forOthers := false, false
	defer func() {
		if listed && use.Own != nil {
			con.PrintNote("no peer is running, so nobody can download this now; p2pshare daemon shares it")
		} else if hello := use.Hello(); forOthers && hello.PassesOn && !hello.ServesShares() {
			con.PrintNote("the running peer serves only the download of get --serve; p2pshare daemon shares everything")
		} else if forOthers && !use.Hello().ServesShares() {
			con.PrintNote("the running peer serves no shares, so nobody can download this now; p2pshare daemon shares it")
		}
	}()
	return console.PrintLines(con, use.Shares(ctx), "nothing is shared; p2pshare add PATH shares a file", func(l control.Listed) string {
		listed, forOthers = true, forOthers || !l.Kept
		return shareLine(l, trust) + marks.Add(l.Name) + human.NoteSuffix(l.Note)
	})
}

func shareLine(l control.Listed, trust share.Trust) string {
	line := fmt.Sprintf("%9s  %-8s  %s  %s  %s", human.Size(l.Size), l.State, l.ID.Short(), human.Name(l.Name, l.Kind), share.Escape(l.Path))
	line += scopeText(l, trust)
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

func scopeText(l control.Listed, trust share.Trust) string {
	var limits []string
	switch {
	case l.Kept:
		return "  (for you only)"
	case l.Scope.To != "":
		limits = append(limits, "to "+share.Scope{To: l.Scope.To, Also: l.Scope.Also}.WhoNamed(human.PeerNamer(trust)))
	}
	if l.Scope.LANOnly {
		limits = append(limits, "lan only")
	}
	if l.Scope.Unlisted {
		limits = append(limits, "unlisted")
	}
	if limits == nil {
		return ""
	}
	return "  (" + strings.Join(limits, ", ") + ")"
}

func entryLine(l control.Listed) string {
	if l.Kind == share.KindDir {
		return fmt.Sprintf("%9s  %8s  %s/%s", "-", "", share.Escape(l.Path), human.MixedScriptsWarning(l.Path))
	}
	return fmt.Sprintf("%9s  %s  %s%s", human.Size(l.Size), l.ID.Short(), share.Escape(l.Path), human.MixedScriptsWarning(l.Path))
}

package sharing

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control"
	"github.com/p2pshare/p2pshare/cli/internal/control/offers"
	"github.com/p2pshare/p2pshare/cli/internal/user/config"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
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
another one shares. With a device or @GROUP it lists its shares or pins. In a terminal,
downloads are summed up; -v lists each.`,
		Example: `  p2pshare ls             # your shares
  p2pshare ls ann         # the shares of another device
  p2pshare ls ann/photos  # the files in a shared folder`,
		Args: console.ExpectArgs("at most one WHAT", 0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			s, err := config.Read(con, cmd)
			if err != nil {
				return err
			}
			if len(args) == 0 && cmd.Flags().Changed("at") {
				return console.UsageError(cmd, "--at needs the name of a pin, as in @GROUP/NAME")
			}
			if len(args) == 0 {
				ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
				defer cancel()
				connect.NoteBrokenTrustBook(con, s.Home)
				return connect.Run(ctx, con, s, connect.NeedHome, func(ctx context.Context, use *connect.Session) error {
					if err := listShares(ctx, con, use, con.Devices()); err != nil || con.JSON {
						return err
					}
					return connect.AskOpenReachQuestions(ctx, con, use)
				})
			}
			if group, ok := cutWholeGroup(args[0]); ok && !literal {
				return listWholeGroup(con, cmd, group)
			}
			isName := literal || share.LooksLikeCode(args[0]) // the peer refuses a code if it shares nothing of this name
			if err := checkNameLinkOrID(cmd, args[0], isName); err != nil {
				return err
			}
			req := control.EntriesRequest{What: args[0], Literal: literal, Peers: s.TakePeersForRequest()}
			req.At, err = con.ReadAtFlag(cmd)
			if err != nil {
				return err
			}
			return con.RunWithOffers(cmd, "List", args[0], literal, func(what string, literal bool) error {
				req.What = what
				req.Literal = literal
				ctx, cancel := connect.WithTimeout(cmd.Context(), s.Timeout)
				defer cancel()
				return connect.Run(ctx, con, s, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
					return listEntries(ctx, con, use, req)
				})
			})
		},
	}
	cmd.Flags().BoolVar(&literal, "literal", false, "WHAT is a name, even if it looks like a link, ID or code")
	console.AddAtFlag(cmd, "list a pinned folder")
	config.AddNetworkFlags(cmd)
	return cmd
}

func listEntries(ctx context.Context, con *console.Console, use *connect.Session, req control.EntriesRequest) error {
	entries := use.Entries(ctx, req)
	columns := []human.Column{{Header: "SIZE", IsNumber: true}, {Header: "PATH"}, {Header: "NOTE", IsProse: true}}
	return console.PrintListing(con, entries, "the folder is empty", columns, func(l control.Listed) (string, []string) {
		for _, note := range []string{l.Assumed, l.Version} {
			if note != "" {
				con.PrintNote("%s", note)
			}
		}
		return entryLine(l, con.OutStyle()), entryRow(l)
	})
}

func listShares(ctx context.Context, con *console.Console, use *connect.Session, devices human.Devices) error {
	var marks human.NameWarnings
	forOthers := false
	hasMissing := false
	defer func() {
		con.Out.Flush() // the note belongs below the list
		if hasMissing && con.IsBrief() {
			con.PrintNote("a missing share was moved or deleted: add its new path, if it has one, and rm the old path")
		}
		if forOthers && use.Own != nil {
			con.PrintNote("no daemon is running, so nobody can download this now; p2pshare daemon shares it")
		} else if hello := use.Hello(); forOthers && hello.PassesOn && !hello.ServesShares() {
			con.PrintNote("the running p2pshare serves only the download of get --serve; p2pshare daemon shares everything")
		} else if forOthers && !use.Hello().ServesShares() {
			con.PrintNote("the running p2pshare serves no shares, so nobody can download this now; p2pshare daemon shares it")
		}
	}()
	var downloads downloadSum
	shares := use.Shares(ctx)
	if con.IsBrief() {
		shares = downloads.takeFrom(shares)
	}
	columns := []human.Column{{Header: "NAME"}, {Header: "SIZE", IsNumber: true}, {Header: "STATE"}, {Header: "PATH"}, {Header: "NOTE", IsProse: true}}
	err := console.PrintListing(con, shares, "nothing is shared; p2pshare add PATH shares a file", columns, func(l control.Listed) (string, []string) {
		forOthers = forOthers || (!l.Kept && !l.HeldBack && l.Standing != share.StandingSuspended)
		hasMissing = hasMissing || l.State == string(share.StateMissing)
		remarks := listShareRemarks(l, devices)
		warning := marks.Add(l.Name)
		note := human.NoteSuffix(l.Note)
		return shareLine(l, remarks, con.OutStyle()) + warning + note, []string{human.Name(l.Name, l.Kind), human.Size(l.Size),
			briefStateText(l, con.OutStyle()), con.TildePath(l.Path), human.Remarks(append(remarks, warning, note)...)}
	})
	if downloads.count > 0 {
		con.Printf("%s in %s, which others can't list; p2pshare ls -v shows each\n", human.Size(downloads.size), human.Plural(downloads.count, "download"))
	}
	return err
}

// downloadSum adds up the downloads that are still as they were saved.
type downloadSum struct {
	count int
	size  int64
}

// takeFrom yields the shares without the downloads, and adds these to the sum.
func (d *downloadSum) takeFrom(shares iter.Seq2[control.Listed, error]) iter.Seq2[control.Listed, error] {
	return func(yield func(control.Listed, error) bool) {
		for l, err := range shares {
			isSummed := l.Download && l.Lacking == 0
			if isSummed && l.State == string(share.StateShared) {
				d.count++
				d.size += l.Size
			}
			if !isSummed && !yield(l, err) {
				return
			}
		}
	}
}

func shareLine(l control.Listed, remarks []string, style console.Style) string {
	line := fmt.Sprintf("%9s  %s  %s  %s  %s", human.Size(l.Size), shareStateText(l, len("modified"), style), style.Dim(l.ID.Short()),
		human.Name(l.Name, l.Kind), share.Escape(l.Path))
	for _, remark := range remarks {
		line += "  (" + remark + ")"
	}
	return line
}

// briefStateText is the state for people. The lines that scripts read have the values of --json.
func briefStateText(l control.Listed, style console.Style) string {
	if chooseStateWord(l) == string(share.StandingResting) {
		return "suspended"
	}
	return shareStateText(l, 0, style)
}

// shareStateText returns one word, padded to a width.
func shareStateText(l control.Listed, width int, style console.Style) string {
	text := fmt.Sprintf("%-*s", width, chooseStateWord(l))
	if l.State != string(share.StateShared) {
		return style.Red(text)
	}
	return text
}

func chooseStateWord(l control.Listed) string {
	switch {
	case l.State != string(share.StateShared):
		return l.State
	case l.Kept:
		return "private"
	case isHalted(l.Standing):
		return string(l.Standing)
	}
	return l.State
}

// listShareRemarks returns the limits and the problems of a share.
func listShareRemarks(l control.Listed, devices human.Devices) (remarks []string) {
	if scope := scopeText(l, devices); scope != "" {
		remarks = append(remarks, scope)
	}
	switch w := l.Watch; {
	case w == nil:
	case w.Problem != "":
		remarks = append(remarks, "watched; "+w.Problem)
	case w.Running && !w.Events && !w.Scanned.IsZero():
		remarks = append(remarks, "watched; scanned every "+human.Span(w.Every))
	default:
		remarks = append(remarks, "watched")
	}
	if len(l.Unfinished) > 0 {
		remarks = append(remarks, "unfinished: "+share.Escape(strings.Join(l.Unfinished, ", ")))
	}
	if l.Lacking > 0 {
		return append(remarks, "followed; lacks "+human.Plural(int(l.Lacking), "file")+": p2pshare follow")
	}
	if l.Count > 0 {
		return append(remarks, human.Problems(l.Problems, 1))
	}
	return remarks
}

// isHalted reports whether a share is not served for a reason of its own.
func isHalted(s share.Standing) bool {
	return s == share.StandingSuspended || s == share.StandingStopped || s == share.StandingExpired || s == share.StandingResting
}

func scopeText(l control.Listed, devices human.Devices) string {
	var limits []string
	switch {
	case l.HeldBack:
		return "held back: from another closed network"
	case l.Standing == share.StandingSuspended:
		return "restricted under another path: p2pshare status"
	case l.Kept && l.Owner != "":
		return "only through its offers and links"
	case l.Kept:
		return "for you only"
	case l.Scope.To != "":
		limits = append(limits, "to "+share.Scope{To: l.Scope.To, Also: l.Scope.Also}.WhoNamed(devices.PetnameOrName))
	}
	if l.Download {
		limits = append(limits, "a download")
	}
	switch {
	case l.Standing == share.StandingResting:
		limits = append(limits, "not for this network")
	case devices.Brief && (l.Scope.LANOnly || l.Standing == share.StandingNearby):
		limits = append(limits, "local network only")
	case l.Scope.LANOnly, l.Standing == share.StandingNearby && l.Download:
		limits = append(limits, "lan only")
	case l.Standing == share.StandingNearby:
		limits = append(limits, "lan only until you extend it")
	}
	if !l.Until.IsZero() {
		limits = append(limits, "until "+offers.Clock(l.Until, time.Now()))
	}
	if l.Scope.ByID {
		limits = append(limits, "only by ID")
	} else if l.Scope.HidesName() {
		limits = append(limits, "only by link")
	} else if l.Scope.Unlisted {
		limits = append(limits, "unlisted")
	}
	return strings.Join(limits, ", ")
}

func entryLine(l control.Listed, style console.Style) string {
	if l.ID.IsZero() {
		return fmt.Sprintf("%9s  %8s  %s/%s", "-", "", share.Escape(l.Path), human.MixedScriptsWarning(l.Path))
	}
	return fmt.Sprintf("%9s  %s  %s%s", human.Size(l.Size), style.Dim(l.ID.Short()), human.Name(l.Path, l.Kind), human.MixedScriptsWarning(l.Path))
}

func entryRow(l control.Listed) []string {
	warning := human.Remarks(human.MixedScriptsWarning(l.Path))
	if l.ID.IsZero() {
		return []string{"-", share.Escape(l.Path) + "/", warning}
	}
	return []string{human.Size(l.Size), human.Name(l.Path, l.Kind), warning}
}

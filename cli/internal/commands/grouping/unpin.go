package grouping

import (
	"cmp"
	"context"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// UnpinCommand returns the command p2pshare unpin.
func UnpinCommand(con *console.Console) *cobra.Command {
	var req groups.PinRequest
	cmd := &cobra.Command{
		Use:   "unpin WHAT…",
		Short: "Remove a name, or your names for a file, from the group",
		Long: `Members keep their copies for a day, unless another pin needs the space. If the name is
pinned again by then, it keeps its versions. --now deletes the copies at once.

The command takes only what is yours. The first and the last version of each other member
stay under second names, which only that member or an admin can unpin. Only an admin can
unpin another member's name, and an admin's --now deletes all versions of all members.

NAME#ID from p2pshare pins NAME removes only that version. If it is the current one, the
one before becomes current. Only an admin can delete an earlier one.

With several arguments, nothing is removed unless all of them exist.`,
		Args: console.ExpectArgs("a WHAT", 1, -1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runAsMember(con, cmd, func(ctx context.Context, use *connect.Session) error {
				if len(args) > 1 {
					return unpinSeveral(ctx, con, use, req, args)
				}

				req.What = args[0]
				return markUnknownIfDaemonStopped(unpinAndPrint(ctx, con, use, req), "p2pshare pins")
			})
		},
	}
	cmd.Flags().BoolVar(&req.Literal, "literal", false, "WHAT is a name, even if it looks like a link, ID or code")
	cmd.Flags().BoolVar(&req.Now, "now", false, "delete the copies now, instead of after a day")
	addGroupFlag(cmd, &req.Group)
	return cmd
}

func unpinAndPrint(ctx context.Context, con *console.Console, use *connect.Session, req groups.PinRequest) error {
	done, err := use.Unpin(ctx, req)
	if err != nil {
		return err
	}

	if done.IsEarlier && !done.Later {
		con.PrintResult(done, "deleted  %s  in %s", share.Escape(done.What), share.Escape(done.Group))
	} else {
		con.PrintResult(done, "unpinned  %s  in %s%s", share.Escape(done.What), share.Escape(done.Group), con.Detail(" at log index %d", done.Index))
	}

	switch {
	case con.JSON:
	case done.Current != nil:
		noteWayBack(con, done, req.Now)
	default:
		noteUnpinned(con, done, req.Now)
		noteEndedRepeats(con, done.EndedRepeats)
	}
	return nil
}

// noteWayBack says which version is the current one now, and what becomes of the removed one.
func noteWayBack(con *console.Console, d *groups.Unpinned, now bool) {
	con.PrintInfo("current  %s  of %s", share.Escape(cmp.Or(d.Current.What, d.Current.ID.Short())), formatVersionDate(d.Current.Date))
	noteOtherPinners(con, d)
	if d.EndedExpiry {
		con.PrintNote("the name no longer expires")
	}

	what := fault.QuoteForShell(d.What)
	group := fault.QuoteForShell(d.Group)
	switch {
	case d.StaysAsEarlier:
		con.PrintNote("the unpinned version is also an earlier one, and stays as that; an admin can delete it: p2pshare unpin %s --group %s", what, group)
	case d.Later && now:
		con.PrintNote("the unpinned version goes after a day; an admin can delete it at once: p2pshare unpin %s --group %s", what, group)
	case d.Later:
		con.PrintNote("the unpinned version goes after a day; to pin it again: p2pshare pin %s --replace --group %s", what, group)
	}

	if len(d.Silent) > 0 {
		con.PrintNote("%s did not answer, and may still have this version: an admin can repeat the command when they are online", human.Plural(len(d.Silent), "member"))
	}
}

func noteOtherPinners(con *console.Console, d *groups.Unpinned) {
	for _, k := range d.Kept {
		which := "last"
		if k.IsFirst {
			which = "first"
		}
		con.PrintNote("the %s version of %s stays pinned as %s", which, readMemberNames(con).nameMember(k.Device), share.Escape(k.Name))
	}
	if d.Others != "" {
		con.PrintNote("also pinned by %s, who may rely on the copies", readMemberNames(con).wordSentence(d.Sentences.Find(d.Others)))
	}
}

func noteUnpinned(con *console.Console, d *groups.Unpinned, now bool) {
	noteOtherPinners(con, d)
	if d.Later {
		con.PrintNote("it is the only version with copies, so the members delete it when the current one has its own")
	}
	if d.EarlierStay {
		con.PrintNote("its earlier versions go after a day; only an admin can delete them at once")
	}
	switch {
	case d.IsEarlier && len(d.Silent) > 0:
		con.PrintNote("%s did not answer, and may still have this version: repeat the command when they are online", human.Plural(len(d.Silent), "member"))
	case d.ID.IsZero() && len(d.Kept) > 0 && !now:
		con.PrintNote("any other version goes after a day, unless the name is pinned again")
	case d.ID.IsZero(): // still pinned, or unknown
	case !now:
		con.PrintNote("members keep their copies for a day if they have space; to pin it again: p2pshare pin %s", d.ID)
	case len(d.Silent) > 0:
		con.PrintNote("%s did not answer: their copies are deleted when they are online again, after a day at the latest, unless the name is pinned again", human.Plural(len(d.Silent), "member"))
	}
}

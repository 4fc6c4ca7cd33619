package grouping

import (
	"context"
	"fmt"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/spf13/cobra"
)

func planCommand(con *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "plan",
		Short: "Show what a change would do to the group, without making it",
		Long: `It shows how many voters the group would have and how many of them may fail,
whether the leader changes, and how many pins move to other members.`,
		Example: "  p2pshare group plan remove DEVICE\n  p2pshare group plan invite voter",
		Args:    console.RejectUnknownSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		planOpCommand(con, "invite ROLE", "A device joins as voter, storage, writer or reader"),
		planOpCommand(con, "leave", "This device leaves"),
		planOpCommand(con, "remove DEVICE", "A member is removed"),
		planOpCommand(con, "revoke DEVICE ROLE", "A member loses a role"),
	)
	return cmd
}

func planOpCommand(con *console.Console, use, short string) *cobra.Command {
	op, args, _ := strings.Cut(use, " ")
	req := groups.PlanRequest{Op: op}
	form := strings.Fields(args)
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  console.ExpectArgs(strings.Join(form, " and "), len(form), len(form)),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			for i, word := range form {
				if word == "ROLE" {
					req.Role = args[i]
				} else {
					req.Peer, err = findMember(con, cmd, req.Group, args[i])
					if err != nil {
						return err
					}
				}
			}
			return connect.RunCommand(con, cmd, connect.NeedNetwork, func(ctx context.Context, use *connect.Session) error {
				plan, err := use.PlanGroup(ctx, req)
				if err != nil {
					return err
				}
				printPlan(con, plan)
				return nil
			})
		},
	}
	if op == "invite" {
		cmd.Flags().BoolVar(&req.Force, "force", false, "the voter gets its vote even if that makes an even number")
	}
	addGroupFlag(cmd, &req.Group)
	return cmd
}

func printPlan(con *console.Console, p *groups.PlanDone) {
	if con.JSON {
		con.EmitJSON(p)
		return
	}
	con.Printf("now        %s\n", quorumText(p.Before))
	if p.EndsGroup {
		con.Printf("then       the group has ended, and its copies stay on this disk\n")
	} else {
		printEffects(con, p)
	}

	if p.Versions > 0 {
		con.Printf("versions   the member has %s\n", human.Plural(p.Versions, "earlier version"))
	}
	for _, w := range p.Warnings {
		con.Printf("warning    %s\n", readMemberNames(con).wordSentence(p.Sentences.Find(w)))
	}
	if p.Before.VotersUp <= p.Before.Voters/2 {
		con.Printf("warning    the group can't make this change until more than half of its voters are online\n")
	}
	switch {
	case p.LeavesNoAdmin:
		con.Printf("unsafe     %s; first add another admin: p2pshare group grant DEVICE admin\n", fault.OneLine(p.Unsafe))
	case p.Op == "revoke" && p.After.Voters == 0:
		con.Printf("unsafe     %s; first let a member that is online vote: p2pshare group grant DEVICE voter\n", fault.OneLine(p.Unsafe))
	case p.Unsafe != "":
		con.Printf("unsafe     %s; this needs --force\n", fault.OneLine(p.Unsafe))
	}
}

func printEffects(con *console.Console, p *groups.PlanDone) {
	con.Printf("then       %s\n", quorumText(p.After))
	if p.NewLeader {
		con.Printf("leader     another member is elected\n")
	}
	moves := fmt.Sprintf("other holders for %d of %s", p.Moves, human.Plural(p.Pins, "pin"))
	if !p.Counted {
		moves += ", of those that were looked at"
	}
	con.Printf("copies     %s\n", moves)
}

func quorumText(q groups.PlanQuorum) string {
	return fmt.Sprintf("%s, %d up; %d more may fail", human.Plural(q.Voters, "voter"), q.VotersUp, q.CanLose)
}

// Package grouping has the commands for groups: group with its subcommands, pin, unpin and pins.
//
// A command sends a request to package control/groups, and prints the answer. Begin reading at pin.go. The exception is
// group restore --sealed in sealed_restore.go, which runs a peer of its own; see connect.Recovery.
package grouping

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
)

// GroupCommand returns the command p2pshare group.
func GroupCommand(con *console.Console) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "group",
		Short: "Create or join a group of devices that keeps copies of files",
		Long: `The members of a group keep copies of the files that you pin, so that these stay
available while you are offline. Each member runs a daemon; the commands offer to
start it.`,
		Example: `  p2pshare group create office  # on the first device
  p2pshare group invite         # print the line to type on another device
  p2pshare pin report.pdf       # let the members keep copies`,
		Args: console.RejectUnknownSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		createCommand(con), inviteCommand(con), joinCommand(con), statusCommand(con),
		membersCommand(con), logCommand(con), planCommand(con),
		setCommand(con), leaveCommand(con),
		memberOpCommand(con, "remove", "DEVICE", "Remove a member from the group, online or not"),
		memberOpCommand(con, "grant", "DEVICE ROLE", "Give a device a role: admin, writer, reader or storage"),
		memberOpCommand(con, "revoke", "DEVICE ROLE", "Take a role from a device"),
		recoverCommand(con), backupCommand(con), verifyCommand(con), restoreCommand(con),
		linkCommand(con), followCommand(con), unfollowCommand(con),
	)
	return cmd
}

func addGroupFlag(cmd *cobra.Command, group *string) {
	cmd.Flags().StringVar(group, "group", "", "local `NAME` of the group, if this device is in several")
}

func addMemberFlags(cmd *cobra.Command, req *groups.GroupRequest) {
	cmd.Flags().StringVar(&req.Zone, "zone", "", "`ZONE` of this device, for example a building: members of one zone may fail together")
	cmd.Flags().BoolVar(&req.NoStore, "no-store", false, "keep no copies")
	addCapacityFlag(cmd, &req.Capacity, "keep at most `SIZE` of copies, for example 500M or 20G (default: the setting capacity)")
	cmd.Flags().BoolVar(&req.Adopt, "adopt", false, "count the files that this device shares as copies")
}

// addCapacityFlag adds the flag --capacity for the space that a member offers to its group, in bytes.
func addCapacityFlag(cmd *cobra.Command, to *int64, usage string) {
	cmd.Flags().Func("capacity", usage, func(text string) (err error) {
		if n, ok := human.ParseBytes(strings.TrimSpace(text)); ok && n == 0 {
			return errors.New("a capacity must be more than 0; to keep no copies, use --no-store")
		}
		*to, err = human.ParseSize(text)
		return err
	})
}

func addGraceFlag(cmd *cobra.Command, grace *time.Duration) {
	console.AddSpanFlag(cmd, grace, "grace", "replace the copies of a member that was offline for this `SPAN`, for example 15m or 1d (default 15m)")
}

func noteZeroGrace(con *console.Console, cmd *cobra.Command, grace time.Duration) {
	if grace == 0 && cmd.Flags().Changed("grace") {
		con.PrintNote("--grace 0 has no effect; the shortest grace time is %s", coord.GraceMin)
	}
}

func createCommand(con *console.Console) *cobra.Command {
	var req groups.GroupRequest
	var grace time.Duration
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a group with this device as its admin and first voter",
		Long: `It prints a recovery key once, and stores it nowhere: write it down, and keep it
away from the members' disks.`,
		Example: `  p2pshare group create office
  p2pshare group create office --capacity 200G  # limit the copies here
  p2pshare group create office --no-store       # keep no copies here`,
		Args: console.ExpectArgs("a NAME", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			noteZeroGrace(con, cmd, grace)
			req.Group = args[0]
			req.Grace = grace.Seconds()
			return enterGroup(con, cmd, "create", req)
		},
	}
	addMemberFlags(cmd, &req)
	addGraceFlag(cmd, &grace)
	return cmd
}

func joinCommand(con *console.Console) *cobra.Command {
	var req groups.GroupRequest
	cmd := &cobra.Command{
		Use:   "join TOKEN",
		Short: "Join a group with an invitation",
		Long: `TOKEN is the invitation that p2pshare group invite has printed on an admin's
device.

The device joins without a vote. A voter gets its vote when it has caught up and the
number of votes stays odd: 1, 3 or 5. With an invitation made by invite --force it
does not wait for that. If an admin has left the vote to one member, it only succeeds
that one.`,
		Example: `  p2pshare group join TOKEN
  p2pshare group join TOKEN --capacity 200G  # limit the copies here
  p2pshare group join TOKEN --no-store       # keep no copies here`,
		Args: console.ExpectArgs("a TOKEN", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			args[0] = strings.TrimSpace(strings.TrimPrefix(args[0], "\ufeff")) // some editors add a byte order mark
			if _, err := coord.ParseToken(args[0]); err != nil {
				return console.UsageError(cmd, "%s", fault.OneLine(err.Error())).WithHint("p2pshare group invite prints one").OfKind("no_invitation")
			}
			req.Token = args[0]
			return enterGroup(con, cmd, "join", req)
		},
	}
	cmd.Flags().StringVar(&req.Group, "as", "", "local `NAME` of the group, instead of its own")
	addMemberFlags(cmd, &req)
	return cmd
}

func inviteCommand(con *console.Console) *cobra.Command {
	var req groups.GroupRequest
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "invite",
		Short: "Create an invitation that works once",
		Long:  `It prints the line to type on the device that joins.`,
		Example: `  p2pshare group invite
  p2pshare group invite --ttl 3d        # valid for three days
  p2pshare group invite --role storage  # for a device that keeps copies`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if ttl <= 0 {
				return console.UsageError(cmd, "--ttl must be more than 0")
			}
			req.TTL = ttl.Seconds()
			return runGroupOp(con, cmd, "invite", req)
		},
	}
	cmd.Flags().StringVar(&req.Role, "role", "voter", "`ROLE` of the device that joins: voter, storage, writer or reader")
	cmd.Flags().BoolVar(&req.Force, "force", false, "give a voter its vote even if that makes an even number of votes")
	ttl = groups.InvitationLife
	console.AddSpanFlag(cmd, &ttl, "ttl", "the invitation expires after this `SPAN`, for example 12h or 3d (default 24h)")
	addGroupFlag(cmd, &req.Group)
	return cmd
}

// memberOpCommand returns the command remove, grant or revoke. args is "PEER" or "PEER ROLE".
func memberOpCommand(con *console.Console, op, args, short string) *cobra.Command {
	var req groups.GroupRequest
	count := len(strings.Fields(args))
	cmd := &cobra.Command{
		Use:   op + " " + args,
		Short: short,
		Args:  console.ExpectArgs(strings.ReplaceAll(args, " ", " and "), count, count),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if count > 1 {
				req.Everyone, req.Role = args[0] == everyone, args[1]
			}
			if !req.Everyone {
				req.Peer, err = findMember(con, cmd, req.Group, args[0])
				if err != nil {
					return err
				}
			}
			return runGroupOp(con, cmd, op, req)
		},
	}
	if count > 1 {
		cmd.Long = "DEVICE is a device ID, a contact, the name of a member, or everyone for the role reader.\n" +
			"ROLE is admin, voter, writer, reader or storage. Without its vote, a member still pins\nand keeps copies."
	}
	addGroupFlag(cmd, &req.Group)
	if op == "grant" {
		cmd.Flags().BoolVar(&req.Force, "force", false, "let everyone read the group even if a pin has hidden files")
	} else {
		cmd.Flags().BoolVar(&req.Force, "force", false, "do it even if it endangers the group: see p2pshare group plan")
	}
	return cmd
}

// The word everyone means all peers, as the PEER argument of the commands grant and revoke.
const everyone = "everyone"

// runAsMember calls fn with the running peer. If there is none, it first offers to start a daemon.
func runAsMember(con *console.Console, cmd *cobra.Command, fn func(context.Context, *connect.Session) error) error {
	if err := connect.OfferDaemon(con, cmd, "A group needs a running daemon."); err != nil {
		return err
	}
	return connect.RunCommand(con, cmd, connect.NeedNetwork, fn)
}

// enterGroup is runGroupOp for create and join. It tells a person the next steps.
func enterGroup(con *console.Console, cmd *cobra.Command, op string, req groups.GroupRequest) error {
	err := runGroupOp(con, cmd, op, req)
	if err == nil && con.IsBrief() {
		if op == "create" {
			con.PrintInfo("next       p2pshare group invite, once for each other device")
		}
		con.PrintInfo("next       p2pshare pin FILE lets the group keep copies of a file")
	}
	return err
}

// runGroupOp sends a request about a group to the peer, and prints the result. op is the name of the subcommand, such as
// "join".
func runGroupOp(con *console.Console, cmd *cobra.Command, op string, req groups.GroupRequest) error {
	return runAsMember(con, cmd, func(ctx context.Context, use *connect.Session) error {
		var done *groups.GroupDone
		var err error
		if op == "join" {
			done, err = use.JoinGroup(ctx, req, con.NewProgress().PrintEvent)
		} else {
			done, err = use.ChangeGroup(ctx, op, req)
		}
		if err != nil {
			return markUnknownIfDaemonStopped(err, "p2pshare group status")
		}
		printGroupDone(con, done)
		return nil
	})
}

// markUnknownIfDaemonStopped replaces err if the daemon stopped before it answered, because the change may have been made
// already. The new error prevents a retry, and tells the user to run checkCommand.
func markUnknownIfDaemonStopped(err error, checkCommand string) error {
	if connect.IsDaemonStopped(err) {
		return fault.Errorf(fault.Failed, "the running p2pshare stopped in the middle").WithHint("%s shows whether it was done", checkCommand)
	}
	return err
}

func printGroupDone(con *console.Console, d *groups.GroupDone) {
	if con.JSON {
		con.EmitJSON(d)
		return
	}
	name := share.Escape(d.Group)
	id := con.Detail("  %s", d.ID)
	did := con.OutStyle().Dim(fmt.Sprintf("%-9s", d.Did))
	switch {
	case d.Backup != nil:
		con.PrintRows(backupLine(d.Did, d.Backup))
	case d.Left != nil:
		con.PrintInfo("%s  %s%s", did, name, id)
		if d.Left.Contents > 0 {
			con.PrintNote("%s still needed a copy here", human.Plural(d.Left.Contents, "content"))
		}
	case d.Epoch > 0:
		con.PrintInfo("%s  %s%s", did, name, con.Detail("  %s, epoch %d", d.ID, d.Epoch))
	case d.Token != "" && con.IsBrief() && !con.Quiet:
		con.PrintInfo("Paste this line on the other device. It works once, until %s:", d.Expires.Local().Format("2006-01-02 15:04"))
		con.PrintInfo("p2pshare group join %s", d.Token)
	case d.Token != "":
		con.PrintInfo("invitation to %s as %s, which works once, until %s:", name, d.Role, d.Expires.Local().Format("2006-01-02 15:04"))
		fmt.Fprintln(con.Out, d.Token)
	case d.RecoveryKey != "":
		key := names.RecoveryKeyPrefix + d.RecoveryKey
		if con.IsBrief() {
			key = names.RecoveryKeyPrefix + groupDigits(d.RecoveryKey)
		}
		con.PrintInfo("created    %s%s", name, id)
		if con.Quiet { // this is the only time that it is printed
			fmt.Fprintln(con.Out, key)
		}
		con.PrintInfo("recovery   %s", key)
		con.PrintNote("the recovery key is stored nowhere: write it down, and keep it away from the members' disks")
		con.PrintNote("the recovery key is needed if the disk of the only admin fails; when another device has joined, make it an admin too: p2pshare group grant DEVICE admin")
	case d.Link != "":
		fmt.Fprintln(con.Out, d.Link)
	case d.Everyone:
		con.PrintInfo("%s  %s  everyone", did, d.Role)
	case d.Role != "":
		con.PrintInfo("%s  %s  %s", did, d.Role, readMemberNames(con).nameMember(coord.Peer(d.Peer.String())))
	case d.Peer != "":
		con.PrintInfo("%s  %s", did, readMemberNames(con).nameMember(coord.Peer(d.Peer.String())))
	default:
		con.PrintInfo("%s  %s%s", did, name, id)
	}
	if d.Repeats != nil {
		noteEndedRepeats(con, d.Repeats.Ended)
	}
	if d.HasEnded {
		con.PrintNote("this device was the last member, so the group has ended")
	} else if d.Did == "removed" {
		con.PrintNote("that device keeps the copies that it has, and can still read those that are not encrypted")
	}
	if d.Warning != "" {
		con.PrintWarning("%s", d.Warning)
	}
	if d.Copies > 0 {
		con.PrintNote("this device still has and serves %s of the group, %s: p2pshare gc lists them", human.Copies(d.Copies), human.Size(d.CopiesSize))
	}
}

func setCommand(con *console.Console) *cobra.Command {
	var req groups.GroupRequest
	var grace time.Duration
	var capacity int64
	var zone string
	var noStore, adopt bool
	cmd := &cobra.Command{
		Use:   "set",
		Short: "Change the grace time, or what this device contributes",
		Long: `The grace time is the group's, and only an admin can change it. The other
settings are this device's own: its capacity, its zone, and whether it keeps
copies. Copies that it gives up are first made on other members.`,
		Example: "  p2pshare group set --grace 1h\n  p2pshare group set --capacity 200G",
		Args:    console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			noteZeroGrace(con, cmd, grace)
			req.Grace, req.Member = grace.Seconds(), &groups.MemberRequest{
				Capacity: console.ValueIfFlagSet(cmd, "capacity", &capacity),
				Zone:     console.ValueIfFlagSet(cmd, "zone", &zone),
				NoStore:  console.ValueIfFlagSet(cmd, "no-store", &noStore),
				Adopt:    console.ValueIfFlagSet(cmd, "adopt", &adopt),
			}
			return runGroupOp(con, cmd, "set", req)
		},
	}
	addGraceFlag(cmd, &grace)
	flags := cmd.Flags()
	addCapacityFlag(cmd, &capacity, "keep at most `SIZE` of copies here, for example 500M or 20G; also ends --no-store")
	flags.StringVar(&zone, "zone", "", "`ZONE` of this device, for example a building: members of one zone may fail together")
	flags.BoolVar(&noStore, "no-store", false, "keep no copies here; --no-store=false keeps copies again")
	flags.BoolVar(&adopt, "adopt", false, "count the files that this device shares as copies; --adopt=false ends that")
	addGroupFlag(cmd, &req.Group)
	return cmd
}

func leaveCommand(con *console.Console) *cobra.Command {
	var req groups.GroupRequest
	cmd := &cobra.Command{
		Use:   "leave",
		Short: "Leave the group",
		Long: `With --drain other members first copy what this device keeps, and the command shows
what remains. After Ctrl-C, run the same command to continue, or
p2pshare group set --no-store=false to stay.

Your pins stay. But when another device replaces one, your version no longer
stays pinned under a second name. The last member ends the group.`,
		Example: `  p2pshare group plan leave     # only show what would change
  p2pshare group leave --drain  # first move the copies to other members
  p2pshare group leave`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !req.Drain {
				return runGroupOp(con, cmd, "leave", req)
			}
			return runAsMember(con, cmd, func(ctx context.Context, use *connect.Session) error {
				done, err := use.DrainGroup(ctx, req, func(d *groups.Drained) { printDraining(con, d) })
				if err != nil {
					return err
				}
				printGroupDone(con, done)
				return nil
			})
		},
	}
	cmd.Flags().BoolVar(&req.Drain, "drain", false, "first let other members copy what this device keeps")
	cmd.Flags().BoolVar(&req.Force, "force", false, "do it even if it endangers the group: see p2pshare group plan")
	addGroupFlag(cmd, &req.Group)
	return cmd
}

func printDraining(con *console.Console, d *groups.Drained) {
	switch {
	case d.Contents == 0:
		con.PrintEventAsNote(d, "other members have all copies of what is pinned here")
	case d.Versions == d.Contents:
		con.PrintEventAsNote(d, human.Plural(d.Versions, "earlier version")+" still to be copied to other members")
	case d.Short == d.Contents:
		con.PrintEventAsNote(d, fmt.Sprintf("no other member has room for %s, %s", human.Plural(d.Contents, "content"), human.Size(d.Bytes)))
	default:
		con.PrintEventAsNote(d, fmt.Sprintf("%s, %s, still to be copied to %s", human.Plural(d.Contents, "content"), human.Size(d.Bytes), nameAwaited(con, d)))
	}
}

func nameAwaited(con *console.Console, d *groups.Drained) string {
	var awaited []coord.Peer
	for id := range strings.FieldsSeq(d.Awaited) {
		awaited = append(awaited, coord.Peer(id))
	}
	if len(awaited) == 0 {
		return "other members"
	}
	return readMemberNames(con).nameMembers(awaited)
}

func linkCommand(con *console.Console) *cobra.Command {
	var req groups.GroupRequest
	cmd := &cobra.Command{
		Use:   "link",
		Short: "Print the link with which others follow the group",
		Long: `The link contains the group's ID and the addresses of some members. It is no secret
and gives no access: only members and devices with a role can read the group, until
p2pshare group grant everyone reader.`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error { return runGroupOp(con, cmd, "link", req) },
	}
	addGroupFlag(cmd, &req.Group)
	return cmd
}

func followCommand(con *console.Console) *cobra.Command {
	var req groups.GroupRequest
	cmd := &cobra.Command{
		Use:   "follow LINK",
		Short: "Read a group without being a member",
		Long: `A follower sees the group's names, its pins and its state. If no member answers, it
shows the last known state with its age. With the role writer it can also pin.`,
		Args: console.ExpectArgs("a LINK", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := coord.ParseLink(args[0]); err != nil {
				return console.UsageError(cmd, "%s", fault.OneLine(err.Error())).WithHint("p2pshare group link prints one, at a member")
			}
			req.Link = args[0]
			return runGroupOp(con, cmd, "follow", req)
		},
	}
	cmd.Flags().StringVar(&req.Group, "as", "", "local `NAME` of the group, instead of its own")
	return cmd
}

func unfollowCommand(con *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "unfollow NAME",
		Short: "Stop following a group",
		Args:  console.ExpectArgs("a NAME", 1, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runGroupOp(con, cmd, "unfollow", groups.GroupRequest{Group: args[0]})
		},
	}
}

// groupDigits puts hyphens into a recovery key, so that it is no content ID even if a person copies it without its prefix.
func groupDigits(digits string) string {
	const groupLen = 8
	if len(digits) <= groupLen {
		return digits
	}
	return digits[:groupLen] + "-" + groupDigits(digits[groupLen:])
}

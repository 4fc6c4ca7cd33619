package grouping

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

func statusCommand(con *console.Console) *cobra.Command {
	var group string
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show each group: who is online, and whether it works",
		Example: `  p2pshare group status                 # all groups of this device
  p2pshare group status --group office  # one of them`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return runAsMember(con, cmd, func(ctx context.Context, use *connect.Session) error {
				defer printDeviceProblems(ctx, con, use)
				return console.PrintLines(con, use.Groups(ctx, group), "this device is in no group; create one with p2pshare group create NAME, or join one with p2pshare group join TOKEN",
					func(g groups.GroupStatus) string { return groupText(g, readMemberNames(con)) })
			})
		},
	}
	addGroupFlag(cmd, &group)
	return cmd
}

// printDeviceProblems prints the findings that are about this device, and not about one of its groups.
func printDeviceProblems(ctx context.Context, con *console.Console, use *connect.Session) {
	if con.JSON {
		return
	}
	st, _ := use.Status(ctx) // the list of groups has reported why the peer does not answer
	for _, f := range st.Findings {
		if finding.IsAboutDevice(f) {
			con.Printf("%s\n", human.ProblemLine(f))
		}
	}
}

func groupText(g groups.GroupStatus, names memberNames) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s  %s", share.Escape(g.Group), names.style.Dim(g.ID[:min(8, len(g.ID))]))
	if g.Problem != "" {
		fmt.Fprintf(&b, "  %s", names.style.Red(g.Problem))
		if g.Hint != "" {
			fmt.Fprintf(&b, "\n  %s", g.Hint)
		}
		if len(g.Members) == 0 {
			return b.String()
		}
		b.WriteString("\n")
	}
	if names.Brief {
		b.WriteString(briefStateText(g, names))
	} else {
		b.WriteString(fullStateText(g, names))
	}
	for _, w := range g.Warnings {
		fmt.Fprintf(&b, "\n  %s %s", names.style.Red("warning:"), names.wordSentence(g.Sentences.Find(w)))
	}
	return b.String()
}

func fullStateText(g groups.GroupStatus, names memberNames) string {
	var b strings.Builder
	leader := "no leader"
	if g.Leader != "" {
		leader = "leader " + share.Escape(string(g.Leader))
	}
	fmt.Fprintf(&b, "  %s, term %d, index %d, epoch %d\n", leader, g.Term, g.Index, g.Epoch)
	if g.Follows {
		b.WriteString("  this device follows the group, and is not a member\n")
	}
	if g.Unreachable {
		fmt.Fprintf(&b, "  no member answers: %s\n", staleText(g.Age))
	}
	fmt.Fprintf(&b, "  %s, %s; %d of %s up, %d more may fail", human.Plural(g.Names, "name"), human.Plural(g.Pins, "pin"),
		g.VotersUp, human.Plural(g.Voters, "voter"), g.CanLose)
	for _, m := range g.Members {
		state := "up"
		switch {
		case !m.Up:
			state = "down"
		case m.Lag > 0:
			state = fmt.Sprintf("up, %d behind", m.Lag)
		}
		state += troubleText(m)
		if m.Self {
			state += ", this device"
		}
		fmt.Fprintf(&b, "\n  %s  %-7s  %s  (%s)%s", share.Escape(string(m.Peer)), m.Vote, m.Roles, state, names.petnameSuffix(m.Peer))
		if m.Waiting != "" {
			fmt.Fprintf(&b, "\n    waiting for a vote: %s", share.Escape(m.Waiting))
		}
	}
	return b.String()
}

// troubleText lists what is wrong with a member, each part after a comma.
func troubleText(m groups.GroupMember) (state string) {
	if m.Stopped {
		state += ", stopped"
	}
	if m.DiskHangs {
		state += ", disk not responding"
	}
	if m.DiskFull {
		state += ", disk full"
	}
	if m.DiskAway {
		state += ", disk not mounted"
	}
	if m.DiskBroken {
		state += ", disk failing or read-only"
	}
	return state
}

func staleText(age float64) string {
	if age < 0 {
		return "this is the last known state"
	}
	return "this is the last known state, from " + human.Span(age) + " ago"
}

func addFreshnessFlags(cmd *cobra.Command) {
	cmd.Flags().Bool("stale", false, "show what this member knows, without asking the others")
	cmd.Flags().Bool("fresh", false, "show only what the group confirms; exit code 5 without a quorum")
}

func addFreshnessToQuery(cmd *cobra.Command, query url.Values) error {
	for _, name := range []string{"stale", "fresh"} {
		if on, _ := cmd.Flags().GetBool(name); on {
			query.Set(name, "true")
		}
	}
	if query.Has("stale") && query.Has("fresh") {
		return console.UsageError(cmd, "--stale and --fresh exclude each other")
	}
	return nil
}

// newStaleNotePrinter returns a function that prints a note the first time that it gets an outdated answer (stale). It
// prints nothing if the user set --stale.
func newStaleNotePrinter(con *console.Console, query url.Values) func(stale bool, age float64) {
	noted := query.Has("stale")
	return func(stale bool, age float64) {
		if stale && !noted {
			noted = true
			con.PrintNote("the group does not answer: %s", staleText(age))
		}
	}
}

func membersCommand(con *console.Console) *cobra.Command {
	var group string
	cmd := &cobra.Command{
		Use:   "members",
		Short: "List the members, with votes, roles and capacity",
		Long: `With -v it also shows their addresses, and who admitted them. Without a quorum it
prints a note and the last known state.`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			query := url.Values{"group": {group}}
			if err := addFreshnessToQuery(cmd, query); err != nil {
				return err
			}
			note := newStaleNotePrinter(con, query)
			return runAsMember(con, cmd, func(ctx context.Context, use *connect.Session) error {
				names := readMemberNames(con)
				columns := []human.Column{{Header: "MEMBER"}, {Header: "VOTE"}, {Header: "ROLES"}, {Header: "NOTE", IsProse: true}}
				return console.PrintListing(con, use.GroupMembers(ctx, query), "", columns, func(m groups.MemberLine) (string, []string) {
					note(m.Stale, m.Age)
					return formatMember(m, names)
				})
			})
		},
	}
	addGroupFlag(cmd, &group)
	addFreshnessFlags(cmd)
	return cmd
}

func formatMember(m groups.MemberLine, names memberNames) (line string, cells []string) {
	var b strings.Builder
	vote := m.Vote.String()
	if m.MayVote && m.Vote == coord.Learner {
		vote = "learner, waiting for a vote"
	}
	if m.Zone != "" {
		fmt.Fprintf(&b, "  zone %s", share.Escape(m.Zone))
	}
	switch {
	case m.NoStore:
		b.WriteString("  no copies")
	case m.Capacity > 0:
		fmt.Fprintf(&b, "  %s of %s planned", human.Size(m.Planned), human.Size(m.Capacity))
	}
	switch {
	case m.Unproven:
		b.WriteString("  unproven")
	case m.Away:
		b.WriteString("  away")
	case m.Suspect:
		b.WriteString("  silent")
	case m.DiskFull:
		b.WriteString("  disk full")
	case m.DiskAway:
		b.WriteString("  disk not mounted")
	case m.DiskBroken:
		b.WriteString("  disk failing or read-only")
	}
	cells = []string{names.nameMember(m.Peer), vote, m.Roles.String(), strings.TrimSpace(b.String())}
	fmt.Fprintf(&b, "  by %s at log index %d", share.Escape(string(m.By)), m.Index)
	for _, addr := range m.Addrs {
		fmt.Fprintf(&b, "  %s", share.Escape(addr))
	}
	return strings.Join(cells[:3], "  ") + b.String() + names.petnameSuffix(m.Peer), cells
}

func logCommand(con *console.Console) *cobra.Command {
	var group string
	var since uint64
	var limit int
	cmd := &cobra.Command{
		Use:   "log",
		Short: "Show the changes made in the group, newest last",
		Long: `Each line has the log index, the time on the leader's clock, the device that made the
change, and the change. The group keeps the last 10,000 changes.`,
		Args: console.ExpectArgs("", 0, 0),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if limit < 0 {
				return console.UsageError(cmd, "--limit must not be negative")
			}
			query := url.Values{"group": {group}, "since": {strconv.FormatUint(since, 10)}, "limit": {strconv.Itoa(limit)}}
			if err := addFreshnessToQuery(cmd, query); err != nil {
				return err
			}
			note := newStaleNotePrinter(con, query)
			return runAsMember(con, cmd, func(ctx context.Context, use *connect.Session) error {
				names := readMemberNames(con)
				columns := []human.Column{{Header: "INDEX", IsNumber: true}, {Header: "TIME"}, {Header: "BY"}, {Header: "CHANGE", IsProse: true}}
				return console.PrintListing(con, use.GroupLog(ctx, query), "", columns, func(c groups.ChangeLine) (string, []string) {
					note(c.Stale, -1)
					if c.Earlier {
						con.PrintNote("there are earlier changes: --limit 0 shows all that the group keeps")
					}
					return formatChange(c, names)
				})
			})
		},
	}
	cmd.Flags().Uint64Var(&since, "since", 0, "show only changes after this log `INDEX`")
	cmd.Flags().IntVar(&limit, "limit", 100, "show the last `N` changes; 0 for all")
	addGroupFlag(cmd, &group)
	addFreshnessFlags(cmd)
	return cmd
}

func formatChange(c groups.ChangeLine, names memberNames) (line string, cells []string) {
	at := c.Time.Local()
	by := names.nameMember(c.By)
	what := share.Escape(c.What)
	subject := names.nameSubject(c)
	return fmt.Sprintf("%6d  %s  %s  %-8s  %s", c.Index, at.Format(time.DateTime), by, what, subject),
		[]string{fmt.Sprint(c.Index), at.Format("2006-01-02 15:04"), by, what + " " + subject}
}

package grouping

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/spf13/cobra"
)

// listVersions runs p2pshare pins NAME and pins NAME/PATH.
func listVersions(con *console.Console, cmd *cobra.Command, group, text string) error {
	for _, flag := range []string{"explain", "stale", "fresh"} {
		if cmd.Flags().Changed(flag) {
			return console.UsageError(cmd, "--%s goes with the list of all pins, not with a NAME", flag)
		}
	}
	what, path, err := parsePinPath(text)
	if err != nil {
		return err
	}
	if group != "" && what.Group != "" && group != what.Group {
		return console.UsageError(cmd, "%q is not a name in %s", share.Escape(text), share.Escape(group))
	}
	return runAsMember(con, cmd, func(ctx context.Context, use *connect.Session) error {
		all, err := use.PathVersions(ctx, cmp.Or(what.Group, group), what.Name, path)
		switch {
		case err != nil:
		case all.Path != "":
			printPathVersions(con, all)
		default:
			printVersions(con, all)
		}
		return err
	})
}

// parsePinPath is parsePinName for a text that may end with a path inside the pin.
func parsePinPath(text string) (share.What, share.Path, error) {
	nameParts := 1
	if strings.HasPrefix(text, "@") {
		nameParts = 2
	}
	parts := strings.Split(strings.TrimSuffix(text, "/"), "/")
	if len(parts) <= nameParts {
		what, err := parsePinName(text)
		return what, "", err
	}

	what, err := parsePinName(strings.Join(parts[:nameParts], "/"))
	if err != nil {
		return what, "", err
	}
	path, err := share.ParsePath(strings.Join(parts[nameParts:], "/"))
	return what, path, err
}

// parsePinName reads NAME or @GROUP/NAME. Lists print a folder with a slash at its end.
func parsePinName(text string) (share.What, error) {
	if strings.HasPrefix(text, "@") {
		return share.ParseWhat(text)
	}
	return share.ParseLiteral(strings.TrimSuffix(text, "/"))
}

func printVersions(con *console.Console, all groups.PinVersions) {
	names := readMemberNames(con)
	var rows [][]string
	for _, v := range all.Versions {
		row := versionRow(v, names)
		if con.IsBrief() && !con.Quiet {
			rows = append(rows, row)
		} else {
			con.PrintResult(v, "%s  %9s  %s  %s", row[0], row[1], row[2], row[3])
		}
	}
	con.PrintTable([]human.Column{{Header: "DATE"}, {Header: "SIZE", IsNumber: true}, {Header: "VERSION"}, {Header: "NOTE", IsProse: true}}, rows)
	noteDoubtsAboutVersions(con, all, names)
	isEarlier := func(v groups.PinVersion) bool { return !v.Current && !v.Incomplete && v.What != "" }
	if i := slices.IndexFunc(all.Versions, isEarlier); i >= 0 && con.IsBrief() {
		con.PrintNote("to download one: p2pshare get %s", fault.QuoteForShell(all.Versions[i].What))
	}
}

// noteDoubtsAboutVersions says what a list of versions may lack.
func noteDoubtsAboutVersions(con *console.Console, all groups.PinVersions, names memberNames) {
	con.Out.Flush() // the notes belong below the list
	if all.Stale {
		con.PrintNote("too few members are online to confirm which version is the current one")
	}
	if len(all.Silent) > 0 {
		con.PrintNote("%s did not answer, and may have further versions", names.nameMembers(all.Silent))
	}
	if len(all.Outdated) > 0 {
		con.PrintNote("earlier versions may be deleted on %s, until p2pshare is updated there", names.nameMembers(all.Outdated))
	}
	isUnopened := func(v groups.PinVersion) bool { return v.What == "" && !v.Incomplete }
	if i := slices.IndexFunc(all.Versions, isUnopened); i >= 0 && !con.JSON {
		date := all.Versions[i].Date
		con.PrintNote("this device can't open the version of %s; %s", formatVersionDate(date), groups.AdviseRestore(date))
	}
}

func versionRow(v groups.PinVersion, names memberNames) []string {
	size := v.Size
	what := "(encrypted, and this device can't open it)"
	if v.Sealed != nil {
		size = v.Sealed.Size
	}
	if v.What != "" {
		what = share.Escape(v.What)
	}
	facts := []string{"by " + names.nameMember(v.By)}
	if v.Current {
		facts = append(facts, "current")
	}
	if v.First && !v.Current && !v.Leaving {
		facts = append(facts, "first, so it stays while the name is pinned")
	}
	if v.Incomplete {
		facts = append(facts, names.style.Red("incomplete")+": no member that is online has all of it")
	} else {
		facts = append(facts, "on "+names.nameMembers(v.Copies))
	}
	if len(v.Damaged) > 0 {
		facts = append(facts, names.style.Red("damaged")+" on "+names.nameMembers(v.Damaged))
	}
	gapsShown := share.ProblemsMax
	if names.Brief {
		gapsShown = human.ProblemsShown
	}
	facts = append(facts, human.Gaps(v.Gaps, gapsShown)...)
	if v.Sealed != nil {
		facts = append(facts, "encrypted, "+human.Size(v.Size)+" with the parts that it shares")
	}
	if v.Leaving {
		facts = append(facts, "unpinned, so it goes within a day")
	}
	return []string{formatVersionDate(v.Date), human.Size(size), what, strings.Join(facts, "; ")}
}

func formatVersionDate(t time.Time) string { return t.Local().Format("Mon 2006-01-02 15:04") }

func (n memberNames) nameMembers(members []coord.Peer) string {
	var list []string
	for _, member := range members {
		list = append(list, n.nameMember(member))
	}
	return strings.Join(list, ", ")
}

// earlierVersionText names the complete version of a pin whose current one has no copy.
func earlierVersionText(v groups.PinVersion) string {
	text := "the version of " + formatVersionDate(v.Date) + " is complete"
	if v.What != "" {
		text += ": p2pshare get " + fault.QuoteForShell(v.What)
	}
	return text
}

// noteRetention says which earlier versions of a replaced name stay.
func noteRetention(con *console.Console, d *groups.Pinned) {
	for _, date := range d.Evicted {
		if !slices.ContainsFunc(d.Displaced, func(v report.Displaced) bool { return v.Date.Equal(date) }) {
			con.PrintOnStderr("warning: the members that are online have deleted the version of %s for lack of room", formatVersionDate(date))
		}
	}

	const rule = "one version a day for a week, one a week for five weeks, and one a month for a year"
	list := "p2pshare pins " + fault.QuoteForShell(nameForUser(d)) + " --group " + fault.QuoteForShell(d.Group)
	switch {
	case d.KeepsVersions && d.KeepsFirst:
		con.PrintNote("members keep the first version, and while new ones have room, %s: %s", rule, list)
	case d.KeepsVersions:
		con.PrintNote("while they have room, members keep %s: %s", rule, list)
	}
}

// warnOfDisplaced names the versions that have made room, also with --quiet.
func warnOfDisplaced(con *console.Console, room report.RoomMade) {
	for _, v := range room.Displaced {
		verb := "deletes"
		if len(v.Members) > 1 {
			verb = "delete"
		}
		which := formatVersionDate(v.Date)
		if !room.IsSealed { // the user knows a sealed version by the ID of its plain content
			which += " (" + v.ID.Short() + ")"
		}

		con.PrintOnStderr("warning: to make room for this version, %s %s the version of %s of %s",
			readMemberNames(con).nameMembers(v.Members), verb, which, share.Escape(room.Name))
	}
}

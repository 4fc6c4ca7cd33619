package grouping

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/groups"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/human"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
)

// PinsCommand returns the command p2pshare pins.
func PinsCommand(con *console.Console) *cobra.Command {
	var group string
	var explain bool
	cmd := &cobra.Command{
		Use:   "pins [NAME[/PATH]]",
		Short: "List what the group has pinned, and the state of the copies",
		Long: `Each pin has a state such as "ok 3/3", which means that all three copies are
verified. With NAME it lists the versions of that pin, and the members that have
each. With NAME/PATH it lists those in which that file or folder has changed,
each with the command that restores it.

  ok 3/3        all copies are verified
  copying 62 %  copies are being made
  only 2/3      copies are missing, and none is being made: a member is offline,
                its disk fails, or the group has too few members;
                in a pipe and with -v, this is called degraded
  no room 2/3   copies are missing, and no other member has room
  lost          no member that is online has a copy
  at least 1/3  a new leader waits for reports from members that had copies;
                in a pipe and with -v, this is called unknown

The list is sorted by name, a very long one in parts of about 10,000 lines.

Without a quorum it prints a note and the last known state. --fresh refuses that,
and --stale does not ask the other members.`,
		Example: `  p2pshare pins             # all pins
  p2pshare pins report.pdf  # the versions of one pin
  p2pshare pins docs/a.txt  # the versions of one file in a pinned folder
  p2pshare pins --explain   # which members keep the copies`,
		Args: console.ExpectArgs("at most one NAME", 0, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				return listVersions(con, cmd, group, args[0])
			}
			query := url.Values{"group": {group}, "explain": {strconv.FormatBool(explain)}}
			if err := addFreshnessToQuery(cmd, query); err != nil {
				return err
			}
			note := newStaleNotePrinter(con, query)
			cut := false
			return runAsMember(con, cmd, func(ctx context.Context, use *connect.Session) error {
				names := readMemberNames(con)
				hasUnopened := false
				hasGaps := false
				err := printPins(con, use.Pins(ctx, query), names, explain, func(p groups.PinLine) {
					note(p.Stale, p.Age)
					hasUnopened = hasUnopened || p.IsUnopened()
					hasGaps = hasGaps || p.HasGaps
					if p.Cut && !cut {
						cut = true
						con.PrintNote("the list is not complete: a follower keeps only the beginning")
					}
				})
				if hasGaps {
					con.Out.Flush() // the note belongs below the list
					con.PrintNote("a gap is a file that could not be read, or changed while it was read; p2pshare pins NAME names them")
				}
				if hasUnopened {
					con.Out.Flush() // the note belongs below the list
					con.PrintNote("this device can't open some encrypted pins; %s", groups.AdviseRestore(time.Time{}))
				}
				if err == nil && con.IsBrief() && !query.Has("stale") {
					noteOfflineMembers(ctx, con, use, group)
				}
				return err
			})
		},
	}
	cmd.Flags().BoolVar(&explain, "explain", false, "show which members keep each copy, and their scores in the hashing: the lowest win")
	addGroupFlag(cmd, &group)
	addFreshnessFlags(cmd)
	return cmd
}

// printPins calls note for each pin that it prints as text. The lines of --explain fit into no table.
func printPins(con *console.Console, pins iter.Seq2[groups.PinLine, error], names memberNames, explain bool, note func(groups.PinLine)) error {
	const noteIfEmpty = "nothing is pinned"
	line := func(p groups.PinLine) string {
		note(p)
		return pinLine(p, names)
	}
	if explain {
		return console.PrintLines(con, pins, noteIfEmpty, line)
	}
	columns := []human.Column{{Header: "NAME"}, {Header: "SIZE", IsNumber: true}, {Header: "COPIES"}, {Header: "NOTE", IsProse: true}}
	return console.PrintListing(con, pins, noteIfEmpty, columns, func(p groups.PinLine) (string, []string) { return line(p), pinRow(p, names) })
}

func pinRow(p groups.PinLine, names memberNames) []string {
	remarks := listPinTimes(p)
	if p.Earlier != nil {
		remarks = append(remarks, earlierVersionText(*p.Earlier))
	}
	if p.Health != string(coord.HealthOK) {
		remarks = append(remarks, names.wordSentence(p.Sentences.Find(p.Remedy)))
	}
	name := pinNameText(p)
	if p.Name == "" {
		name += " " + p.ID.Short() // the user can type nothing else
	}
	return []string{name, human.Size(p.Size), pinCopiesText(p, 0, names), human.Remarks(remarks...)}
}

func pinNameText(p groups.PinLine) string {
	if p.Sealed == nil {
		return human.Name(cmp.Or(p.Name, "(no name)"), p.Kind)
	}
	name := human.Name(p.Sealed.Name, p.Sealed.Kind) + "  (" + share.Escape(p.Name)
	if !p.Sealed.Own {
		name += ", another recovery phrase"
	}
	return name + ")"
}

// pinCopiesText returns the state of a pin's copies, padded to a width.
func pinCopiesText(p groups.PinLine, width int, names memberNames) string {
	health := coord.Health(p.Health)
	if names.Brief && health == coord.HealthDegraded {
		p.State = fmt.Sprintf("only %d/%d", p.Verified, p.Wanted)
	} else if names.Brief && health == coord.HealthUnknown {
		p.State = fmt.Sprintf("at least %d/%d", p.Verified, p.Wanted)
	}
	state := fmt.Sprintf("%-*s", width, pinStateText(p.PinState))
	if health == coord.HealthLost {
		return names.style.Red(state)
	}
	return state
}

func listPinTimes(p groups.PinLine) (times []string) {
	if !p.Date.IsZero() {
		times = append(times, "of "+formatVersionDate(p.Date))
	}
	if p.HasGaps {
		times = append(times, "has gaps")
	}
	if at := oldestVerificationTime(p); !at.IsZero() {
		times = append(times, "verified "+human.Span(max(0, time.Since(at).Seconds()))+" ago")
	}
	if !p.Expires.IsZero() {
		times = append(times, "expires "+p.Expires.Local().Format("2006-01-02 15:04"))
	}
	if p.Repeat != nil {
		times = append(times, describeRepeat(p.Repeat))
	}
	return times
}

func pinLine(p groups.PinLine, names memberNames) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%9s  %s  %s  %s", human.Size(p.Size), names.style.Dim(p.ID.Short()), pinCopiesText(p, 14, names), pinNameText(p))
	for _, text := range listPinTimes(p) {
		fmt.Fprintf(&b, "  (%s)", text)
	}
	if p.Earlier != nil {
		fmt.Fprintf(&b, "\n    %s", earlierVersionText(*p.Earlier))
	}
	if p.Remedy != "" && p.Health != string(coord.HealthOK) {
		fmt.Fprintf(&b, "\n    hint: %s", names.wordSentence(p.Sentences.Find(p.Remedy)))
	}
	for _, h := range p.Holders {
		fmt.Fprintf(&b, "\n    holder   %s  %s", names.nameMember(h.Peer), share.Escape(holderText(h, p.Size)))
	}
	for _, list := range []struct {
		state   string
		members []coord.Peer
	}{{"reserve", p.Reserve}, {"unproven", p.Doubted}, {"unknown", p.Unknown}, {"absent", p.Absent}} {
		for _, member := range list.members {
			fmt.Fprintf(&b, "\n    %-8s %s", list.state, names.nameMember(member))
		}
	}
	if p.Why != "" {
		fmt.Fprintf(&b, "\n    why      %s", share.Escape(p.Why))
	}
	for i := range p.Scores {
		fmt.Fprintf(&b, "\n    score    %s", scoreText(p, i, names))
	}
	return b.String()
}

// scoreText returns the score p.Scores[i], its member, and whether that has won a copy.
func scoreText(p groups.PinLine, i int, names memberNames) string {
	wins := func(s report.Score) bool {
		return slices.ContainsFunc(p.Holders, func(h groups.PinHolder) bool { return h.Peer == s.Peer })
	}
	s := p.Scores[i]
	text := fmt.Sprintf("%.3f  %s", float64(s.Thousandths)/1000, names.nameMember(s.Peer))
	switch {
	case wins(s):
		text += "  wins"
	case slices.Contains(p.Doubted, s.Peer):
		text += "  passed over: it failed a check"
	case p.Lack == "room" || slices.ContainsFunc(p.Scores[i:], wins):
		text += "  passed over for its zone or its load"
	}
	allWin := len(p.Holders) == len(p.Scores)
	if !allWin && s.Level < p.Scores[len(p.Scores)-1].Level {
		text += " (goes first for its capacity)"
	}
	return text
}

func pinStateText(s groups.PinState) string {
	if s.Left > 0 {
		return fmt.Sprintf("%s, %s left", s.State, human.Span(s.Left))
	}
	return s.State
}

// oldestVerificationTime returns the oldest verification time of the copies. Zero: none was reported.
func oldestVerificationTime(p groups.PinLine) (at time.Time) {
	for _, c := range p.Copies {
		if c.Verified != nil && (at.IsZero() || c.Verified.Before(at)) {
			at = *c.Verified
		}
	}
	return at
}

func holderText(h groups.PinHolder, total int64) string {
	if h.State == "fetching" && total > 0 {
		return fmt.Sprintf("fetching, %d %%", h.Done*100/total)
	}
	return strings.ReplaceAll(h.State, "_", " ")
}

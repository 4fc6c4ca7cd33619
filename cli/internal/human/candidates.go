package human

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

// These limits keep the table readable, because an attacker can share thousands of files with the same name,
// and pad a name with hundreds of invisible characters.
const (
	CandidatesShownMax = 20 // number of rows
	candidateNameMax   = 40 // width of the name in columns; the first digits of the ID follow it
)

// CandidateTable lists the candidates of an ambiguous name. Package share has sorted them by trust, then by
// reachability, and then by the number of their publishers' networks.
func CandidateTable(candidates []share.Candidate) string {
	return alignRows(candidateRows(candidates, Devices{})) + moreCandidatesText(candidates)
}

// CandidateMenu returns CandidateTable with a number before each candidate, or a list with several lines per
// candidate if the terminal is too narrow for the table.
func CandidateMenu(candidates []share.Candidate, devices Devices, columns int) string {
	rows := candidateRows(candidates, devices)
	for i, row := range rows {
		number := ""
		if i > 0 {
			number = strconv.Itoa(i)
		}
		rows[i] = append([]string{number}, row...)
	}
	table := alignRows(rows)
	for line := range strings.Lines(table) {
		if width := Width(strings.TrimSuffix(line, "\n")); columns > 0 && width > columns {
			return candidateList(rows[1:]) + moreCandidatesText(candidates)
		}
	}
	return table + moreCandidatesText(candidates)
}

func candidateList(rows [][]string) string {
	var b strings.Builder
	for _, row := range rows {
		number, name, size, tier, by, seen, reach := row[0], row[1], row[2], row[3], row[4], row[5], row[6]
		fmt.Fprintf(&b, "%3s  %s\n     %s, %s, %s\n     %s\n", number, name, size, tier, reach, by)
		if seen != "" {
			fmt.Fprintf(&b, "     first seen %s\n", seen)
		}
	}
	return b.String()
}

func candidateRows(candidates []share.Candidate, devices Devices) [][]string {
	rows := [][]string{{"content", "size", "tier", "claimed by", "first seen", ""}}
	for _, c := range candidates[:min(len(candidates), CandidatesShownMax)] {
		reach := "reachable"
		if !c.Reachable {
			reach = "not reachable"
		}
		if c.Mixed != "" {
			reach += "; mixes " + c.Mixed
		}
		if c.Like != "" {
			reach += "; " + LookalikeWarning(string(c.Like))
		}
		reach += NoteSuffix(c.Note)
		seen := ""
		if !c.FirstSeen.IsZero() {
			seen = c.FirstSeen.Local().Format(time.DateTime)
		}
		rows = append(rows, []string{Clip(share.Escape(string(c.Name)), candidateNameMax) + "#" + c.ID.Short(), SizeOrUnknown(c.Size),
			tierText[min(max(c.Tier, 0), len(tierText)-1)], publishersText(c, devices), seen, reach})
	}
	return rows
}

func moreCandidatesText(candidates []share.Candidate) string {
	if more := len(candidates) - CandidatesShownMax; more > 0 {
		return fmt.Sprintf("  and %d more: --json lists all\n", more)
	}
	return ""
}

// tierText has a word for each value of Candidate.Tier: the lower the number, the more this peer trusts the
// source.
var tierText = []string{"chosen", "group", "contact", "stranger"}

// publishersText describes the publishers of a candidate. Publishers from the same network count as one.
func publishersText(c share.Candidate, devices Devices) string {
	switch n := len(c.Publishers); {
	case c.Group != "":
		return "group " + share.Escape(c.Group)
	case n == 0:
		return "nobody known"
	case n == 1:
		return devices.Name(c.Publishers[0])
	case c.Networks > 0 && c.Networks < n:
		return fmt.Sprintf("%s (%d identities)", Plural(c.Networks, "publisher"), n)
	default:
		return Plural(n, "publisher")
	}
}

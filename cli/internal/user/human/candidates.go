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

// CandidateTable lists the candidates of an ambiguous name for a script. Package share has sorted them by trust, then by
// reachability, and then by the number of their publishers' networks.
func CandidateTable(candidates []share.Candidate) string {
	header := []string{"content", "size", "tier", "claimed by", "first seen", ""}
	return alignRows(append([][]string{header}, candidateRows(candidates, Devices{})...)) + moreCandidatesText(candidates)
}

// CandidateMenu is CandidateTable for a terminal of this width, with a number before each candidate.
func CandidateMenu(candidates []share.Candidate, devices Devices, width int) string {
	columns := []Column{{IsNumber: true}, {Header: "NAME"}, {Header: "SIZE", IsNumber: true}, {Header: "CLAIMED BY"}, {Header: "NOTE", IsProse: true}}
	rows := candidateRows(candidates, devices)
	for i, row := range rows {
		name := row[0]
		size := row[1]
		tier := row[2]
		by := row[3]
		seen := row[4]
		reach := row[5]
		if seen != "" {
			seen = "first seen " + seen
		}
		rows[i] = []string{strconv.Itoa(i + 1), name, size, by, Remarks(tier, seen, reach)}
	}
	return strings.Join(Table(columns, rows, width), "\n") + "\n" + moreCandidatesText(candidates)
}

// DescribeOffer returns the size of a candidate, and the warnings about its name.
func DescribeOffer(c share.Candidate) string {
	text := SizeOrUnknown(c.Size)
	if c.Mixed != "" {
		text += "; mixes " + c.Mixed
	}
	if c.Like != "" {
		text += "; " + LookalikeWarning(string(c.Like))
	}
	return text
}

func candidateRows(candidates []share.Candidate, devices Devices) (rows [][]string) {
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

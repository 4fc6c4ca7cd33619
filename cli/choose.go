package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/api"

	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// askWhichCandidate lets the user pick a candidate if err is about an ambiguous name. It returns err unchanged if there is
// nothing to choose from. It also does so if the user can't be asked: in a pipe, with --json or with -q.
func (a *app) askWhichCandidate(ctx context.Context, err error) (pick content.ID, _ error) {
	if err == nil || !a.isInteractive() {
		return pick, err
	}
	e := fault.Of(err)
	if e.Code != fault.Ambiguous || len(e.Candidates) == 0 {
		return pick, err
	}
	shown := e.Candidates[:min(len(e.Candidates), candidatesShownMax)]
	columns := 0
	if width := terminalWidth(a.io.Err, ""); width != nil {
		columns = width()
	}
	fmt.Fprintf(a.io.Err, "%s\n%s", e.Message, candidateMenu(e.Candidates, columns))
	asked := *e
	asked.Candidates = nil // already printed
	in := bufio.NewReaderSize(io.LimitReader(a.io.In, answersMax*answerMax), answerMax)
	for range answersMax {
		answer, err := a.askUser(ctx, in, fmt.Sprintf("which one? [1-%d, or nothing for none] ", len(shown)))
		n, notNumber := strconv.Atoi(answer)
		switch {
		case ctx.Err() != nil:
			return pick, ctx.Err()
		case err != nil || answer == "":
			return pick, &asked
		case notNumber == nil && n >= 1 && n <= len(shown):
			return shown[n-1].ID, nil
		}
	}
	return pick, &asked
}

// answerMax is the maximum length of an answer in bytes. answersMax is how often the user may try to pick a candidate.
const answerMax, answersMax = 64, 3

// askUser prints a question and reads a line. If ctx ends first, the reading goroutine stays blocked on the
// terminal, which is fine because the process then exits.
func (a *app) askUser(ctx context.Context, in *bufio.Reader, question string) (string, error) {
	fmt.Fprint(a.io.Err, question)
	type result struct {
		line []byte
		err  error
	}
	read := make(chan result, 1)
	go func() {
		line, err := in.ReadSlice('\n')
		read <- result{line, err}
	}()
	var r result
	select {
	case r = <-read:
	case <-ctx.Done():
		r.err = ctx.Err()
	}
	if r.err != nil {
		fmt.Fprintln(a.io.Err) // add the missing line break after the question
	}
	return strings.TrimSpace(string(r.line)), r.err
}

// These limits keep the table readable, because an attacker can share thousands of files with the same name,
// and pad a name with hundreds of invisible characters.
const (
	candidatesShownMax = 20
	candidateNameMax   = 40 // width of the name in columns; the first digits of the ID follow it
)

// candidateTable lists the candidates of an ambiguous name. Package share has sorted them by trust, then by
// reachability, and then by the number of their publishers' networks.
func candidateTable(candidates []share.Candidate) string {
	return alignRows(candidateRows(candidates)) + moreCandidatesText(candidates)
}

// candidateMenu returns candidateTable with a number before each candidate, or a list with several lines per
// candidate if the terminal is too narrow for the table.
func candidateMenu(candidates []share.Candidate, columns int) string {
	rows := candidateRows(candidates)
	for i, row := range rows {
		number := ""
		if i > 0 {
			number = strconv.Itoa(i)
		}
		rows[i] = append([]string{number}, row...)
	}
	table := alignRows(rows)
	for line := range strings.Lines(table) {
		if width := displayWidth(strings.TrimSuffix(line, "\n")); columns > 0 && width > columns {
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

func candidateRows(candidates []share.Candidate) [][]string {
	rows := [][]string{{"content", "size", "tier", "claimed by", "first seen", ""}}
	for _, c := range candidates[:min(len(candidates), candidatesShownMax)] {
		reach := "reachable"
		if !c.Reachable {
			reach = "not reachable"
		}
		if c.Mixed != "" {
			reach += "; mixes " + c.Mixed
		}
		if c.Like != "" {
			reach += "; " + lookalikeWarning(string(c.Like))
		}
		reach += quotedNoteSuffix(c.Note)
		seen := ""
		if !c.FirstSeen.IsZero() {
			seen = c.FirstSeen.Local().Format(time.DateTime)
		}
		rows = append(rows, []string{clipToColumns(share.Escape(string(c.Name)), candidateNameMax) + "#" + c.ID.Short(), sizeOrUnknownText(c.Size),
			tierText[min(max(c.Tier, 0), len(tierText)-1)], publishersText(c), seen, reach})
	}
	return rows
}

func moreCandidatesText(candidates []share.Candidate) string {
	if more := len(candidates) - candidatesShownMax; more > 0 {
		return fmt.Sprintf("  and %d more: --json lists all\n", more)
	}
	return ""
}

// tierText has a word for each value of Candidate.Tier: the lower the number, the more this peer trusts the
// source.
var tierText = []string{"chosen", "group", "petname", "stranger"}

func sizeOrUnknownText(n int64) string {
	if n < 0 {
		return "?"
	}
	return sizeText(n)
}

// publishersText describes the publishers of a candidate. Publishers from the same network count as one.
func publishersText(c share.Candidate) string {
	switch n := len(c.Publishers); {
	case c.Group != "":
		return "group " + share.Escape(c.Group)
	case n == 0:
		return "nobody known"
	case n == 1:
		return c.Publishers[0].String()
	case c.Networks > 0 && c.Networks < n:
		return fmt.Sprintf("%s (%d identities)", plural(c.Networks, "publisher"), n)
	default:
		return plural(n, "publisher")
	}
}

func alignRows(rows [][]string) string {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], displayWidth(cell))
		}
	}
	var b strings.Builder
	for _, row := range rows {
		line := "  "
		for i, cell := range row {
			line += cell + strings.Repeat(" ", widths[i]-displayWidth(cell)+2)
		}
		b.WriteString(strings.TrimRight(line, " ") + "\n")
	}
	return b.String()
}

// sourceLine returns one line of the output of --explain.
func sourceLine(e *api.Source) string {
	who := e.Source
	if e.Source == "peer" {
		who = "peer " + e.Peer.String()
	}
	parts := []string{"tried: " + who}
	add := func(format string, args ...any) { parts = append(parts, fmt.Sprintf(format, args...)) }
	if e.Found != "" {
		add("found by %s", foundText[e.Found])
	}
	if e.Addr != "" {
		add("at %s", share.Escape(e.Addr))
	}
	if e.Via != "" {
		add("reached %s", e.Via)
	}
	if e.Count > 0 {
		add("named %d", e.Count)
	}
	if e.Age > 0 {
		add("signed %s ago", spanText(e.Age))
	}
	if e.Bytes > 0 {
		add("sent %s", sizeText(e.Bytes))
	}
	if e.Error != "" {
		add("error: %s", e.Error)
	}
	return strings.Join(parts, ", ")
}

var foundText = map[string]string{"named": "its address", "publisher": "its name", "lan": "the local network", "dht": "the DHT", "told": "another peer"}

package console

import (
	"slices"
	"strings"

	"github.com/p2pshare/p2pshare/cli/internal/human"
)

// continuation begins each further line of a note, so that a word of a stranger never stands where a label would.
const continuation = "  "

var stylePattern = compileLater("\x1b\\[\\d+m")

func (c *Console) formatNote(text string) string { return c.fitToTerminal(c.errStyle.noteLine(text)) }

// fitToTerminal breaks a note between words if stderr is a terminal. A pipe gets one line.
func (c *Console) fitToTerminal(text string) string {
	if !IsTerminal(c.IO.Err) || strings.Contains(text, "\n") {
		return text
	}
	return breakBetweenWords(text, TerminalWidth(c.IO.Err, "")())
}

func breakBetweenWords(text string, width int) string {
	var lines []string
	line, text := cutUnbreakable(text, width)
	for text != "" {
		var next string
		if next, text = cutUnbreakable(text, width); measureStyled(line+" "+next) <= width {
			line += " " + next
		} else {
			lines, line = append(lines, line), continuation+next
		}
	}
	return strings.Join(append(lines, line), "\n")
}

// cutUnbreakable returns the first word of a text, or the whole command that begins there, because the user may copy it.
func cutUnbreakable(text string, width int) (first, rest string) {
	first, rest, _ = strings.Cut(text, " ")
	if !slices.Contains([]string{"p2pshare", "sudo", "echo", "netsh"}, stylePattern().ReplaceAllString(first, "")) {
		return first, rest
	}
	clause, after, found := strings.Cut(text, "; ")
	if found {
		clause += ";"
	}
	hasLongArguments := strings.ContainsAny(clause, `/\"=|`) || strings.Contains(clause, " '") || strings.Contains(clause, " 12D3KooW")
	if hasLongArguments || measureStyled(continuation+clause) <= width {
		return clause, after
	}
	return first, rest // a sentence that only names a command
}

func measureStyled(text string) int { return human.Width(stylePattern().ReplaceAllString(text, "")) }

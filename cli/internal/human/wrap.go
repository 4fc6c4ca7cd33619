package human

import (
	"slices"
	"strings"
)

// Wrap breaks a paragraph into lines of at most width columns. A longer word gets a line of its own.
func Wrap(text string, width int) (lines []string) {
	return wrapPieces(strings.Fields(text), width, "")
}

// WrapMessage is Wrap for a text with line breaks, styles and commands. It keeps each command on one line, because the user
// may copy it. It indents what it moves to a further line, so that a word of a stranger never stands where a label would.
func WrapMessage(text string, width int) string {
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		if Width(line) <= width {
			lines = append(lines, line)
			continue
		}
		label, rest := cutLabel(line)
		indent := strings.Repeat(" ", max(Width(label), 2))
		pieces := splitKeepingCommands(rest, width-len(indent))
		pieces[0] = label + pieces[0]
		lines = append(lines, wrapPieces(pieces, width, indent)...)
	}
	return strings.Join(lines, "\n")
}

// labelMax is the width of the widest label, with the spaces after it.
const labelMax = 12

// cutLabel cuts a line after its indentation, or after a label such as "saved" in "saved     photo.jpg".
func cutLabel(line string) (label, rest string) {
	_, rest, _ = strings.Cut(line, "  ")
	rest = strings.TrimLeft(rest, " ")
	if label = strings.TrimSuffix(line, rest); Width(label) > labelMax {
		return "", line
	}
	return label, rest
}

// wrapPieces joins pieces with spaces, and begins a line with indent where the next piece does not fit.
func wrapPieces(pieces []string, width int, indent string) (lines []string) {
	line := ""
	for i, piece := range pieces {
		switch {
		case i == 0:
			line = piece
		case piece == "" || Width(line)+1+Width(piece) <= width:
			line += " " + piece
		default:
			lines, line = append(lines, strings.TrimRight(line, " ")), indent+piece
		}
	}
	return append(lines, line)
}

// splitKeepingCommands splits a text at each space that is not in a command.
func splitKeepingCommands(text string, width int) (pieces []string) {
	for {
		piece := findUnbreakable(text, width)
		pieces = append(pieces, piece)
		if len(piece) == len(text) {
			return pieces
		}
		text = text[len(piece)+1:]
	}
}

// findUnbreakable returns the first word of a text, or the whole command that begins there.
func findUnbreakable(text string, width int) string {
	word, _, _ := strings.Cut(text, " ")
	if !slices.Contains([]string{"p2pshare", "sudo", "echo", "netsh", "curl", "wget"}, stripStyles(word)) {
		return word
	}
	clause, _, found := strings.Cut(text, "; ")
	if found {
		clause += ";"
	}
	hasLongArguments := strings.ContainsAny(clause, `/\"=|`) || strings.Contains(clause, " '") || strings.Contains(clause, " 12D3KooW")
	if hasLongArguments || Width(clause) <= width {
		return clause
	}
	return word // a sentence that only names a command
}

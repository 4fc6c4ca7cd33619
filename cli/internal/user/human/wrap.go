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
		pieces := splitKeepingCommands(rest)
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
	label = strings.TrimSuffix(line, rest)
	if Width(label) > labelMax {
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
			lines = append(lines, strings.TrimRight(line, " "))
			line = indent + piece
		}
	}
	return append(lines, line)
}

// splitKeepingCommands splits a text at each space that is not in a command.
func splitKeepingCommands(text string) (pieces []string) {
	for words := strings.Split(text, " "); len(words) > 0; {
		n := countCommandWords(words)
		pieces = append(pieces, strings.Join(words[:n], " "))
		words = words[n:]
	}
	return pieces
}

const (
	commandWordsMin = 4 // as in p2pshare group leave office
	proseWordsMin   = 3 // so many plain words in a row are no arguments
)

// countCommandWords returns the length of the command with which the words begin, or 1 if there is none. A command ends with
// its clause, or where the sentence continues.
func countCommandWords(words []string) int {
	program := stripStyles(words[0])
	if !slices.Contains([]string{"p2pshare", "sudo", "echo", "netsh", "ufw", "curl", "wget"}, program) {
		return 1
	}
	quote := ""
	for i, word := range words {
		word = stripStyles(word)
		if quote == "" && strings.IndexAny(word, `'"`) == 0 {
			quote, word = word[:1], word[1:]
		}
		if quote != "" && !strings.HasSuffix(strings.TrimRight(word, ";,"), quote) {
			continue
		}
		quote = ""
		mayEnd := program == "p2pshare" && i+1 >= commandWordsMin && !strings.HasPrefix(word, "-")
		endsClause := strings.HasSuffix(word, ";") || strings.HasSuffix(word, ",")
		if endsClause || (mayEnd && beginsWithProse(words[i+1:])) {
			return i + 1
		}
	}
	return len(words)
}

func beginsWithProse(words []string) bool {
	isArgument := func(word string) bool {
		return strings.Trim(strings.TrimRight(word, ";,:"), "abcdefghijklmnopqrstuvwxyz0123456789") != ""
	}
	return len(words) >= proseWordsMin && !slices.ContainsFunc(words[:proseWordsMin], isArgument)
}

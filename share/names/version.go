package names

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/rangetable"
)

// knownCharacters are those of Unicode 15.0, the version of the protocols. Go has newer tables, with which a
// folder could get another content ID, and a name other keys. Unicode never changes the forms of a character that it has
// assigned, so it is enough to treat newer characters as unassigned.
var knownCharacters = rangetable.Assigned("15.0.0")

func isKnown(r rune) bool { return r < utf8.RuneSelf || unicode.Is(knownCharacters, r) }

// mapKnownRuns applies change to each run of known characters in s. The other characters stay as they are.
func mapKnownRuns(s string, change func(string) string) string {
	var changed strings.Builder
	start := 0
	for i, r := range s {
		if !isKnown(r) {
			changed.WriteString(change(s[start:i]))
			changed.WriteRune(r)
			start = i + utf8.RuneLen(r)
		}
	}
	return changed.String() + change(s[start:])
}

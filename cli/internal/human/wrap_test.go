package human

import (
	"strings"
	"testing"
)

func TestNotesBreakBetweenWordsButNotInCommands(t *testing.T) {
	for _, want := range []string{
		"note: it fits",
		"note: this sentence is longer\n  than thirty columns",
		"\x1b[2mnote:\x1b[0m this sentence is longer\n  than that",
		"hint: to see them, run\n  p2pshare ls -v; or wait",
		"hint: run\n  p2pshare get 'a name that is longer than the line'",
		"hint: p2pshare lan shows the\n  devices that are here",
	} {
		if got := WrapMessage(strings.ReplaceAll(want, "\n  ", " "), 30); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

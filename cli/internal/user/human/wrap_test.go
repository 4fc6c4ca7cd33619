package human

import (
	"regexp"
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
		"hint: run\n  p2pshare get 'one; and so on and on, too'",
		"note:\n  p2pshare sync --undo 4 ~/my-notes\n  undoes step 4",
		"join  p2pshare config set bootstrap 192.0.2.1:4001",
		"saved  photo.jpg  3 MiB from a\n       device",
	} {
		if got := WrapMessage(regexp.MustCompile(`\n +`).ReplaceAllString(want, " "), 30); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

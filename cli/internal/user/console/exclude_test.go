package console

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

type bufferTerminal struct{ bytes.Buffer }

func (*bufferTerminal) TerminalSize() (width, height int) { return 200, 24 }

func TestExcludeThatLeavesOutNothingNeedsConsent(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "secret.txt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		exclude, dir, answer string
		asks, continues      bool
	}{
		{"secret.txt", dir, "", false, true},
		{"secert.txt", dir, "\n", true, false},
		{"secert.txt", dir, "y\n", true, true},
		{"!secert.txt", dir, "", false, true},                      // an exception without effect shares nothing more
		{"secert.txt", filepath.Join(dir, "new"), "", false, true}, // a sync will make this folder
	} {
		var in, screen bufferTerminal
		in.WriteString(c.answer)
		con := New(IO{In: &in, Out: &screen, Err: &screen, Env: func(string) string { return "" }})
		_, err := con.ReadExcludeFlags(t.Context(), []string{c.exclude}, []string{c.dir})
		if asks := strings.Contains(screen.String(), "[y/N]"); asks != c.asks || (err == nil) != c.continues {
			t.Errorf("%+v: error %v, screen %q", c, err, screen.String())
		}
	}
}

package e2e

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func sendToTerminal(t *testing.T, ann, bob *lab.Peer) {
	term := bob.OnTerminal(t, 120, func(*exec.Cmd) {}, "receive")
	term.Await(t, 0, regexp.MustCompile(`waiting for what is sent to terminal`))
	lab.WriteRandom(t, filepath.Join(ann.Dir, "a.bin"), 300*lab.KiB, "a")
	send, _ := ann.StartSend(t, "a.bin", "--to", "terminal")
	// Log messages of -v may appear in between.
	term.Await(t, 0, regexp.MustCompile(`(?s)sends a\.bin, 300 KiB\r\n.*accept\? \[y/N/a\] `))
	term.Write(t, "y\n")
	if code := term.End(); code != 0 {
		t.Errorf("receive: exit %d\n%s", code, term.Shown.String())
	}
	lab.CheckSame(t, filepath.Join(ann.Dir, "a.bin"), filepath.Join(bob.Dir, "a.bin"))
	if code, _ := send.AwaitEvents(t); code != 0 {
		t.Errorf("send: exit %d\n%s", code, send.Stderr)
	}
}

// TestGetAsksForTheCode runs get without an argument on a terminal.
func TestGetAsksForTheCode(t *testing.T) {
	t.Parallel()
	for typed, shows := range map[string]string{
		"4821 guitr river lamp\n": `did you mean "guitar"?`,
		"\n":                      "get needs one WHAT",
	} {
		term := lab.NewPeer(t, lab.Loopback...).OnTerminal(t, 120, func(*exec.Cmd) {}, "get")
		term.Await(t, 0, regexp.MustCompile(`code: $`))
		term.Write(t, typed)
		if code := term.End(); code != 2 || !strings.Contains(term.Shown.String(), shows) {
			t.Errorf("typed %q: exit %d, want 2 and %q:\n%s", typed, code, shows, term.Shown.String())
		}
	}
}

package e2e

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// TestHelpShowsPagesInThePager runs help PAGE on a terminal.
func TestHelpShowsPagesInThePager(t *testing.T) {
	t.Parallel()
	for _, pager := range []string{"sed s/^/paged:/", "no-such-pager"} {
		term := lab.NewPeer(t, lab.Loopback...).OnTerminal(t, 60, func(c *exec.Cmd) {
			c.Args = []string{c.Args[0], "help", "first-steps"} // help accepts no network flags
			c.Env = append(c.Env, "PAGER="+pager)
		})
		code := term.End()
		shown := term.Shown.String()
		if paged := strings.Contains(shown, "paged:First steps"); code != 0 || paged != strings.HasPrefix(pager, "sed") || !strings.Contains(shown, "First steps") {
			t.Errorf("PAGER=%q: exit %d:\n%s", pager, code, shown)
		}
	}
}

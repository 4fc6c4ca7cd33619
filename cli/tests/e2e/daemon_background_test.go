package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func TestBackgroundDaemonSaysWhyItDoesNotStart(t *testing.T) {
	t.Parallel()
	ann := lab.NewPeer(t)
	dir := filepath.Join(ann.Dir, "logs")
	lab.NoError(t, os.Mkdir(dir, 0o755))
	r := ann.Run(t, "daemon", "--background", "--log-file", dir)
	why, hint, _ := strings.Cut(r.Stderr, "\n")
	if r.Code != 1 || !strings.HasPrefix(why, "p2pshare: the daemon did not start: log: ") || !strings.HasPrefix(hint, "hint: choose a file") {
		t.Errorf("exit %d, want 1 with the daemon's error and hint:\n%s", r.Code, r.Stderr)
	}
}

func TestBackgroundDaemonTakesRelativePaths(t *testing.T) {
	t.Parallel()
	ann := lab.NewPeer(t)
	r := ann.Run(t, "daemon", "--background", "--log-file", "my.log")
	defer ann.Must(t, "stop")
	_, err := os.Stat(filepath.Join(ann.Dir, "my.log"))
	if r.Code != 0 || err != nil || strings.Contains(fmt.Sprint(r.Events), "ignored") {
		t.Errorf("exit %d, %v; want a log and no warning: %v\n%s", r.Code, err, r.Events, r.Stderr)
	}
}

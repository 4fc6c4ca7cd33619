package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

func TestOnlyCtrlCSaysGoodbye(t *testing.T) {
	t.Parallel()
	for signal, want := range map[os.Signal]string{
		os.Interrupt:    "has stopped sharing",
		syscall.SIGTERM: "does not respond",
		syscall.SIGHUP:  "does not respond",
	} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			ann, bob := lab.NewPeer(t, lab.Loopback...), lab.NewPeer(t, lab.Loopback...)
			lab.WriteRandom(t, filepath.Join(ann.Dir, "film"), 32*lab.MiB, "film")
			add := ann.Serve(t, "add", "film", "--max-up", "200K")

			get := bob.Start(t, "get", "film", "--peer", add.Addr(t))
			get.Await(t, "data", func(e lab.Event) bool { return e.Text("phase") == "fetching" && e.Number("done") > 0 })
			add.End(t, signal)

			note := get.Await(t, "a note about the wait", func(e lab.Event) bool { return strings.Contains(e.Text("message"), ": waiting") })
			if !strings.Contains(note.Text("message"), want) {
				t.Errorf("get says %q, want %q", note.Text("message"), want)
			}
		})
	}
}

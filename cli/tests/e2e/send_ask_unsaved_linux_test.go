package e2e

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"golang.org/x/sys/unix"
)

// TestRequestEndsWithoutWhatCannotBeSaved: the receiver's disk accepts no large files. The command that has asked for
// files reports the missing one, and ends.
func TestRequestEndsWithoutWhatCannotBeSaved(t *testing.T) {
	t.Parallel()
	const most = 32 * lab.MiB // more than the files of the data directory have
	hosts := lab.NewNetwork(t).LAN(2)
	ann, bob := lab.NewLANPeer(t, hosts[0]), lab.NewLANPeer(t, hosts[1])
	photos := filepath.Join(bob.Dir, "photos")
	lab.WriteRandom(t, filepath.Join(photos, "small.jpg"), 1000, "small")
	lab.WriteRandom(t, filepath.Join(photos, "large.mp4"), most+1, "large")
	receive := ann.Start(t, "receive", "--link")
	code := receive.Await(t, "a code", lab.OfKind("offered")).Text("code")
	if err := unix.Prlimit(receive.Cmd.Process.Pid, unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: most, Max: most}, nil); err != nil {
		t.Fatal(err)
	}
	bob.Start(t, "send", "photos", "--to", code)
	receive.Await(t, "the end of the command", lab.OfKind("received"))
	if code, _ := receive.AwaitExit(t, time.Minute); code != 12 {
		t.Errorf("the command ended with %d\n%s", code, receive.Stderr)
	}
	if _, err := os.Stat(filepath.Join(ann.Dir, "photos", "small.jpg")); err != nil {
		t.Error(err)
	}
}

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/testset"
)

// TestHomeOnAStick puts the data directory on a disk without modes, links and sockets.
func TestHomeOnAStick(t *testing.T) {
	t.Parallel()
	testset.Long(t, "mounts a disk")
	for _, name := range []string{"mkfs.exfat", "mount.exfat-fuse", "losetup"} {
		if _, err := exec.LookPath(name); err != nil || os.Getuid() != 0 {
			t.Skip("needs root, exfatprogs and exfat-fuse")
		}
	}
	image, stick := filepath.Join(t.TempDir(), "image"), t.TempDir()
	run := func(args ...string) string {
		t.Helper()
		out, err := exec.Command(args[0], args[1:]...).CombinedOutput()
		if err != nil {
			t.Skipf("%s: %v: %s", args[0], err, out)
		}
		return strings.TrimSpace(string(out))
	}
	run("truncate", "-s", "100M", image)
	run("mkfs.exfat", image)
	device := run("losetup", "-f", "--show", image)
	t.Cleanup(func() { run("losetup", "-d", device) })
	run("mount.exfat-fuse", "-o", "fmask=022,dmask=022", device, stick)
	t.Cleanup(func() { run("umount", stick) })
	ann := newPeer(t, loopback...)
	ann.home = filepath.Join(stick, "p2pshare")
	if err := os.WriteFile(filepath.Join(stick, "talk.txt"), []byte("talk"), 0o600); err != nil {
		t.Fatal(err)
	}
	first := ann.serve(t, "daemon")
	ann.must(t, "add", filepath.Join(stick, "talk.txt"))
	first.end(t, os.Kill)
	if again := ann.serve(t, "daemon"); again.id() != first.id() {
		t.Errorf("the identity was %s, and is %s after a restart", first.id(), again.id())
	}
	if got := ann.must(t, "ls"); got.text("name") != "talk.txt" {
		t.Errorf("ls = %v, want talk.txt", got)
	}
}

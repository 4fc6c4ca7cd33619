package e2e

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// mountStick mounts a disk with exFAT, and returns its path.
func mountStick(t *testing.T) string {
	t.Helper()
	testset.Long(t, "mounts a disk")
	for _, name := range []string{"mkfs.exfat", "mount.exfat-fuse", "losetup"} {
		if _, err := exec.LookPath(name); err != nil || os.Getuid() != 0 {
			t.Skip("needs root, exfatprogs and exfat-fuse")
		}
	}
	image := filepath.Join(t.TempDir(), "image")
	stick := t.TempDir()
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
	return stick
}

// TestHomeOnAStick puts the data directory on a disk without modes, links and sockets.
func TestHomeOnAStick(t *testing.T) {
	t.Parallel()
	stick := mountStick(t)
	ann := lab.NewPeer(t, lab.Loopback...)
	ann.Home = filepath.Join(stick, "p2pshare")
	if err := os.WriteFile(filepath.Join(stick, "talk.txt"), []byte("talk"), 0o600); err != nil {
		t.Fatal(err)
	}
	first := ann.Serve(t, "daemon")
	ann.Must(t, "add", filepath.Join(stick, "talk.txt"))
	first.End(t, os.Kill)
	if again := ann.Serve(t, "daemon"); again.ID() != first.ID() {
		t.Errorf("the identity was %s, and is %s after a restart", first.ID(), again.ID())
	}
	if got := ann.Must(t, "ls"); got.Text("name") != "talk.txt" {
		t.Errorf("ls = %v, want talk.txt", got)
	}
}

// TestSyncMapsNamesOnAStick syncs with a disk that has no modes, forbids some characters, and does not distinguish case. Its device
// changes such names, and the other device must never notice that.
func TestSyncMapsNamesOnAStick(t *testing.T) {
	t.Parallel()
	stick := mountStick(t)
	ann, bob := newSyncPair(t)
	bob.folder = filepath.Join(stick, "notes")
	onAnn := map[string]string{"a:b.txt": "colon", "x>y/z": "arrow", "Test": "upper", "test": "lower", "readme": "read me", "docs/a": "a", "run.sh": "true"}
	onBob := map[string]string{"a_b.txt": "colon", "x_y/z": "arrow", "Test": "upper", "test (2)": "lower", "readme": "read me", "docs/a": "a", "run.sh": "true"}
	for local, text := range onAnn {
		ann.write(local, text)
	}
	lab.NoError(t, os.Chmod(ann.path("run.sh"), 0o755))
	// awaitChanges waits until each device has exactly its files, with these changes. An empty text removes a file.
	awaitChanges := func(ofAnn, ofBob map[string]string) {
		t.Helper()
		maps.Copy(onAnn, ofAnn)
		maps.Copy(onBob, ofBob)
		awaitNoComplaint(t, 200*time.Millisecond, func() string {
			for d, texts := range map[*syncDevice]map[string]string{ann: onAnn, bob: onBob} {
				want := lab.Sums{}
				for local, text := range texts {
					if text != "" {
						want[local] = sha256.Sum256([]byte(text))
						want[filepath.Dir(local)] = [sha256.Size]byte{}
					}
				}
				delete(want, ".")
				if differ := lab.DifferentFiles(want, d.readFolder()); len(differ) > 0 {
					return fmt.Sprintf("%s is wrong in %q", d.name, differ)
				}
			}
			return describeUnrest(ann, bob)
		}, ann, bob)
	}
	joinDevices(ann, bob)
	awaitChanges(nil, nil)

	edits := map[string]string{"a_b.txt": "edited", "x_y/new": "new", "test (2)": "still lower", "run.sh": "false"}
	for local, text := range edits {
		bob.write(local, text)
	}
	awaitChanges(map[string]string{"a:b.txt": "edited", "x>y/new": "new", "test": "still lower", "run.sh": "false"}, edits)

	ann.rename("readme", "README")
	ann.rename("docs", "Docs")
	lab.NoError(t, os.Chmod(ann.path("Test"), 0o755))
	renamed := map[string]string{"readme": "", "README": "read me", "docs/a": "", "Docs/a": "a"}
	awaitChanges(renamed, renamed)

	for from, to := range map[string]string{"README": "ReadMe", "Docs": "DOCS"} {
		bob.rename(from, "between") // the kernel takes both spellings for one file, and would do nothing
		bob.rename("between", to)
	}
	renamed = map[string]string{"README": "", "ReadMe": "read me", "Docs/a": "", "DOCS/a": "a"}
	awaitChanges(renamed, renamed)

	checkCalm(func() {
		bob.turnOff(syscall.SIGTERM)
		bob.turnOn()
		awaitChanges(nil, nil)
		lab.Pause(t.Context(), time.Duration(testset.Count(0, 4, 30))*time.Second) // a disk without notifications is scanned every 3 s
	}, ann, bob)
	for local, want := range map[string]bool{"run.sh": true, "Test": true, "test": false, "a:b.txt": false, "x>y/new": false, "ReadMe": false, "DOCS/a": false} {
		info, err := os.Stat(ann.path(local))
		lab.NoError(t, err)
		if (info.Mode()&0o100 != 0) != want {
			t.Errorf("%s has the mode %v on the other disk, want executable: %t", local, info.Mode(), want)
		}
	}
}

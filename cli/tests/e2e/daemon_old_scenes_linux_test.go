package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gofrs/flock"
	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// oldScenes has two data directories of format 1, and the files that they share. Never write it again with a newer build.
//
// Release 0.3.0 has written the directory "killed". Its daemon was killed after these commands, and then sent/later was made:
//
//	p2pshare group create team --no-store
//	p2pshare pin pinned
//	p2pshare send sent --exclude draft --background
//	p2pshare serve-link linked &
//
// Release 0.5.0 has written the directory "spellings". Documents is a link to disk:
//
//	p2pshare add --exit Documents/taxes
//	p2pshare add --exit disk/taxes --to PEER
const (
	oldScenes     = "testdata/old-scenes.tar.gz"
	oldScenesRoot = "/tmp/p2pshare-old-scenes" // the records have absolute paths
	oldScenesCode = "9323-garden-symptom-bread"
	oldScenesPeer = "12D3KooWAJncW8qedM2yXSxF8Mj8879bi3hYcAKUUyH4Ah6t9Dkk"
)

func TestMigrationOfOldScenes(t *testing.T) {
	testset.Long(t, "runs the built program")
	t.Parallel()
	unpackOldScenes(t)

	for scene, check := range map[string]func(*testing.T, *lab.Peer){"killed": checkKilledScene, "spellings": checkSpellingsScene} {
		t.Run(scene, func(t *testing.T) {
			check(t, copyOldScene(t, scene, t.TempDir()))
		})

		// With less than a whole reserve, the start may fail at any step. That must lose nothing.
		for _, reserve := range []int{0, 8 * lab.KiB, 16 * lab.KiB, 32 * lab.KiB, 64 * lab.KiB, lab.MiB} {
			t.Run(fmt.Sprint(scene, " on a full disk with a reserve of ", reserve), func(t *testing.T) {
				const noSpace = 10
				disk := lab.MemoryDisk(t, 64)
				p := copyOldScene(t, scene, disk)
				lab.NoError(t, os.WriteFile(filepath.Join(p.Home, "reserve"), make([]byte, reserve), 0o600))

				empty := lab.FillDisk(t, disk)
				if r := p.RunPlain(t, "ls"); r.Code != 0 && (r.Code != noSpace || reserve == lab.MiB) {
					t.Errorf("ls: exit %d\n%s", r.Code, r.Stderr)
				}
				empty()
				check(t, p)
			})
		}

		t.Run(scene+" after kills", func(t *testing.T) {
			needPtrace(t)
			for _, call := range []string{"fdatasync", "fsync"} {
				for number := 1; ; number++ {
					p := copyOldScene(t, scene, t.TempDir())
					if killAtCall(t, p, call, number) {
						t.Run(fmt.Sprint(call, " ", number), func(t *testing.T) { check(t, p) })
					} else if number == 1 {
						t.Fatalf("the migration has not called %s", call)
					} else {
						break
					}
				}
			}
		})
	}
}

func unpackOldScenes(t *testing.T) {
	t.Helper()
	lock := flock.New(oldScenesRoot + ".lock") // another run of the tests may use the folder
	lab.NoError(t, lock.Lock())
	t.Cleanup(func() {
		lab.NoError(t, os.RemoveAll(oldScenesRoot))
		lab.NoError(t, lock.Close())
	})

	lab.NoError(t, os.RemoveAll(oldScenesRoot))
	lab.NoError(t, os.Mkdir(oldScenesRoot, 0o700))
	if out, err := exec.Command("tar", "-xzf", oldScenes, "-C", oldScenesRoot).CombinedOutput(); err != nil {
		t.Fatalf("tar: %v: %s", err, out)
	}
}

// copyOldScene returns a peer with a copy of a scene's data directory in dir. Its offer lasts for another hour.
func copyOldScene(t *testing.T, scene, dir string) *lab.Peer {
	t.Helper()
	p := lab.NewPeer(t, lab.Loopback...)
	p.Home = filepath.Join(dir, "home")
	p.Dir = oldScenesRoot
	if out, err := exec.Command("cp", "-a", "--sparse=always", filepath.Join(oldScenesRoot, scene), p.Home).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v: %s", err, out)
	}

	book := filepath.Join(p.Home, "offers.json")
	if text, err := os.ReadFile(book); err == nil {
		expires := fmt.Appendf(nil, `"expires":%q`, time.Now().Add(time.Hour).UTC().Format(time.RFC3339))
		lab.NoError(t, os.WriteFile(book, regexp.MustCompile(`"expires":"[^"]*"`).ReplaceAll(text, expires), 0o600))
	}
	return p
}

// killAtCall runs ls, and kills it when one of its threads makes a system call for the number-th time. It returns false if ls has
// ended before that.
func killAtCall(t *testing.T, p *lab.Peer, call string, number int) (isKilled bool) {
	t.Helper()
	inject := fmt.Sprintf("inject=%s:signal=KILL:when=%d", call, number)
	ls := p.Command(t.Context(), "ls")
	traced := exec.CommandContext(t.Context(), "strace", append([]string{"-f", "-o", os.DevNull, "-e", "trace=" + call, "-e", inject}, ls.Args...)...)
	traced.Env = ls.Env

	out, err := traced.CombinedOutput()
	if err != nil && traced.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Fatalf("ls with %s: %v\n%s", inject, err, out)
	}
	return err != nil
}

// checkKilledScene wants the offer and the pin to go on, and no share to outlast its offer, link or pin.
func checkKilledScene(t *testing.T, eve *lab.Peer) {
	daemon := eve.Serve(t, "daemon")
	fred := lab.NewPeer(t, append(slices.Clone(lab.Loopback), "--peer", daemon.Addr(t), "--timeout", "30s")...)

	fred.Must(t, "get", oldScenesCode, "-o", "received")
	lab.CheckSame(t, filepath.Join(oldScenesRoot, "sent/a"), filepath.Join(fred.Dir, "received/a"))
	if files, err := os.ReadDir(filepath.Join(fred.Dir, "received")); len(files) != 1 {
		t.Errorf("the offer has %v, %v, want only a", files, err)
	}

	const pinned = "b3:f9d2d2309ce4c9fe8d1b5afd25538b36756375ee0dab7c7f68806b8156713b4b"
	eve.AwaitLines(t, hasFields(map[string]string{"name": "pinned", "id": pinned}), "pins")
	fred.Must(t, "get", pinned, "-o", "copied")
	lab.CheckSame(t, filepath.Join(oldScenesRoot, "pinned/b"), filepath.Join(fred.Dir, "copied/b"))

	for _, listed := range eve.RunPlain(t, "ls").Events {
		if listed.Text("owner") == "" || listed.Text("name") == "linked" {
			t.Errorf("%s has outlasted what it was shared for: %v", listed.Text("name"), listed)
		}
	}
	if format, err := os.ReadFile(filepath.Join(eve.Home, "format")); string(format) != "2\n" {
		t.Errorf("the format is %q, %v, want 2", format, err)
	}
}

// checkSpellingsScene wants the public share to be suspended, until add leaves one restricted share.
func checkSpellingsScene(t *testing.T, gus *lab.Peer) {
	if status := fmt.Sprint(gus.RunPlain(t, "status").Events); !strings.Contains(status, "Documents/taxes is suspended") {
		t.Errorf("status names no suspended share: %s", status)
	}

	gus.Must(t, "add", "--exit", "Documents/taxes")
	listed := gus.RunPlain(t, "ls").Events
	if text := fmt.Sprint(listed); len(listed) != 1 || !strings.Contains(text, oldScenesPeer) || strings.Contains(text, "suspended") {
		t.Errorf("add has left %s, want one restricted share", text)
	}
}

package integration

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/errno"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/synced"
)

// findStored returns the path of the folder's file with this suffix in the data directory.
func (d *device) findStored(suffix string) string {
	d.t.Helper()
	paths, _ := filepath.Glob(filepath.Join(d.home, "synced", "*"+suffix)) // the pattern is valid
	if len(paths) != 1 {
		d.t.Fatalf("files *%s in the data directory: %q, want one", suffix, paths)
	}
	return paths[0]
}

func replaceInFile(t *testing.T, path, from, to string) {
	t.Helper()
	data, err := os.ReadFile(path)
	must(t, err)
	must(t, os.WriteFile(path, bytes.Replace(data, []byte(from), []byte(to), 1), 0o600))
}

// syncthing#3579.
func TestMovedFolderContinues(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	files := filler
	for _, way := range []string{"running", "stopped", "code", "lost"} {
		if way == "stopped" {
			bob.stop()
		}
		old := bob.dir
		bob.dir = filepath.Join(filepath.Dir(old), way)
		mustWhenFree(t, func() error { return os.Rename(old, bob.dir) })
		switch way {
		case "stopped":
			must(t, os.Mkdir(old, 0o777))
			bob.start()
			bob.invite()
		case "running":
			bob.awaitState(share.FollowAsking)
			bob.invite()
		case "lost":
			bob.remove(".")
			fallthrough
		case "code":
			bob.join(ann, share.SyncOptions{})
		}
		bob.write(tree{way: way})
		files = with(files, tree{way: way})
		awaitFiles(t, files, ann, bob)
		if all := bob.Lib.Syncing(); len(all) != 1 || all[0].Dir != bob.dir {
			t.Fatalf("%s: bob syncs %+v, want only %s", way, all, bob.dir)
		}
	}

	copied := bob.dir + " copy"
	must(t, os.CopyFS(copied, os.DirFS(bob.dir)))
	if s, err := bob.Lib.Sync(t.Context(), copied, share.SyncOptions{}); err != nil || len(s.Devices) > 0 || len(bob.Lib.Syncing()) != 2 {
		t.Errorf("Sync of a copy = %+v, %v; want a separate folder", s, err)
	}
}

func TestFolderContinuesAfterDamage(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	bob.stop()
	must(t, os.Truncate(bob.findStored(".json"), 100))
	replaceInFile(t, bob.path(".p2pshare-old/.sync"), `"path":"1"`, `"path":"0"`)
	bob.remove("2") // only the other journal makes this a deletion
	bob.start()
	awaitFiles(t, with(filler, tree{"2": ""}), ann, bob)
	aside := bob.status().SetAside
	if len(aside) != 2 {
		t.Fatalf("set aside: %+v, want the record and a journal", aside)
	}
	must(t, errors.Join(os.Remove(aside[0].Path), os.Remove(aside[1].Path)))
	if aside := bob.status().SetAside; len(aside) > 0 {
		t.Errorf("set aside after the deletion: %+v", aside)
	}
}

func TestFolderWithoutUsableRecordWaits(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	restartWaiting := func(problem string, damage func()) {
		t.Helper()
		bob.stop()
		damage()
		bob.start()
		if s := bob.awaitState(share.FollowWaiting); s.Dir != bob.dir || !strings.Contains(s.Problem, problem) {
			t.Fatalf("status = %+v, want %s with the problem %q", s, bob.dir, problem)
		}
		if _, err := bob.Lib.Sync(t.Context(), bob.dir, share.SyncOptions{}); !errors.Is(err, share.ErrRefused) {
			t.Errorf("Sync = %v, want ErrRefused", err)
		}
	}
	restartWaiting("damaged", func() {
		must(t, errors.Join(os.Truncate(bob.findStored(".json"), 0), os.Truncate(bob.findStored(".copy"), 0)))
	})
	bob.join(ann, share.SyncOptions{})
	awaitFiles(t, filler, ann, bob)

	restartWaiting("newer version", func() {
		replaceInFile(t, bob.findStored(".journal"), `"v":1`, `"v":2`)
		replaceInFile(t, bob.path(".p2pshare-old/.sync"), `"v":1`, `"v":2`)
	})
	restartWaiting("newer version", func() { replaceInFile(t, bob.findStored(".json"), `"v":1`, `"v":2`) })
	if _, err := bob.Lib.StopSync(t.Context(), bob.dir); err != nil || len(bob.Lib.Syncing()) > 0 {
		t.Errorf("StopSync = %v, and leaves %+v", err, bob.Lib.Syncing())
	}
	bob.join(ann, share.SyncOptions{})
	awaitFiles(t, filler, ann, bob)
}

func TestReinstalledDeviceIsToldApart(t *testing.T) {
	t.Parallel()
	ann, old := startPair(t, filler)
	old.stop()
	again := newDevice(t, "bob", nil)
	again.join(ann, share.SyncOptions{})
	ann.awaitStatus("one online bob", func(s share.Synced) bool { return s.Devices[0].Online != s.Devices[1].Online })
	awaitFiles(t, filler, ann, again)
	_, err := ann.Lib.RemoveFromSync(t.Context(), ann.dir, "bob")
	if err == nil || !strings.Contains(err.Error(), old.ID().String()+" (last here") || !strings.Contains(err.Error(), again.ID().String()+" (online") {
		t.Errorf("RemoveFromSync = %v, want the state of each ID", err)
	}
}

func TestDeviceLearnsThatItsInviterWasRemoved(t *testing.T) {
	t.Parallel()
	all := startFolder(t, filler, "nas", "old")
	nas, old, laptop := all[0], all[1], newDevice(t, "laptop", nil)
	nas.stop()
	laptop.join(old, share.SyncOptions{})
	old.stop()
	nas.start()
	_, err := nas.Lib.RemoveFromSync(t.Context(), nas.dir, "old")
	must(t, err)
	must(t, laptop.Node.Connect(t.Context(), nas.AddrInfo()))
	laptop.awaitStatus("the cause", func(s share.Synced) bool { return strings.HasPrefix(s.Problem, "nas has removed old") })
	laptop.join(nas, share.SyncOptions{})
	awaitFiles(t, filler, nas, laptop)
}

func TestStrangerCantTellThatAFolderExists(t *testing.T) {
	t.Parallel()
	ann, stranger := newDevice(t, "ann", nil), newDevice(t, "stranger", nil)
	ann.invite()
	must(t, stranger.Node.Connect(t.Context(), ann.AddrInfo()))
	ask := func(id, hello string) string {
		stream, err := stranger.Node.OpenContent(t.Context(), ann.ID(), synced.Protocol, node.OpenOptions{})
		must(t, err)
		defer stream.Reset()
		io.WriteString(stream, `{"folder":"`+id+`"}`+"\n"+hello)
		stream.CloseWrite()
		answer, _ := io.ReadAll(stream) // a reset is an empty answer
		return string(answer)
	}
	id := strings.TrimSuffix(filepath.Base(ann.findStored(".json")), ".json")
	for _, hello := range []string{"", `{"end":{"op":"hello"}}` + "\n"} {
		if known, unknown := ask(id, hello), ask("other", hello); known != unknown {
			t.Errorf("after %q, the answer is %q for the folder, and %q for another", hello, known, unknown)
		}
	}
}

func TestVeryLongPathIsRefused(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", nil)
	if _, err := ann.Lib.Sync(t.Context(), ann.path(strings.Repeat(strings.Repeat("d", 199)+"/", 300)), share.SyncOptions{}); !errors.Is(err, errno.NameTooLong) {
		t.Errorf("Sync = %.200v, want that it is too long", err)
	}
}

func TestDamagedCopyOfTheRecordIsListed(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", filler)
	ann.invite()
	for _, c := range []struct{ size, listed int }{{0, 0}, {100, 1}} { // a crash may leave an empty copy
		ann.awaitState(share.FollowCurrent)
		ann.stop()
		must(t, os.Truncate(ann.findStored(".copy"), int64(c.size)))
		ann.start()
		if got := ann.status().SetAside; len(got) != c.listed {
			t.Errorf("with a copy of %d bytes, %v is listed, want %d files", c.size, got, c.listed)
		}
	}
}

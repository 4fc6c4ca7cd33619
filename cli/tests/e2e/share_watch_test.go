package e2e

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// TestWatchedDirectoryIsUpToDate changes a watched directory while the daemon runs, and while it is stopped.
// Downloads by name must return the current content.
func TestWatchedDirectoryIsUpToDate(t *testing.T) {
	t.Parallel()
	sharer := lab.NewPeer(t, lab.Loopback...)
	getter := lab.NewPeer(t, lab.Loopback...)
	tree := filepath.Join(sharer.Dir, "tree")
	lab.WriteTree(t, tree, 100)
	daemon := sharer.Serve(t, "daemon")
	if added := sharer.Must(t, "add", "--watch", tree); added["watched"] != true {
		t.Fatalf("added: %v, want it watched", added)
	}
	listed := func() (lab.Event, lab.Event) {
		t.Helper()
		l := sharer.Must(t, "ls")
		w, _ := l["watch"].(map[string]any)
		return l, w
	}
	awaitID := func(previous string) string {
		t.Helper()
		for deadline := time.Now().Add(lab.CommandMax); ; lab.Pause(t.Context(), lab.LookEvery) {
			if l, _ := listed(); l.Text("id") != previous {
				return l.Text("id")
			}
			if time.Now().After(deadline) {
				t.Fatal("the change was not noticed in time")
			}
		}
	}
	for deadline := time.Now().Add(lab.CommandMax); ; lab.Pause(t.Context(), lab.LookEvery) {
		_, w := listed()
		if w["running"] == true && w.Text("scanned") != "" && (runtime.GOOS != "linux" || (w["events"] == true && w.Text("problem") == "")) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("ls says of the watch: %v", w)
		}
	}
	first, _ := listed()

	if err := os.Rename(filepath.Join(tree, "d1"), filepath.Join(tree, "moved")); err != nil {
		t.Fatal(err)
	}
	second := awaitID(first.Text("id"))
	// After it was killed, a daemon must detect the missed changes when it starts again.
	daemon.End(t, syscall.SIGKILL)
	lab.WriteRandom(t, filepath.Join(tree, "moved", "new"), 300*lab.KiB, "new")
	if err := os.RemoveAll(filepath.Join(tree, "d2")); err != nil {
		t.Fatal(err)
	}
	daemon = sharer.Serve(t, "daemon")
	awaitID(second)
	got := getter.Must(t, "get", "tree", "--peer", daemon.Addr(t))
	if l, _ := listed(); got.Text("id") != l.Text("id") {
		t.Errorf("got %s, want the newest, %s", got.Text("id"), l.Text("id"))
	}
	lab.CheckSameTree(t, tree, filepath.Join(getter.Dir, "tree"))

	if r := sharer.RunPlain(t, "rm", "tree"); r.Code != 0 {
		t.Fatalf("rm: exit %d %s", r.Code, r.Stderr)
	}
	lab.WriteRandom(t, filepath.Join(tree, "later"), lab.KiB, "later")
	if r := sharer.RunPlain(t, "ls"); r.Code != 0 || len(r.Events) != 0 {
		t.Errorf("ls after rm: %v", r.Events)
	}
}

// TestAddWatchReportsChanges checks add --watch without a daemon.
func TestAddWatchReportsChanges(t *testing.T) {
	t.Parallel()
	sharer := lab.NewPeer(t, lab.Loopback...)
	path := filepath.Join(sharer.Dir, "report")
	if err := os.WriteFile(path, []byte("one"), 0o644); err != nil {
		t.Fatal(err)
	}
	adding := sharer.Start(t, "add", "--watch", path)
	added := adding.Await(t, "added", func(e lab.Event) bool { return e.Text("event") == "added" })
	adding.AwaitReady(t)
	if err := os.WriteFile(path, []byte("two, longer"), 0o644); err != nil {
		t.Fatal(err)
	}
	changed := adding.Await(t, "the change", func(e lab.Event) bool { return e.Text("event") == "changed" })
	if changed.Text("was") != added.Text("id") || changed.Number("size") != 11 || changed.Number("hashed") != 11 {
		t.Errorf("changed: %v", changed)
	}
	if !strings.HasSuffix(changed.Text("path"), "report") {
		t.Errorf("path %q", changed.Text("path"))
	}
}

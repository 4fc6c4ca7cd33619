package e2e

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// In these tests one person is at work, so no device may ask or make a conflict copy. awaitSameFolder fails if one asks.

func needProgram(t testing.TB, name string) {
	t.Helper()
	testset.Long(t, "runs "+name)
	if _, err := exec.LookPath(name); err != nil {
		t.Skip("needs the program " + name)
	}
}

// runInFolder runs a program in the folder, and returns what it prints.
func (d *syncDevice) runInFolder(args ...string) string {
	d.t.Helper()
	c := exec.Command(args[0], args[1:]...)
	c.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_CONFIG_NOSYSTEM=1")
	c.Dir = d.folder
	out, err := c.CombinedOutput()
	if err != nil {
		d.t.Fatalf("%s: %q: %v: %s", d.name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// TestSyncKeepsGitWorking syncs a folder that is a repository. In the soak set, the person changes the device after each round.
func TestSyncKeepsGitWorking(t *testing.T) {
	t.Parallel()
	needProgram(t, "git")
	ann, bob := newSyncPair(t)
	git := func(d *syncDevice, args ...string) string {
		t.Helper()
		return d.runInFolder(append([]string{"git", "-c", "user.name=Ann", "-c", "user.email=ann@example.org", "-c", "gc.auto=0"}, args...)...)
	}
	commit := func(d *syncDevice, message string, paths ...string) {
		t.Helper()
		for _, local := range paths {
			d.write(local, message+" in "+local)
		}
		git(d, "add", ".")
		git(d, "commit", "-m", message)
	}
	ann.write("README", "first")
	git(ann, "init", "-b", "main", "--template=")
	commit(ann, "first", "src/a.c", "src/b.c", "src/c.c", "doc/a.md")
	joinDevices(ann, bob)
	at := ann
	other := bob
	for round := range testset.Count(0, 1, 6) {
		branch := fmt.Sprint("topic-", round)
		for _, work := range []func(){
			func() { commit(at, "before "+branch, "src/a.c") },
			func() { git(at, "checkout", "-b", branch); commit(at, branch, "src/b.c", branch+"/new.c") },
			func() { git(at, "checkout", "main"); commit(at, "beside "+branch, "doc/a.md") },
			func() { git(at, "merge", "--no-edit", branch) },
			func() { git(at, "gc", "--prune=now") },
		} {
			work()
			lab.Pause(t.Context(), time.Duration(400+200*round)*time.Millisecond) // the other device gets some of the steps
		}
		awaitSameFolder(ann, bob)
		if out := git(other, "fsck", "--full", "--no-dangling") + git(other, "status", "--porcelain"); out != "" {
			t.Errorf("git fsck and git status on the other device: %s", out)
		}
		if want, got := git(at, "log", "--all", "--format=%H%d"), git(other, "log", "--all", "--format=%H%d"); got != want || strings.Contains(git(at, "ls-files"), lab.OldVersions) {
			t.Errorf("the other device has the commits\n%s\nwant\n%s\nand no old versions in\n%s", got, want, git(at, "ls-files"))
		}
		awaitSameFolder(ann, bob) // git status has written its index
		at, other = other, at
	}
	checkCopies(0, ann, bob)
}

// TestSyncKeepsDatabasesIntact writes to SQLite databases, and checks each version that reaches the other device.
func TestSyncKeepsDatabasesIntact(t *testing.T) {
	t.Parallel()
	needProgram(t, "sqlite3")
	ann, bob := newSyncPair(t)
	ann.write("README", "databases")
	modes := []string{"wal", "delete", "truncate", "persist"}
	for _, mode := range modes {
		ann.runInFolder("sqlite3", mode+".db", "CREATE TABLE t(n, data); CREATE INDEX i ON t(data); INSERT INTO t VALUES(0, '')")
	}
	joinDevices(ann, bob)
	checked := map[string]bool{}
	scratch := filepath.Join(t.TempDir(), "copy.db")
	checkArrived := func() {
		for _, mode := range modes {
			data, err := os.ReadFile(bob.path(mode + ".db"))
			if err != nil || checked[string(data)] {
				continue // it is missing for a moment while it is replaced
			}
			checked[string(data)] = true
			lab.NoError(t, os.WriteFile(scratch, data, 0o666))
			if out := bob.runInFolder("sqlite3", scratch, "PRAGMA integrity_check; SELECT sum(n) FROM t"); out != "ok\n0" {
				t.Fatalf("%s.db on the other device: %s; want it intact, with whole transactions", mode, out)
			}
		}
	}
	for range testset.Count(0, 2, 15) {
		var sessions []*exec.Cmd
		var inputs []io.WriteCloser
		for _, mode := range modes {
			c := exec.CommandContext(t.Context(), "sqlite3", "-bail", "-cmd", "PRAGMA cache_size=2; PRAGMA journal_mode="+mode, ann.path(mode+".db"))
			in, err := c.StdinPipe()
			lab.NoError(t, errors.Join(err, c.Start()))
			sessions = append(sessions, c)
			inputs = append(inputs, in)
		}
		// The small cache makes SQLite write before the commit. The daemon scans in the pause, and after the program has ended.
		const insert = "INSERT INTO t SELECT %d, randomblob(500) FROM generate_series(1, 100);\n"
		for _, statements := range []string{"BEGIN;" + fmt.Sprintf(insert, 1), fmt.Sprintf(insert, -1) + "COMMIT;\n"} {
			for _, in := range inputs {
				fmt.Fprint(in, statements)
			}
			lab.Pause(t.Context(), time.Second)
			checkArrived()
		}
		for i, c := range sessions {
			lab.NoError(t, errors.Join(inputs[i].Close(), c.Wait()))
		}
		awaitNoComplaint(t, 100*time.Millisecond, func() string {
			checkArrived()
			for _, mode := range modes {
				if data, err := os.ReadFile(ann.path(mode + ".db")); err != nil || !checked[string(data)] {
					return mode + ".db does not arrive after its program has ended"
				}
			}
			return describeUnrest(ann, bob)
		}, ann, bob)
	}
	if logs, _ := filepath.Glob(bob.path("*.db-*")); len(logs) > 0 {
		t.Errorf("the other device has got %q", logs)
	}
	checkCopies(0, ann, bob)
}

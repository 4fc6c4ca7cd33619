package integration

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

// git runs a command in a directory of the folder, and returns its output.
func (d *device) git(dir, command string) string {
	d.t.Helper()
	cmd := exec.Command("git", strings.Fields("-c user.name=ann -c user.email=ann@example.org "+command)...)
	cmd.Dir, cmd.Env = d.path(dir), append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	out, err := cmd.CombinedOutput()
	if err != nil {
		d.t.Fatalf("git %s on %s: %v\n%s", command, d.name, err, out)
	}
	return string(out)
}

// refreshIndex runs git status so that it has to write the index.
func (d *device) refreshIndex(minutes time.Duration) {
	d.t.Helper()
	must(d.t, os.Chtimes(d.path("repo/1"), time.Time{}, time.Now().Add(-minutes*time.Minute)))
	d.git("repo", "status")
}

func awaitSame(t *testing.T, all ...*device) {
	t.Helper()
	await(t, func() string {
		for _, d := range all[1:] {
			if !maps.Equal(readTree(d.dir), readTree(all[0].dir)) {
				return d.name + " has other files than " + all[0].name
			}
		}
		return describeUnrest(all)
	})
}

// startRepository returns two devices with a repository that has one commit. The second one is stopped.
func startRepository(t *testing.T, options, indexOptions string) (ann, bob *device) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip(err)
	}
	t.Parallel()
	ann = newDevice(t, "ann", tree{"repo/1": "one", "repo/sub/a": "two", "repo/sub/b": "three"})
	bob = newDevice(t, "bob", nil)
	for _, command := range []string{"init --template= -b main " + options, "add .", "update-index " + indexOptions, "commit -m first"} {
		ann.git("repo", command)
	}
	bob.join(ann, share.SyncOptions{})
	awaitSame(t, ann, bob)
	bob.stop()
	return ann, bob
}

func TestGitStatusUnstagesNothing(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	for name, options := range map[string][2]string{"usual": {}, "SHA-256 and version 4": {"--object-format=sha256", "--index-version 4"}, "split": {"", "--split-index"}} {
		t.Run(name, func(t *testing.T) {
			ann, bob := startRepository(t, options[0], options[1])
			ann.write(tree{"repo/new": "staged"})
			ann.git("repo", "add new")
			ann.stop()
			for i := range time.Duration(2) { // each start scans the folder
				bob.refreshIndex(1 + i)
				bob.start()
				bob.awaitState(share.FollowCurrent)
				bob.stop()
			}
			ann.start()
			bob.start()
			bob.join(ann, share.SyncOptions{}) // both have new ports
			awaitSame(t, ann, bob)
			if got := bob.git("repo", "--no-optional-locks status --short"); got != "A  new\n" || bob.status().Copies > 0 {
				t.Errorf("git status = %q with the copies %q, want the staged file and no copy", got, bob.status().CopyPaths)
			}
		})
	}
}

func TestRefreshThatOverwritesAnArrivalUnstagesNothing(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("the time of the arrival is not known there")
	}
	ann, bob := startRepository(t, "", "")
	bob.refreshIndex(1)
	late := filepath.Join(t.TempDir(), "index")
	must(t, os.WriteFile(late, []byte(readTree(bob.dir)["repo/.git/index"]), 0o666))
	ann.write(tree{"repo/new": "staged"})
	ann.git("repo", "add new")
	bob.start()
	awaitSame(t, ann, bob)
	must(t, os.Rename(late, bob.path("repo/.git/index")))
	awaitSame(t, ann, bob)
	if got := ann.git("repo", "--no-optional-locks status --short"); got != "A  new\n" {
		t.Errorf("git status = %q, want the staged file", got)
	}
}

func TestGitGCUndoesNoCommit(t *testing.T) {
	ann, bob := startRepository(t, "", "")
	ann.git("repo", "commit --allow-empty -m second")
	ann.git("repo", "gc")
	bob.git("repo", "gc")
	bob.start()
	awaitSame(t, ann, bob)
	if got := bob.git("repo", "log --format=%s"); got != "second\nfirst\n" {
		t.Errorf("git log = %q, want both commits", got)
	}
}

func TestLostCommitIsListed(t *testing.T) {
	ann, bob := startRepository(t, "", "")
	bob.git("repo", "commit --allow-empty -m bob")
	ann.git("repo", "commit --allow-empty -m ann")
	commits := bob.git("repo", "rev-parse HEAD") + ann.git("repo", "rev-parse HEAD")
	bob.start()
	awaitSame(t, ann, bob)
	copies := ann.status().CopyPaths
	if len(copies) != 1 || !strings.HasPrefix(string(copies[0]), "repo/.git/refs-heads-main (") {
		t.Fatalf("CopyPaths = %q, want one of the branch", copies)
	}
	if lost := readTree(ann.dir)[string(copies[0])]; !strings.Contains(commits, lost) || lost == ann.git("repo", "rev-parse HEAD") {
		t.Errorf("the copy has %q, want the other one of %q", lost, commits)
	}
	ann.git("repo", "fsck")
}

// owncloud/client#3857.
func TestConflictBreaksNoBareRepository(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"site.git/refs/heads/main": "first"}))
	bob.stop()
	bob.write(tree{"site.git/refs/heads/main": "of bob"})
	bob.backdate("site.git/refs/heads/main", time.Second)
	ann.write(tree{"site.git/refs/heads/main": "of ann"})
	bob.start()
	awaitFiles(t, with(filler, tree{"site.git/refs/heads/main": "of ann", "site.git/refs-heads-main (bob *)": "of bob"}), ann, bob)
}

func TestRefreshedIndexIsNoDamage(t *testing.T) {
	ann, bob := startRepository(t, "", "")
	bob.refreshIndex(1)
	bob.start()
	awaitSame(t, ann, bob)
	if old := ann.listOld(); !strings.Contains(old, "/index=") || strings.Contains(old, "yours") {
		t.Errorf("ann's old versions are %q, want the index among those that expire", old)
	}
}

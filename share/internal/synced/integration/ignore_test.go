package integration

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

// awaitShared waits until d is at rest with the others, and they have these files. d may have more.
func (d *device) awaitShared(want tree, others ...*device) {
	d.t.Helper()
	await(d.t, func() string {
		has := hideMarks(readTree(d.dir))
		for local, text := range want {
			if has[local] != text {
				return d.name + " lacks " + local
			}
		}
		return describeUnrest(append(others, d))
	})
	d.write(tree{"1": "later"}) // the scan that finds this has seen all other files
	awaitFiles(d.t, with(want, tree{"1": "later"}), others...)
}

func TestRulesOfAConflictCopyCount(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{".p2pignore": "*.o\n"}))
	ann.stop()
	ann.write(tree{".p2pignore": "*.o\nprivate/\n", "private/diary": "secret"})
	must(t, os.Chtimes(ann.path(".p2pignore"), time.Time{}, time.Now().Add(-time.Minute)))
	bob.write(tree{".p2pignore": "*.o\n!private/\n"})
	ann.start()
	ann.awaitShared(with(filler, tree{".p2pignore": "*.o\n!private/\n", ".p2pignore (ann *)": "*.o\nprivate/\n"}), bob)

	bob.remove(string(bob.status().CopyPaths[0]))
	awaitFiles(t, with(filler, tree{"1": "later", ".p2pignore": "*.o\n!private/\n", "private/diary": "secret"}), ann, bob)
}

func TestIgnoreFileOutlivesTheDeletionOfItsDirectory(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ ann, bob tree }{
		"edited here":      {bob: tree{"app/main.c": "more"}},
		"made again there": {ann: tree{"app/new.c": "new"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ann, bob := startPair(t, with(filler, tree{"app/.P2Pignore": ".env\n", "app/main.c": "code"}))
			bob.stop()
			bob.write(with(tree{"app/.env": "secret"}, c.bob))
			ann.remove("app")
			ann.awaitStatus("the deletion", func(s share.Synced) bool { return s.Files == int64(len(filler)) })
			ann.write(c.ann)
			ann.awaitStatus("the new files", func(s share.Synced) bool { return s.Files == int64(len(filler)+len(c.ann)) })
			bob.start()
			bob.awaitShared(with(with(with(filler, tree{"app/.P2Pignore": ".env\n"}), c.ann), c.bob), ann)
		})
	}
}

func TestIgnoreFileOutlivesTheEmptyingOfItsDirectory(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"app/.p2pignore": ".env\n"})
	ann, bob := startPair(t, with(files, tree{"app/main.c": "code"}))
	bob.write(tree{"app/.env": "secret"})
	ann.stop()
	ann.remove("app/.p2pignore", "app/main.c")
	ann.start()
	awaitFiles(t, files, ann)
	bob.awaitShared(files, ann)
}

func TestIgnoreFileLeavesItsDirectoryLast(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"app/.p2pignore": ".env\n", "app/main.c": "code"}))
	bob.write(tree{"app/.env": "secret"})
	inUse, err := os.OpenFile(bob.path("app/main.c"), os.O_WRONLY, 0)
	must(t, err)
	defer inUse.Close()
	ann.stop()
	ann.remove("app")
	ann.write(tree{"after": "the deletion"})
	ann.start()
	ann.awaitStatus("the deletion", func(s share.Synced) bool { return s.Files == int64(len(filler))+1 })
	bob.awaitStatus("the deletion", func(s share.Synced) bool {
		return s.State == share.FollowWaiting || readTree(bob.dir)["app/main.c"] == ""
	})
	if files := readTree(bob.dir); files["app/.env"] != "" && files["app/.p2pignore"] == "" {
		t.Error("the ignore file has left before the file that it excludes")
	}
	inUse.Close()
	awaitFiles(t, with(filler, tree{"after": "the deletion"}), ann, bob)
}

func TestJoinEndsNoRule(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", with(filler, tree{".p2pignore": "*.key\n"}))
	ann.invite()
	ann.remove(".p2pignore")
	ann.awaitStatus("the deletion", func(s share.Synced) bool { return s.Files == int64(len(filler)) })
	bob := newDevice(t, "bob", tree{".p2pignore": "*.key\n", "bob.key": "secret"})
	bob.join(ann, share.SyncOptions{})
	bob.awaitShared(with(filler, tree{".p2pignore": "*.key\n"}), ann)
}

func TestJoinSendsNoEditOfAnIgnoredFile(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", with(filler, tree{".env": "example"}))
	ann.invite()
	ann.write(tree{".p2pignore": ".env\n"})
	ann.settle(time.Time{})
	bob := newDevice(t, "bob", tree{".env": "secret"})
	bob.join(ann, share.SyncOptions{})
	bob.awaitShared(with(filler, tree{".p2pignore": ".env\n"}))
	if copies := bob.status().CopyPaths; len(copies) > 0 {
		t.Errorf("the ignored file was entered, and has the copies %q", copies)
	}
}

func TestCopyIsJudgedByItsOriginal(t *testing.T) {
	t.Parallel()
	rules := tree{".p2pignore": "*\n!.bashrc\n"}
	ann, bob := startPair(t, with(rules, tree{".bashrc": "start"}))
	bob.stop()
	bob.write(tree{".bashrc": "of bob"})
	ann.write(tree{".bashrc": "of ann, later"})
	bob.start()
	await(t, func() string {
		if files := readTree(ann.dir); len(files) != 3 || !maps.Equal(files, readTree(bob.dir)) {
			return "the devices do not have both versions"
		}
		return ""
	})
}

func TestPatternsCanBeChanged(t *testing.T) {
	t.Parallel()
	all := tree{"2025/a": "old", "2025/b": "older", "2026/c": "new", "2026/d": "newer", "2026/e": "newest"}
	ann := newDevice(t, "ann", all)
	bob := newDevice(t, "bob", nil)
	exclude := func(patterns ...string) error {
		_, err := bob.Lib.Sync(t.Context(), bob.dir, share.SyncOptions{Exclude: patterns})
		return err
	}
	bob.join(ann, share.SyncOptions{Exclude: []string{"/*", "!/2026", "!.p2pshare-old"}})
	awaitFiles(t, with(all, tree{"2025/a": "", "2025/b": ""}), bob)
	must(t, exclude("*.key"))
	awaitFiles(t, all, ann, bob)

	bob.write(tree{"my.key": "secret"})
	if err := exclude("/2025"); !errors.Is(err, share.ErrRefused) || !strings.Contains(err.Error(), "my.key") {
		t.Errorf("patterns that forget *.key: %v, want a refusal that names my.key", err)
	}
	must(t, exclude("/2025", "*.key"))
	bob.remove("2025/a")
	must(t, exclude(""))
	awaitFiles(t, with(all, tree{"my.key": "secret"}), ann, bob)
}

func TestRulesOfSyncthingApply(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", with(filler, tree{".stignore": "#include more\n", "private/diary": "secret", "sub/.stignore": "/own", "sub/own": "secret"}))
	if _, err := ann.Lib.Sync(t.Context(), ann.dir, share.SyncOptions{}); !errors.Is(err, share.ErrRefused) || !strings.Contains(err.Error(), ".stignore:1") {
		t.Fatalf("Sync without the included file: %v, want a refusal that names the line", err)
	}
	ann.write(tree{"more": "(?i)PRIVATE"})
	bob := newDevice(t, "bob", nil)
	bob.join(ann, share.SyncOptions{})
	shared := with(filler, tree{"more": "(?i)PRIVATE", "sub/": ""})
	awaitFiles(t, shared, bob)

	ann.stop()
	must(t, os.Remove(ann.path(".stignore")))
	ann.start()
	ann.awaitShared(shared, bob)
	if n := ann.status().StignoreRules; n != 2 {
		t.Errorf("StignoreRules = %d, want 2", n)
	}
}

// The loser of the conflict has the rule, but its device leaves before it is sent.
func TestRulesOutliveALostConflictCopy(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	all := startFolder(t, filler, "ann", "bob", "nas")
	ann, bob, nas := all[0], all[1], all[2]
	nas.stop()
	bob.write(tree{".p2pignore": "key\n"})
	awaitFiles(t, with(filler, tree{".p2pignore": "key\n"}), ann, bob)
	bob.write(tree{"key": "secret"})
	ann.Lib.SetLimits(16<<10, 0)
	ann.write(tree{".p2pignore": "key\n" + strings.Repeat("# a comment\n", 1<<18)})
	bob.awaitDownload()
	nas.write(tree{".p2pignore": "*.o\n"})
	nas.backdate(".p2pignore", -time.Hour)
	nas.start()
	bob.awaitStatus("the conflict", func(s share.Synced) bool { return s.Copies == 1 })
	_, err := ann.Lib.StopSync(t.Context(), ann.dir)
	must(t, err)
	files := with(filler, tree{".p2pignore": "*.o\n", ".p2pignore (bob *)": "key\n"})
	awaitFiles(t, with(files, tree{"key": "secret"}), bob)
	awaitFiles(t, files, nas)
}

// A join begins a new catalog, and its scan skips the ignored file.
func TestFileThatWasIgnoredAtTheJoinCanBeDownloadedLater(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"a.log": "a line"})
	ann, bob := startPair(t, files)
	ann.write(tree{".p2pignore": "*.log\n"})
	bob.awaitText(".p2pignore", "*.log\n")
	_, err := ann.Lib.StopSync(t.Context(), ann.dir)
	must(t, err)
	bob.awaitStatus("the departure of ann", func(s share.Synced) bool { return len(s.Devices) == 0 })
	ann.join(bob, share.SyncOptions{})
	ann.remove(".p2pignore")
	awaitFiles(t, files, ann, bob)
	bob.stop()
	cy := newDevice(t, "cy", nil)
	cy.join(ann, share.SyncOptions{Detached: true})
	cy.awaitText("a.log", "a line")
}

func TestRulesOfARestoredBackupStay(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{".p2pignore": "*.key\n"}))
	ann.write(tree{"ann.key": "secret"})
	ann.stop()
	backup := t.TempDir()
	must(t, os.CopyFS(backup, os.DirFS(ann.dir)))
	ann.start()
	ann.remove("ann.key")
	for _, rules := range []string{"*.o\n", "*.o\n*.a\n"} {
		bob.write(tree{".p2pignore": rules})
		awaitFiles(t, with(filler, tree{".p2pignore": rules}), ann, bob)
	}
	ann.stop()
	must(t, os.RemoveAll(ann.dir))
	must(t, os.CopyFS(ann.dir, os.DirFS(backup)))
	ann.backdate(".p2pignore", time.Hour)
	ann.start()
	if s := ann.awaitStatus("the news", func(s share.Synced) bool { return s.State == share.FollowAsking }); s.Copies != 1 {
		t.Fatalf("ann has the conflict copies %q, want one with the rules of the backup", s.CopyPaths)
	}
	ann.answer(share.SyncRestore)
	ann.awaitShared(with(filler, tree{".p2pignore": "*.o\n*.a\n", ".p2pignore (ann *)": "*.key\n"}), bob)
}

func TestAcceptedLossEndsNoRule(t *testing.T) {
	t.Parallel()
	rules := tree{".p2pignore": "*.key\n", "app/.p2pignore": ".env\n"}
	stays := with(filler, tree{"app/main.c": "code"})
	lost := tree{"old/.p2pignore": "*.o\n"}
	for i := range 10 {
		lost[fmt.Sprint("old/", i)] = fmt.Sprint("text ", i)
	}
	ann, bob := startPair(t, with(with(stays, rules), lost))
	bob.write(tree{"bob.key": "secret", "app/.env": "secret"})
	ann.stop()
	ann.remove("old", "app/.p2pignore")
	must(t, os.Truncate(ann.path(".p2pignore"), 0))
	ann.start()
	ann.answer(share.SyncAccept)
	awaitFiles(t, with(stays, rules), ann)
	bob.awaitShared(with(stays, rules), ann)
}

func TestAcceptedBackupEndsNoRule(t *testing.T) {
	t.Parallel()
	for name, withData := range map[string]bool{"folder": false, "folder and data directory": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			files := with(filler, tree{".p2pignore": "*.key\n", "app/main.c": "code"})
			ann, bob := startPair(t, files)
			ann.write(tree{"ann.key": "secret"})
			ann.stop()
			backups := map[string]string{ann.dir: t.TempDir()}
			if withData {
				backups[ann.home] = t.TempDir()
			}
			for dir, backup := range backups {
				must(t, os.CopyFS(backup, os.DirFS(dir)))
			}
			ann.start()
			ann.remove("ann.key")
			newer := tree{".p2pignore": "*.pem\n", "app/.p2pignore": ".env\n"}
			bob.write(with(newer, tree{"2": "damaged", "new/.p2pignore": "*.o\n"}))
			awaitFiles(t, with(with(files, newer), tree{"2": "damaged", "new/.p2pignore": "*.o\n"}), ann, bob)
			bob.write(tree{"bob.pem": "secret", "app/.env": "secret"})
			ann.stop()
			for dir, backup := range backups {
				must(t, errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(backup)), os.Chmod(dir, 0o700)))
			}
			must(t, os.Chmod(filepath.Join(ann.home, "identity.key"), 0o600))
			ann.backdate(".p2pignore", time.Hour)
			ann.start()
			ann.awaitStatus("the question", func(s share.Synced) bool { return strings.Contains(s.Problem, "from a backup") })
			ann.answer(share.SyncAccept)
			want := with(with(files, newer), tree{".p2pignore (ann *)": "*.key\n", "1": "later"})
			ann.write(tree{"1": "later"})
			await(t, func() string {
				for d, secrets := range map[*device]tree{ann: {"ann.key": "secret"}, bob: {"bob.pem": "secret", "app/.env": "secret"}} {
					if has := hideMarks(readTree(d.dir)); !maps.Equal(has, with(want, secrets)) {
						return fmt.Sprintf("%s has %q", d.name, has)
					}
				}
				return describeUnrest([]*device{ann, bob})
			})
		})
	}
}

// Each device holds a new file back until an ignore file arrives. The other device has deleted that, but holds the deletion back, because
// its own new file may be a renamed one.
func TestDevicesDoNotWaitForRulesThatBothHaveDeleted(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"ann/first": "ann's", "bob/first": "bob's"}))
	ann.stop()
	bob.stop()
	for _, d := range []*device{ann, bob} {
		files := tree{d.name + "/.p2pignore": d.name + ".key\n"}
		for i := range 10 { // so many that a question keeps the deletions from being entered
			files[fmt.Sprint(d.name, "/", i)] = fmt.Sprint(d.name, i)
		}
		d.write(files)
		d.start()
		d.awaitStatus("the scan", func(s share.Synced) bool { return s.Files == int64(len(filler)+2+len(files)) })
		d.stop()
		d.remove(d.name)
	}
	ann.start()
	bob.start()
	must(t, bob.Node.Connect(t.Context(), ann.AddrInfo())) // both have new ports
	for d, other := range map[*device]string{ann: "bob", bob: "ann"} {
		d.awaitStatus("the news", func(s share.Synced) bool { return s.State == share.FollowAsking && s.Missing >= 11 })
		d.write(tree{other + "/new": "from " + d.name})
		d.awaitStatus("the new file", func(s share.Synced) bool { return s.Held > 0 })
	}
	ann.answer(share.SyncAccept)
	bob.answer(share.SyncAccept)
	awaitFiles(t, with(filler, tree{"ann/new": "from bob", "bob/new": "from ann"}), ann, bob)
}

func TestRewrittenIgnoreFileEndsNoRule(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{".p2pignore": "*.key\n"}))
	bob.write(tree{"bank.key": "secret"})
	ann.write(tree{".p2pignore": "Ki5rZXkK\n"})
	want := with(filler, tree{".p2pignore": "Ki5rZXkK\n", ".p2pignore (bob *)": "*.key\n"})
	awaitFiles(t, with(want, tree{"bank.key": "secret"}), bob)
	bob.change(want, tree{"later": "file"}, ann)
}

func TestIgnoreFileThatGitRemovesComesBack(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{".p2pignore": "*.key\n", ".git/HEAD": "main"})
	ann, bob := startPair(t, files)
	ann.write(tree{"ann.key": "secret"})
	bob.write(tree{"bob.key": "secret"})
	bob.remove(".p2pignore")
	awaitParts(t, ann, with(files, tree{"ann.key": "secret"}), bob, with(files, tree{"bob.key": "secret"}))
}

func TestFilesThatSyncthingMayDeleteAreNotKeptForEver(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"app/main": "code"}))
	ann.stop()
	ann.write(tree{".stignore": "*.key\n(?d)node_modules\n(?d)cache", "app/node_modules/a/b": "built", "app/cache/my.key": "secret"})
	ann.start()
	bob.remove("app")
	await(t, func() string {
		if _, err := os.Lstat(ann.path("app")); err == nil {
			return "ann still has the directory"
		}
		return ""
	})
	if old := ann.listOld(); !strings.Contains(old, "=built") || strings.Contains(old, "yours/app/node_modules") || !strings.Contains(old, "yours/app/cache/my.key") {
		t.Errorf("ann's old versions are %s, want node_modules among those that expire, and the key kept", old)
	}
}

func TestIgnoredConflictIsNotShown(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"workspace": "first"}))
	bob.stop()
	ann.write(tree{"workspace": "by ann", "1": "by ann"})
	bob.write(tree{"workspace": "by bob", "1": "by bob"})
	bob.start()
	awaitConflicts := func(want int) {
		for _, d := range []*device{ann, bob} {
			d.awaitStatus("the conflicts", func(s share.Synced) bool { return s.Copies == int64(want) && s.State == share.FollowCurrent })
			if list, err := d.Lib.SyncConflicts(d.dir); len(list) != want {
				t.Errorf("SyncConflicts of %s = %v, %v; want %d", d.name, list, err, want)
			}
		}
	}
	awaitConflicts(2)
	ann.write(tree{".p2pignore": "workspace\n"})
	awaitConflicts(1)
	ann.write(tree{".p2pignore": "something else\n"})
	awaitConflicts(2)
}

func TestFilesThatAreExcludedLaterDoNotCount(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"b": "22", "c/d": "4444"}))
	awaitCount := func(files, size int64) {
		for _, d := range []*device{ann, bob} {
			d.awaitStatus("the count", func(s share.Synced) bool { return s.Files == files && s.Size == size })
		}
	}
	ann.write(tree{".p2pignore": "b\nc\n"})
	awaitCount(6, 23)
	ann.remove("b")
	ann.settle(time.Time{})
	awaitCount(6, 23)
	ann.remove(".p2pignore")
	awaitCount(7, 25)
}

//go:build unix

package integration

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

type modes = map[string]fs.FileMode

func (d *device) chmod(all modes) {
	d.t.Helper()
	for local, mode := range all {
		must(d.t, os.Chmod(d.path(local), mode))
	}
}

func awaitModes(t *testing.T, want modes, all ...*device) {
	t.Helper()
	await(t, func() string {
		for _, d := range all {
			for local, mode := range want {
				if info, err := os.Stat(d.path(local)); err != nil {
					return err.Error()
				} else if info.Mode().Perm() != mode {
					return fmt.Sprintf("%s of %s has the mode %o, want %o", local, d.name, info.Mode().Perm(), mode)
				}
			}
		}
		return describeUnrest(all)
	})
}

// syncthing#1874, #3990, #9994.
func TestNoCopyIsMoreOpenThanItsOriginal(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", with(filler, tree{"key": "k", "run": "r", "taxes/2026": "t", "read only": "r"}))
	bob := newDevice(t, "bob", nil)
	first := modes{".": 0o700, "key": 0o600, "run": 0o700, "read only": 0o400}
	ann.chmod(first)
	bob.join(ann, share.SyncOptions{})
	awaitModes(t, first, ann, bob)

	later := modes{"1": 0o600, "taxes": 0o700, "read only": 0o600}
	ann.chmod(later)
	awaitModes(t, later, ann, bob)

	bob.chmod(modes{"key": 0o644})
	bob.write(tree{"key": "edited"})
	bob.rename("taxes", "papers")
	ann.awaitText("key", "edited")
	awaitModes(t, modes{"papers": 0o700}, ann, bob)
	awaitModes(t, modes{"key": 0o600}, ann)
}

func TestRightsThatWereTakenOfflineStayTaken(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"dir/a": "a"})
	ann, bob := newDevice(t, "ann", files), newDevice(t, "bob", files)
	for _, d := range []*device{ann, bob} { // whatever the umask is
		d.chmod(modes{"1": 0o644, "2": 0o644, "3": 0o644, "dir": 0o755})
	}
	bob.join(ann, share.SyncOptions{})
	awaitFiles(t, files, ann, bob)
	ann.chmod(modes{"dir": 0o700})
	awaitModes(t, modes{"dir": 0o700}, ann, bob)
	bob.stop()
	ann.chmod(modes{"1": 0o600, "2": 0o600})
	ann.remove("dir", "3")
	awaitFiles(t, with(filler, tree{"3": ""}), ann)
	bob.write(tree{"1": "edited", "dir/b": "b"})
	bob.chmod(modes{"2": 0o640, "3": 0o600})
	bob.start()
	awaitFiles(t, with(filler, tree{"1": "edited", "3": "", "dir/b": "b"}), ann, bob)
	awaitModes(t, modes{"1": 0o600, "2": 0o600, "dir": 0o700}, ann, bob)
}

// The file is so new that its ctime proves nothing, and its next version arrives before a scan has seen the chmod.
func TestChmodJustBeforeAnUpdateSpreads(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", nil)
	bob := newDevice(t, "bob", tree{"plan": "first"})
	ann.write(tree{"plan": "first"})
	ann.chmod(modes{"plan": 0o644})
	bob.chmod(modes{"plan": 0o644})
	bob.join(ann, share.SyncOptions{})
	release := bob.HoldUploads(0)
	second := newNoise(100 << 10)
	bob.write(tree{"plan": second})
	ann.awaitDownload()
	ann.chmod(modes{"plan": 0o600})
	release()
	ann.awaitText("plan", second)
	awaitModes(t, modes{"plan": 0o600}, ann, bob)
}

// A chmod through a hard link causes no event in the folder, so the rename arrives before any scan has seen it.
func TestChmodJustBeforeARenameSpreads(t *testing.T) {
	t.Parallel()
	ann, bob := newDevice(t, "ann", nil), newDevice(t, "bob", nil)
	ann.write(tree{"plan": "secret"})
	ann.chmod(modes{"plan": 0o644})
	outside := filepath.Join(t.TempDir(), "plan")
	must(t, os.Link(ann.path("plan"), outside))
	bob.join(ann, share.SyncOptions{})
	bob.awaitText("plan", "secret")
	must(t, os.Chmod(outside, 0o600))
	bob.rename("plan", "idea")
	awaitModes(t, modes{"idea": 0o600}, ann, bob)
}

// Containers run chmod -R or chown -R when they start, which gives all files new ctimes.
func TestChmodOfAllFilesIsNoRestoredBackup(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	ann.stop()
	ann.remove("1")
	ann.chmod(modes{"2": 0o600, "3": 0o600, "4": 0o600, "5": 0o600})
	ann.start()
	if s := ann.awaitStatus("its scan", func(s share.Synced) bool { return s.State != share.FollowUpdating }); s.State == share.FollowAsking {
		ann.answer(share.SyncAccept) // this disk does not know when files were created
	}
	awaitFiles(t, with(filler, tree{"1": ""}), ann, bob)
}

func TestRightsStayTakenAfterARenameElsewhere(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"dir/a": "a"}))
	bob.stop()
	ann.chmod(modes{"1": 0o600, "dir": 0o700})
	bob.rename("1", "first")
	bob.rename("dir", "taxes")
	bob.start()
	awaitModes(t, modes{"first": 0o600, "taxes": 0o700}, ann, bob)
}

func TestEditOfAPrivateCopyIsPrivate(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", with(filler, tree{"key": "k"}))
	bob := newDevice(t, "bob", nil)
	ann.chmod(modes{"key": 0o600})
	bob.join(ann, share.SyncOptions{})
	awaitModes(t, modes{"key": 0o600}, ann, bob)
	bob.chmod(modes{"key": 0o644})
	bob.write(tree{"key": "public"})
	ann.awaitText("key", "public")
	ann.write(tree{"key": "private"})
	bob.awaitText("key", "private")
	awaitModes(t, modes{"key": 0o600}, ann, bob)
}

func TestChmodDoesNotOpenAVersionThatTheUserHasNotSeen(t *testing.T) {
	t.Parallel()
	sharetest.NeedVisibleWriters(t)
	ann := newDevice(t, "ann", with(filler, tree{"key": "k"}))
	bob := newDevice(t, "bob", nil)
	ann.chmod(modes{"key": 0o600})
	bob.join(ann, share.SyncOptions{})
	awaitModes(t, modes{"key": 0o600}, ann, bob)
	open, err := os.OpenFile(bob.path("key"), os.O_WRONLY, 0)
	must(t, err)
	defer open.Close()
	must(t, syscall.Flock(int(open.Fd()), syscall.LOCK_EX))
	ann.write(tree{"key": "private"})
	bob.awaitStatus("the new version", func(s share.Synced) bool { return s.Missing > 0 && s.State == share.FollowWaiting })
	bob.chmod(modes{"key": 0o644})
	bob.write(tree{"after": "the chmod"})
	ann.awaitText("after", "the chmod")
	open.Close()
	bob.awaitText("key", "private")
	awaitModes(t, modes{"key": 0o600}, ann, bob)
}

func TestEqualFileThatJoinsGetsTheRightsOfItsOwner(t *testing.T) {
	t.Parallel()
	ann, bob := newDevice(t, "ann", filler), newDevice(t, "bob", filler)
	want := modes{"1": 0o400, "2": 0o600, "3": 0o700, "4": 0o600}
	ann.chmod(want)
	bob.chmod(modes{"1": 0o600, "2": 0o400, "3": 0o600, "4": 0o700})
	bob.join(ann, share.SyncOptions{})
	awaitModes(t, want, ann, bob)
}

// Only systems with modes record which directory the folder is.
func TestOlderCopyWithoutAJournalUndoesNothing(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	older := ann.dir + "-older"
	must(t, os.CopyFS(older, os.DirFS(ann.dir)))
	must(t, os.Chtimes(filepath.Join(older, "1"), time.Time{}, time.Now().Add(-time.Second)))
	must(t, os.RemoveAll(filepath.Join(older, ".p2pshare-old")))
	now := with(filler, tree{"1": "edited", "new": "file"})
	bob.write(tree{"1": "edited", "new": "file"})
	awaitFiles(t, now, ann, bob)
	ann.stop()
	must(t, os.Rename(ann.dir, ann.dir+"-newer"))
	must(t, os.Rename(older, ann.dir))
	ann.start()
	now = with(now, tree{"1 (ann *)": "one"})
	awaitFiles(t, now, ann, bob)

	// The same while the device asks about its missing folder.
	must(t, os.CopyFS(older, os.DirFS(ann.dir)))
	must(t, os.RemoveAll(filepath.Join(older, ".p2pshare-old")))
	must(t, os.Chtimes(filepath.Join(older, "2"), time.Time{}, time.Now().Add(-time.Second)))
	bob.write(tree{"2": "edited"})
	ann.awaitText("2", "edited")
	ann.stop()
	must(t, os.Rename(ann.dir, ann.dir+"-away"))
	ann.start()
	ann.awaitState(share.FollowAsking)
	must(t, os.Rename(older, ann.dir))
	awaitFiles(t, with(now, tree{"2": "edited", "2 (ann *)": "two"}), ann, bob)
}

func TestDirectoryThatANewFileBringsBackStaysClosed(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"taxes/2025": "old"}))
	bob.stop()
	ann.remove("taxes")
	ann.awaitStatus("the deletion", func(s share.Synced) bool { return s.Files == int64(len(filler)) && s.State == share.FollowCurrent })
	bob.chmod(modes{"taxes": 0o700})
	bob.write(tree{"taxes/2026": "new"})
	bob.start()
	awaitFiles(t, with(filler, tree{"taxes/2026": "new"}), ann, bob)
	awaitModes(t, modes{"taxes": 0o700}, ann, bob)
}

func TestNewTimeAloneIsSynced(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	taken := time.Date(2014, 7, 1, 12, 0, 0, 0, time.UTC)
	must(t, os.Chtimes(ann.path("1"), taken, taken))
	bob.awaitStatus("the time", func(share.Synced) bool { return bob.stat("1").ModTime().Equal(taken) })
	awaitFiles(t, filler, ann, bob)
	checkSkipped(t, ann.free("1", share.ChooseOptions{}), "")
	ann.fetch("1")
	if got := ann.stat("1").ModTime(); !got.Equal(taken) || bob.listOld() != "" {
		t.Errorf("the file is back with the time %v, and bob has the old versions %q; want %v, and none", got, bob.listOld(), taken)
	}
}

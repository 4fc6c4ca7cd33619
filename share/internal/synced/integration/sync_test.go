package integration

import (
	"errors"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// The comments name the reports about other programs that a test covers.

// syncthing#2300, #8065, #5660: one code for each device, no conflict copies with one person at work, and renames.
func TestChangesReachAllDevices(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"plan.txt": "first", "photos/a.jpg": "a", "photos/2026/b.jpg": "b", "empty/": "", "run.sh": "true", "swap": "file"})
	all := startFolder(t, files, "ann", "bob", "nas")
	ann, bob, nas := all[0], all[1], all[2]
	if s := nas.status(); s.Name != "notes" || s.Files != 10 || len(s.Devices) != 2 || s.Devices[0].Name != "ann" || s.Code != "" {
		t.Errorf("status = %+v, want notes with 10 files, ann and bob, and no code", s)
	}

	// A running device can scan the two ends of a rename separately. The others then copy the files instead of moving them.
	before, err := disk.Identify(ann.path("photos/a.jpg"))
	must(t, err)
	bob.stop()
	bob.rename("photos", "albums")
	bob.start()
	awaitFiles(t, with(files, tree{"photos/a.jpg": "", "photos/2026/b.jpg": "", "albums/a.jpg": "a", "albums/2026/b.jpg": "b"}), all...)
	if after, err := disk.Identify(ann.path("albums/a.jpg")); err != nil || !before.SameFile(after) {
		t.Errorf("the file in the renamed directory was written again (%v)", err)
	}

	bob.write(tree{"plan.txt.tmp": "second"})
	bob.rename("plan.txt.tmp", "plan.txt")
	bob.rename("albums", "pictures")
	bob.remove("1", "swap", "empty")
	bob.write(tree{"swap/inside": "now a directory"})
	must(t, os.Chmod(bob.path("run.sh"), 0o755))
	files = with(filler, tree{"1": "", "plan.txt": "second", "pictures/a.jpg": "a", "pictures/2026/b.jpg": "b", "run.sh": "true", "swap/inside": "now a directory"})
	awaitFiles(t, files, all...)
	if info, err := os.Stat(nas.path("run.sh")); runtime.GOOS != "windows" && (err != nil || info.Mode()&0o100 == 0) {
		t.Errorf("run.sh has not become executable (%v)", err)
	}
	if old := ann.listOld(); !strings.Contains(old, "/plan.txt=first") || !strings.Contains(old, "/1=one") || strings.Contains(old, "photos") {
		t.Errorf("old versions: %s; want the replaced and the deleted file, but nothing of the renamed directory", old)
	}

	// The third device gets everything from the second, while the first is offline.
	nas.stop()
	ann.remove("swap")
	ann.write(tree{"plan.txt": "third", "swap": "a file again", "pictures/2026/c.jpg": "c"})
	files = with(files, tree{"plan.txt": "third", "swap/inside": "", "swap": "a file again", "pictures/2026/c.jpg": "c"})
	awaitFiles(t, files, ann, bob)
	ann.stop()
	nas.start()
	awaitFiles(t, files, bob, nas)
}

// syncthing#2619, #3742, #1075, unison#664.
func TestChangesWhileOfflineAreMerged(t *testing.T) {
	t.Parallel()
	all := startFolder(t, with(filler, tree{"plan.txt": "first", "edited": "first", "deleted": "first", "dir/a": "a", ".git/index": "first"}), "ann", "bob", "nas")
	ann, bob := all[0], all[1]
	bob.stop()
	bob.write(tree{"plan.txt": "of bob", "edited": "by bob", "new": "of bob", "same": "both", "dir/b": "b", "clash/in": "directory", ".git/index": "staged"})
	earlier := time.Now().Add(-time.Millisecond)
	must(t, os.Chtimes(bob.path("new"), earlier, earlier.Add(time.Hour)))
	ann.remove("edited", "deleted", "dir")
	changes := tree{"plan.txt": "by ann, later", "new": "by ann", "same": "both", "clash": "file", ".git/index": "by ann, later"}
	ann.write(changes)
	must(t, errors.Join(os.Chtimes(ann.path("plan.txt"), earlier, earlier.Add(time.Hour)), os.Chtimes(ann.path(".git/index"), earlier, earlier.Add(time.Hour))))
	awaitFiles(t, with(filler, changes), ann, all[2])
	bob.start()
	awaitFiles(t, with(filler, tree{"plan.txt": "by ann, later", "plan (bob *).txt": "of bob", "new": "of bob", "new (ann *)": "by ann", "same": "both",
		"edited": "by bob", "dir/b": "b", "clash/in": "directory", "clash (ann *)": "file", ".git/index": "by ann, later", ".git/index (bob *)": "staged"}), all...)
	if s := ann.status(); s.Copies != 4 || len(s.CopyPaths) != 4 {
		t.Errorf("status = %+v, want 4 conflict copies", s)
	}
}

// syncthing#3441, owncloud/client#328: a join deletes nothing. What it replaces is kept, and listed.
func TestJoiningMergesExistingFiles(t *testing.T) {
	t.Parallel()
	ann, nas := startPair(t, with(filler, tree{"deleted": "long ago", "replaced": "first", "differs": "of ann"}))
	ann.remove("deleted")
	ann.write(tree{"replaced": "second", ".p2pignore": "secret\n"})
	files := with(filler, tree{"replaced": "second", "differs": "of ann", ".p2pignore": "secret\n"})
	awaitFiles(t, files, ann, nas)

	bob := newDevice(t, "bob", tree{"1": "one", "deleted": "long ago", "replaced": "first", "differs": "bob's", "own": "of bob", "secret": "key"})
	long := time.Now().Add(-time.Hour)
	must(t, os.Chtimes(bob.path("differs"), long, long))
	if s := bob.join(ann, share.SyncOptions{}); s.Copies != 1 {
		t.Errorf("JoinSync = %+v, want one conflict copy", s)
	}
	files = with(files, tree{"differs (bob *)": "bob's", "own": "of bob", "deleted": "long ago"})
	awaitFiles(t, with(files, tree{"secret": "key"}), bob)
	awaitFiles(t, files, ann, nas)
	if s := bob.status(); !slices.Equal(s.KeptPaths, []string{".p2pshare-old/yours/replaced"}) || bob.listOld() != "yours/replaced=first" {
		t.Errorf("kept files: %q, old versions: %s; want the outdated file", s.KeptPaths, bob.listOld())
	}
	bob.remove(".p2pshare-old/yours")
	if s := bob.status(); s.Kept != 0 {
		t.Errorf("kept files: %q, want none after their deletion", s.KeptPaths)
	}
}

// syncthing#4541.
func TestDamagedCopyThatJoinsReplacesNothing(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"film": "the whole film"}))
	laptop := newDevice(t, "laptop", nil)
	must(t, os.CopyFS(laptop.dir, os.DirFS(bob.dir)))
	laptop.write(tree{"film": "the wh"})
	laptop.join(ann, share.SyncOptions{})
	awaitFiles(t, with(filler, tree{"film": "the wh", "film (ann *)": "the whole film"}), ann, bob, laptop)
}

func TestEditThatWasNeverSentSurvivesLeaving(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"thesis": "first"}))
	long := strings.Repeat("of ann", 1<<18)
	ann.Lib.SetLimits(16<<10, 0)
	ann.write(tree{"thesis": long})
	bob.awaitDownload()
	_, err := ann.Lib.StopSync(t.Context(), ann.dir)
	must(t, err)
	bob.awaitStatus("the lost file", func(s share.Synced) bool { return s.Lost == 1 })
	bob.write(tree{"thesis": "of bob"})
	bob.awaitStatus("its edit", func(s share.Synced) bool { return s.Lost == 0 })
	ann.Lib.SetLimits(0, 0)
	ann.join(bob, share.SyncOptions{})
	awaitFiles(t, with(filler, tree{"thesis": "of bob", "thesis (ann *)": long}), ann, bob)
}

// leaveWithoutJournal stops syncing a folder that has lost its journal, as it does on a full disk.
func (d *device) leaveWithoutJournal(t *testing.T) {
	_, err := d.Lib.PauseSync(d.dir, 0)
	must(t, err)
	must(t, os.Remove(d.path(state.JournalInFolder)))
	_, err = d.Lib.StopSync(t.Context(), d.dir)
	must(t, err)
}

func TestDeletedFileStaysAwayAfterLeavingWithAFullDisk(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, with(filler, tree{"draft": "old"}))
	bob.leaveWithoutJournal(t)
	must(t, os.Remove(ann.path("draft")))
	ann.awaitStatus("the deletion", func(s share.Synced) bool { return s.Files == int64(len(filler)) })
	bob.join(ann, share.SyncOptions{})
	awaitFiles(t, filler, ann, bob)
}

func TestKeptJournalDoesNotApplyToAnotherDirectory(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"film": "large"})
	ann, bob := startPair(t, files)
	bob.free("film", share.ChooseOptions{})
	bob.leaveWithoutJournal(t)
	bob.dir += "-on-a-larger-disk"
	bob.join(ann, share.SyncOptions{})
	awaitFiles(t, files, ann, bob)
}

func TestWrongUsesKeepTheCode(t *testing.T) {
	t.Parallel()
	ann := newDevice(t, "ann", filler)
	bob := newDevice(t, "bob", tree{"file": "text"})
	ctx := t.Context()
	code := ann.invite()
	peers := []peer.AddrInfo{ann.AddrInfo()}
	o := share.SyncOptions{Peers: peers, Parent: bob.dir}
	if _, err := bob.Lib.ReceiveCode(ctx, code, share.ReceiveOptions{Peers: peers}); !errors.Is(err, share.ErrCodeSyncs) {
		t.Errorf("ReceiveCode = %v, want ErrCodeSyncs", err)
	}
	for _, dir := range []string{bob.path("file"), bob.home + "/inside", "relative"} {
		if _, err := bob.Lib.JoinSync(ctx, code, dir, o); !errors.Is(err, share.ErrRefused) {
			t.Errorf("JoinSync into %s = %v, want ErrRefused", dir, err)
		}
	}
	if _, err := ann.Lib.Sync(ctx, ann.path("sub"), share.SyncOptions{}); !errors.Is(err, share.ErrRefused) || len(ann.Lib.Offers()) > 0 {
		t.Errorf("Sync of a directory in the folder = %v, want ErrRefused; offers: %v", err, ann.Lib.Offers())
	}
	if s, err := bob.Lib.JoinSync(ctx, code, "", o); err != nil || s.Dir != bob.path("notes") || s.Files != 5 {
		t.Fatalf("JoinSync = %+v, %v; want 5 files in a new directory", s, err)
	}
	if _, err := newDevice(t, "eve", nil).Lib.JoinSync(ctx, code, "", share.SyncOptions{Peers: peers, Parent: t.TempDir()}); !errors.Is(err, share.ErrRefused) {
		t.Errorf("JoinSync with a used code = %v, want ErrRefused", err)
	}
}

func TestNewPatternsLeaveTheOtherDeviceOnline(t *testing.T) {
	t.Parallel()
	ann, _ := startPair(t, filler)
	isOnline := func(s share.Synced) bool { return len(s.Devices) == 1 && s.Devices[0].Online }
	ann.awaitStatus("the other device", isOnline)
	s, err := ann.Lib.Sync(t.Context(), ann.dir, share.SyncOptions{Exclude: []string{"*.tmp"}, NoCodeForPatterns: true})
	if err != nil || !isOnline(s) {
		t.Errorf("Sync with new patterns = %+v, %v; want the other device online", s.Devices, err)
	}
}

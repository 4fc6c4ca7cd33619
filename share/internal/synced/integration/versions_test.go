package integration

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
)

func (d *device) listVersions(local string) []share.FileVersion {
	d.t.Helper()
	versions, err := d.Lib.SyncVersions(d.t.Context(), d.path(local))
	must(d.t, err)
	return versions
}

func TestEachVersionOfAFileCanBeRestored(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"draft": "first"})
	ann, bob := startPair(t, files)
	files = ann.change(files, tree{"draft": "the good one"}, ann, bob)
	good := bob.stat("draft")
	os.SameFile(good, good) // Windows reads the number of a file only now
	ann.change(files, tree{"draft": "oops"}, ann, bob)
	ann.rename("draft", "thesis")
	awaitFiles(t, with(filler, tree{"thesis": "oops"}), ann, bob)
	versions := ann.listVersions("thesis")
	if len(versions) != 3 || !versions[0].Current || versions[1].Size != 12 || versions[1].By != "ann" || versions[2].Unconfirmed {
		t.Fatalf("the versions are %+v, want all three, the newest first", versions)
	}
	checkSkipped(t, ann.undo("thesis", share.UndoOptions{Version: versions[1].Name}), "")
	awaitFiles(t, with(filler, tree{"thesis": "the good one"}), ann, bob)
	if !os.SameFile(good, bob.stat("thesis")) {
		t.Error("bob has copied the old version, which needs room")
	}
	if _, err := ann.Lib.UndoSync(t.Context(), ann.path("1"), share.UndoOptions{Version: versions[1].Name}); !errors.Is(err, share.ErrNotFound) {
		t.Errorf("UndoSync with the version of another file = %v, want ErrNotFound", err)
	}
	rotten := ".p2pshare-old/2026-01-01/thesis"
	bob.write(tree{rotten: "the g00d one"})
	must(t, os.Chtimes(bob.path(rotten), good.ModTime(), good.ModTime()))
	if versions := ann.listVersions("thesis"); len(versions) != 3 {
		t.Errorf("the versions are %+v, want no damaged one", versions)
	}
	bob.write(tree{".p2pshare-old/yours/key": "was ignored"})
	if versions := ann.listVersions("key"); len(versions) > 0 {
		t.Errorf("bob reveals %+v, which was never synced", versions)
	}
}

func TestUndoOffersTheNearestVersion(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"thesis": "most"})
	ann, bob := startPair(t, files)
	bob.stop()
	ann.write(tree{"thesis": "most and more"})
	ann.awaitStatus("the edit", func(s share.Synced) bool { return s.Size == 32 })
	ann.remove("thesis")
	ann.awaitStatus("the deletion", func(s share.Synced) bool { return s.Files == 5 })
	bob.start()
	awaitFiles(t, filler, ann, bob)
	r := ann.undo("thesis", share.UndoOptions{})
	if len(r.Nearest) != 1 || len(ann.listVersions("thesis")) != 1 {
		t.Fatalf("the undo gives %+v, want the one version that exists", r)
	}
	ann.undo("thesis", share.UndoOptions{Version: r.Nearest[0].Name})
	awaitFiles(t, files, ann, bob)
}

func TestGoingBackAfterAnAbsenceKeepsEarlierWork(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	bob.stop()
	ann.write(tree{"report": "work", "2": "good work"})
	ann.awaitStatus("the work", func(s share.Synced) bool { return s.Size == 29 })
	before := time.Now()
	ann.write(tree{"1": "a mistake", "2": "a mistake too"})
	ann.awaitStatus("the mistakes", func(s share.Synced) bool { return s.Size == 39 })
	bob.start()
	awaitFiles(t, readTree(ann.dir), ann, bob)
	checkSkipped(t, bob.undo(".", share.UndoOptions{Time: before}), "2=undated report=undated")
	awaitFiles(t, with(filler, tree{"report": "work", "2": "a mistake too"}), ann, bob)
}

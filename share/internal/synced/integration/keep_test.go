package integration

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

func (d *device) keep(local, choice string) {
	d.t.Helper()
	r, err := d.Lib.KeepSynced(d.t.Context(), d.path(local), share.KeepOptions{Choice: choice})
	must(d.t, err)
	checkSkipped(d.t, r, "")
}

// startWithConflicts returns two devices that have both made the files plan0, plan1 and so on. Those of bob are newer.
func startWithConflicts(t *testing.T, n int) (ann, bob *device, files tree) {
	ann, bob = startPair(t, filler)
	bob.pause(0)
	files = filler
	for i := range n {
		name := fmt.Sprint("plan", i)
		ann.write(tree{name: "ann's " + name})
		bob.write(tree{name: "bob's " + name})
		must(t, os.Chtimes(bob.path(name), time.Time{}, time.Now().Add(time.Minute)))
		files = with(files, tree{name: "bob's " + name, name + " (ann *)": "ann's " + name})
	}
	bob.resume()
	awaitFiles(t, files, ann, bob)
	return ann, bob, files
}

func TestKeepSettlesConflicts(t *testing.T) {
	t.Parallel()
	n := testset.Count(3, 52, 52)
	ann, bob, files := startWithConflicts(t, n)
	list, err := bob.Lib.SyncConflicts(bob.dir)
	must(t, err)
	if v := list[0].Versions; len(list) != n || v[0].By != "bob" || v[1].By != "ann" || !v[0].Time.After(v[1].Time) || v[0].File != bob.path("plan0") {
		t.Fatalf("the conflicts are %+v", list)
	}
	quiet := time.Now()
	bob.keep("plan0", "ann")
	bob.keep("plan1", share.KeepBoth)
	bob.keep(".", share.KeepNewer)
	want := with(files, tree{"plan0": "ann's plan0", "plan1 (ann)": "ann's plan1"})
	for i := range n {
		delete(want, fmt.Sprint("plan", i, " (ann *)"))
	}
	awaitFiles(t, want, ann, bob)
	if old, step := bob.listOld(), ann.listSteps("plan0")[0]; !strings.Contains(old, "bob's plan0") || !strings.Contains(old, "ann's plan2") || step.By != "bob" {
		t.Errorf("old versions of bob: %s; ann has seen %+v", old, step)
	}
	ann.undo(".", share.UndoOptions{Time: quiet})
	awaitFiles(t, files, ann, bob)
	if again, err := bob.Lib.SyncConflicts(bob.dir); !reflect.DeepEqual(again, list) || bob.listSteps(".")[0].By != "ann" {
		t.Errorf("after ann's undo %+v, the conflicts are %+v (%v), want %+v", bob.listSteps(".")[0], again, err, list)
	}
}

func TestKeepIsRefusedAfterAnEdit(t *testing.T) {
	t.Parallel()
	testset.Long(t, "pauses a device")
	_, bob, _ := startWithConflicts(t, 1)
	list, err := bob.Lib.SyncConflicts(bob.dir)
	must(t, err)
	v := list[0].Versions
	bob.write(tree{"plan0": "merged by hand"})
	if _, err := bob.Lib.KeepSynced(t.Context(), v[1].File, share.KeepOptions{Choice: share.KeepThis, Seen: []content.ID{v[0].ID, v[1].ID}}); !errors.Is(err, share.ErrRefused) {
		t.Errorf("KeepSynced = %v, want ErrRefused", err)
	}
}

func TestDifferentChoicesLeaveOneConflict(t *testing.T) {
	t.Parallel()
	testset.Long(t, "pauses both devices")
	ann, bob, files := startWithConflicts(t, 1)
	bob.pause(0)
	ann.keep("plan0", "ann")
	ann.pause(0)
	bob.resume()
	bob.keep("plan0", "bob")
	ann.resume()
	awaitFiles(t, files, ann, bob)
}

func TestKeepingBothIgnoreFilesEndsNoRule(t *testing.T) {
	t.Parallel()
	testset.Long(t, "pauses a device")
	ann, bob := startPair(t, filler)
	bob.pause(0)
	ann.write(tree{".p2pignore": "diary\n"})
	bob.write(tree{".p2pignore": "keys\n"})
	must(t, os.Chtimes(bob.path(".p2pignore"), time.Time{}, time.Now().Add(time.Minute)))
	bob.resume()
	files := with(filler, tree{".p2pignore": "keys\n", ".p2pignore (ann *)": "diary\n"})
	awaitFiles(t, files, ann, bob)
	ann.write(tree{"diary": "private"})
	r, err := bob.Lib.KeepSynced(t.Context(), bob.path(".p2pignore"), share.KeepOptions{Choice: share.KeepBoth})
	must(t, err)
	checkSkipped(t, r, ".p2pignore=both_have_rules")
	awaitParts(t, ann, with(files, tree{"diary": "private"}), bob, files)
}

func TestKeepNeedsTheChosenVersionHere(t *testing.T) {
	t.Parallel()
	testset.Long(t, "pauses a device")
	_, bob, _ := startWithConflicts(t, 1)
	bob.free("plan0", share.ChooseOptions{})
	r, err := bob.Lib.KeepSynced(t.Context(), bob.dir, share.KeepOptions{Choice: "bob"})
	must(t, err)
	checkSkipped(t, r, "plan0=not_here")
}

func TestKeepFindsTheOriginalOfAShortenedCopy(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for a conflict")
	name := strings.Repeat("語", 80) + ".txt"
	ann := newDevice(t, "ann", tree{name: "ann's"})
	bob := newDevice(t, "bob", tree{name: "bob's"})
	bob.join(ann, share.SyncOptions{})
	bob.awaitStatus("the conflict", func(s share.Synced) bool { return s.Files == 2 })
	bob.keep(name, "ann")
	awaitFiles(t, tree{name: "ann's"}, ann, bob)
}

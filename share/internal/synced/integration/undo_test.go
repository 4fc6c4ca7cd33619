package integration

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

func (d *device) undo(local string, o share.UndoOptions) share.SyncResult {
	d.t.Helper()
	r, err := d.Lib.UndoSync(d.t.Context(), d.path(local), o)
	must(d.t, err)
	return r
}

func (d *device) listSteps(local string) []share.SyncStep {
	d.t.Helper()
	h, err := d.Lib.SyncHistory(d.path(local))
	must(d.t, err)
	return h.Steps
}

// change writes files, or removes those with an empty text, and returns the folder when the devices have it.
func (d *device) change(before, changes tree, all ...*device) tree {
	d.t.Helper()
	for local, text := range changes {
		if text == "" {
			d.remove(local)
		} else {
			d.write(tree{local: text})
		}
	}
	awaitFiles(d.t, with(before, changes), all...)
	return with(before, changes)
}

// checkSkipped compares the problems of a result with words of the form PATH=KEY.
func checkSkipped(t *testing.T, r share.SyncResult, want string) {
	t.Helper()
	var got []string
	for _, p := range r.Problems {
		got = append(got, p.Path+"="+strings.TrimPrefix(p.Key, "entry."))
	}
	if strings.Join(got, " ") != want || r.Waiting > 0 {
		t.Errorf("the request has skipped %q, want %q and nothing that waits: %+v", got, want, r)
	}
}

func TestUndoBringsBackAFileThatWasJustDeleted(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"taxes/contract": "terms"})
	ann, bob := startPair(t, files)
	if steps := append(ann.listSteps("."), bob.listSteps(".")...); len(steps) > 0 {
		t.Errorf("the first sync can be undone: %+v", steps)
	}
	bob.remove("taxes")
	r := bob.undo("taxes/contract", share.UndoOptions{})
	if got := readTree(bob.dir)["taxes/contract"]; got != "terms" || r.Files != 1 || r.Undone.By != "bob" || !r.Undone.Here || r.Undone.Deleted != 1 {
		t.Errorf("the file has %q after %+v", got, r)
	}
	awaitFiles(t, files, ann, bob)
	bob.undo(".", share.UndoOptions{Step: r.Step})
	awaitFiles(t, filler, ann, bob)
}

func TestUndoAfterEveryFileWasOverwritten(t *testing.T) {
	t.Parallel()
	files := tree{}
	garbage := tree{"READ ME": "pay"}
	for i := range testset.Count(10, 600, 20_000) {
		local := fmt.Sprint(i%7, "/", i)
		files[local] = fmt.Sprint("text ", i)
		garbage[local] = fmt.Sprint("garbage ", i)
	}
	ann, bob := startPair(t, files)
	quiet := time.Now()
	ann.change(files, garbage, ann, bob)
	if plan := ann.undo(".", share.UndoOptions{Time: quiet, DryRun: true}); plan.Files != int64(len(files)) || plan.Removed != 1 || ann.listSteps(".")[0].Cause != "" {
		t.Errorf("the plan is %+v", plan)
	}
	r := ann.undo(".", share.UndoOptions{Time: quiet})
	checkSkipped(t, r, "")
	awaitFiles(t, files, ann, bob)
	bob.undo(".", share.UndoOptions{})
	awaitFiles(t, garbage, ann, bob)
}

func TestUndoOfAStepSparesLaterChanges(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for several changes")
	ann, bob := startPair(t, filler)
	files := ann.change(filler, tree{"1": "by ann", "2": "also by ann", "new/a": "a"}, ann, bob)
	step := bob.listSteps(".")[0]
	files = bob.change(files, tree{"2": "by bob", "new/b": "b"}, ann, bob)
	checkSkipped(t, bob.undo(".", share.UndoOptions{Step: step.Number}), "2=changed_later")
	awaitFiles(t, with(files, tree{"1": "one", "new/a": ""}), ann, bob)
}

func TestUndoToATimeIgnoresTheTimesOfFiles(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for several changes")
	ann, bob := startPair(t, filler)
	save := func(text string, years int) {
		temp := filepath.Join(filepath.Dir(ann.dir), "temp")
		must(t, errors.Join(os.WriteFile(temp, []byte(text), 0o666), os.Chtimes(temp, time.Time{}, time.Now().AddDate(years, 0, 0))))
		ann.rename("../temp", "1")
		awaitFiles(t, with(filler, tree{"1": text}), ann, bob)
	}
	save("from the future", 3)
	quiet := time.Now()
	save("from the past", -3)
	ann.rename("2", "moved")
	ann.remove("3")
	ann.change(with(filler, tree{"1": "from the past", "2": "", "moved": "two", "3": ""}), tree{"3/below": "x"}, ann, bob)
	ann.stop()
	ann.start()
	if r := ann.undo("moved", share.UndoOptions{}); r.Files != 1 || r.Removed != 0 || readTree(ann.dir)["2"] != "two" {
		t.Errorf("the undo of a rename: %+v", r)
	}
	checkSkipped(t, ann.undo(".", share.UndoOptions{Time: quiet}), "")
	awaitFiles(t, with(filler, tree{"1": "from the future"}), ann, bob)
	if _, err := ann.Lib.UndoSync(t.Context(), ann.dir, share.UndoOptions{Time: quiet.Add(-time.Hour)}); !errors.Is(err, share.ErrRefused) {
		t.Errorf("an undo to a time before the history: %v, want ErrRefused", err)
	}
}

func TestUndoSaysWhatNobodyHas(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits until a version is given up")
	ann, bob := startPair(t, filler)
	files := ann.change(filler, tree{"1": "new one", "2": "new two"}, ann, bob)
	old, _ := filepath.Glob(bob.path(".p2pshare-old/*/1"))
	must(t, os.Remove(old[0]))
	checkSkipped(t, ann.undo(".", share.UndoOptions{}), "1=nobody_has")
	awaitFiles(t, with(files, tree{"2": "two"}), ann, bob)
	if s := bob.status(); s.Lost > 0 || ann.listSteps("1")[0].Cause != "lost" {
		t.Errorf("the history is %+v, and bob lists %q as lost", ann.listSteps("1"), s.LostPaths)
	}
}

func TestUndoWaitsForTheDeviceWithTheOldVersion(t *testing.T) {
	t.Parallel()
	testset.Long(t, "restarts a device")
	ann, bob := startPair(t, filler)
	ann.change(filler, tree{"1": "mistake"}, ann, bob)
	bob.stop()
	if r := ann.undo(".", share.UndoOptions{}); r.Waiting != 1 || r.Files != 0 {
		t.Errorf("without bob, the result is %+v", r)
	}
	bob.start()
	awaitFiles(t, filler, ann, bob)
}

func TestUndoKeepsFilesPrivate(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for several changes")
	ann, bob := startPair(t, filler)
	quiet := time.Now()
	ann.change(filler, tree{".p2pignore": "secret\n", "2": "edited"}, ann, bob)
	ann.rename("2", "private")
	must(t, os.Chmod(ann.path("private"), 0o600))
	checkSkipped(t, ann.undo(".", share.UndoOptions{Time: quiet}), ".p2pignore=has_rules")
	awaitFiles(t, with(filler, tree{".p2pignore": "secret\n"}), ann, bob)
	if info, err := os.Stat(bob.path("2")); err != nil || (info.Mode().Perm() != 0o600 && runtime.GOOS != "windows") {
		t.Errorf("the restored file has the mode %v (%v), want that of its last version", info.Mode(), err)
	}
	ann.undo(".p2pignore", share.UndoOptions{})
	awaitFiles(t, filler, ann, bob)
}

func TestDamagedHistoryIsNamed(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	paths, _ := filepath.Glob(filepath.Join(bob.home, "synced", "*.history"))
	must(t, os.WriteFile(paths[0], []byte("damaged\n"), 0o600))
	ann.change(filler, tree{"1": "edited"}, ann, bob)
	if s := bob.status(); len(s.SetAside) != 1 || len(bob.listSteps(".")) != 1 {
		t.Errorf("set aside: %+v; the new history: %+v", s.SetAside, bob.listSteps("."))
	}
}

func TestPastLeavesOutAnUndoThatACrashHasCutOff(t *testing.T) {
	r := newRecorder(t)
	r.enter(0, "ann", "a", 1)
	r.enter(100, "ann", "a", 2)
	stored := r.state.Get("a")
	r.state.Enter("a", index.Version{ID: content.ID{1}, By: "ann", Cause: index.ByUndo})
	must(t, r.Record(r.state, r.state.SettleChanges(), "ann", atSecond(200)))
	r.state.Put("a", stored) // the undo is in the history, but not in the journal
	r.state.SettleChanges()
	r.enter(400, "bob", "a", 3)
	if past, err := r.AtTime(atSecond(300), "."); err != nil || past["a"].ID != stored.ID {
		t.Errorf("AtTime = %v, %v; want the second content", past, err)
	}
}

func TestUndoOfAFreedFileSurvivesACrash(t *testing.T) {
	t.Parallel()
	testset.Long(t, "pauses both devices")
	ann, bob := startPair(t, photos)
	ann.change(photos, tree{"2025/oslo/b": "mistake"}, ann, bob)
	ann.free("2025", share.ChooseOptions{})
	bob.free("2026", share.ChooseOptions{})
	bob.pause(0)
	ann.awaitStatus("the pause", func(s share.Synced) bool { return !s.Devices[0].Online })
	ann.undo("2025/oslo/b", share.UndoOptions{Detached: true})
	ann.pause(0)
	journals, _ := filepath.Glob(filepath.Join(ann.home, "synced", "*.journal"))
	for _, path := range []string{journals[0], ann.path(".p2pshare-old/.sync")} { // only the first commit of the undo was stored
		text, err := os.ReadFile(path)
		must(t, err)
		must(t, os.Truncate(path, int64(regexp.MustCompile(`(?s)"cause":"undo".*?"commit":.*?\n`).FindIndex(text)[1])))
	}
	ann.resume()
	bob.resume()
	ann.awaitText("2025/oslo/b", "fjord")
}

func TestNewerFilesStayIfAnEarlierOneIsLost(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits until a version is given up")
	ann, bob := startPair(t, with(filler, tree{"draft.txt": "draft"}))
	quiet := time.Now()
	files := ann.change(filler, tree{"draft.txt": "", "new/final.md": "much better"}, ann, bob)
	old, _ := filepath.Glob(bob.path(".p2pshare-old/*/draft.txt"))
	must(t, os.Remove(old[0]))
	checkSkipped(t, ann.undo(".", share.UndoOptions{Time: quiet}), "draft.txt=nobody_has new/final.md=may_be_renamed")
	awaitFiles(t, files, ann, bob)
}

func TestUndoChangesNoMoreThanItsPlan(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for several changes")
	ann, bob := startPair(t, filler)
	quiet := time.Now()
	files := ann.change(filler, tree{"1": "mistake"}, ann, bob)
	plan := bob.undo(".", share.UndoOptions{DryRun: true})
	ann.change(files, tree{"2": "work"}, ann, bob)
	checkSkipped(t, bob.undo(".", share.UndoOptions{Step: plan.Undone.Number}), "")
	checkSkipped(t, bob.undo(".", share.UndoOptions{Time: quiet, Through: plan.Through}), "2=changed_later")
	awaitFiles(t, with(filler, tree{"2": "work"}), ann, bob)
}

func TestFreeDoesNotCancelAWaitingUndo(t *testing.T) {
	t.Parallel()
	testset.Long(t, "pauses a device")
	ann, bob := startPair(t, filler)
	ann.change(filler, tree{"1": ""}, ann, bob)
	bob.pause(0)
	ann.undo("1", share.UndoOptions{Detached: true})
	ann.free("1", share.ChooseOptions{})
	bob.resume()
	awaitFiles(t, filler, ann, bob)
}

// While ann is off, a conflict copy of her file is made and withdrawn. She learns of it only when she supplies it.
func TestGoingBackRemovesAConflictCopyThatThisDeviceHasSupplied(t *testing.T) {
	t.Parallel()
	before := with(filler, tree{"plan": "first"})
	all := startFolder(t, before, "ann", "bob", "nas")
	ann, bob, nas := all[0], all[1], all[2]
	quiet := time.Now()
	files := ann.change(before, tree{"note": "later"}, all...)
	bob.free("plan", share.ChooseOptions{})
	ann.stop()
	nas.stop()

	nas.write(tree{"plan": "by nas"})
	bob.write(tree{"plan": "by bob"})
	must(t, os.Chtimes(bob.path("plan"), time.Time{}, time.Now().Add(time.Minute)))
	bob.awaitStatus("the conflict", func(s share.Synced) bool { return s.Copies == 1 })
	nas.start()
	files = with(files, tree{"plan": "by bob", "plan (nas *)": "by nas"})
	awaitFiles(t, files, bob, nas)

	ann.start()
	awaitFiles(t, with(files, tree{"plan (ann *)": "first"}), all...)
	checkSkipped(t, ann.undo(".", share.UndoOptions{Time: quiet}), "")
	if got := hideMarks(readTree(ann.dir)); !maps.Equal(got, before) {
		t.Errorf("after going back, ann has %v, want %v", got, before)
	}
}

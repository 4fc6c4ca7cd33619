package integration

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
)

var photos = with(filler, tree{"2025/rome/a": "forum", "2025/oslo/b": "fjord", "2026/c": "snow"})

// recent is photos without the directory 2025.
var recent = with(filler, tree{"2026/c": "snow"})

func (d *device) free(local string, o share.ChooseOptions) share.SyncResult {
	d.t.Helper()
	r, err := d.Lib.FreeSynced(d.t.Context(), d.path(local), o)
	must(d.t, err)
	return r
}

func (d *device) fetch(local string) {
	d.t.Helper()
	r, err := d.Lib.FetchSynced(d.t.Context(), d.path(local), share.ChooseOptions{})
	must(d.t, err)
	checkSkipped(d.t, r, "")
}

// awaitParts waits until each of two devices has its files, and neither lacks changes.
func awaitParts(t *testing.T, a *device, ofA tree, b *device, ofB tree) {
	t.Helper()
	await(t, func() string {
		return cmp.Diff([]tree{ofA, ofB}, []tree{hideMarks(readTree(a.dir)), hideMarks(readTree(b.dir))}) + describeUnrest([]*device{a, b})
	})
}

func TestFreeAndFetch(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, photos)
	if r := bob.free("2025", share.ChooseOptions{}); r.Freed != 2 || r.FreedSize != 10 || r.Holders[0] != "ann" || bob.listOld() != "" {
		t.Errorf("the result is %+v, with the old versions %q", r, bob.listOld())
	}
	bob.stop()
	bob.start()
	added := tree{"2025/rome/d": "new", "2025/bern/e": "bear", "2026/f": "ice"}
	ann.write(added)
	awaitParts(t, ann, with(photos, added), bob, with(recent, tree{"2026/f": "ice"}))
	bob.fetch("2025/rome")
	awaitParts(t, ann, with(photos, added), bob, with(recent, tree{"2026/f": "ice", "2025/rome/a": "forum", "2025/rome/d": "new"}))
	entries, err := bob.Lib.SyncEntries(bob.dir)
	if want := (share.SyncEntry{Path: "2025", IsDir: true, Files: 4, Size: 17, Here: 2, Chosen: "some"}); err != nil || entries[0] != want || bob.status().Elsewhere != 2 {
		t.Errorf("SyncEntries = %+v, %v; want %+v first", entries, err, want)
	}
	if n, err := ann.Lib.CountSoleFiles(t.Context(), ann.dir, ""); n != 2 {
		t.Errorf("ann alone has %d files (%v), want 2", n, err)
	}
	bob.fetch(".")
	awaitFiles(t, with(photos, added), ann, bob)
}

func TestFreeKeepsWhatNoOtherDeviceHasWhole(t *testing.T) {
	t.Parallel()
	testset.Long(t, "joins with patterns")
	ann := newDevice(t, "ann", tree{"a.raw": "same", "copy": "same", "gone": "x", "fine": "y"})
	bob := newDevice(t, "bob", nil)
	bob.stop()
	bob.deleteAfter = time.Hour
	bob.start()
	bob.join(ann, share.SyncOptions{Exclude: []string{"*.raw"}})
	bob.remove("gone") // its record stays for the delay of deletions
	checkSkipped(t, ann.free(".", share.ChooseOptions{}), "a.raw=only_here gone=only_here")
	bob.stop()
	ann.awaitStatus("bob to leave", func(s share.Synced) bool { return !s.Devices[0].Online })
	if _, err := ann.Lib.FreeSynced(t.Context(), ann.dir, share.ChooseOptions{}); !errors.Is(err, share.ErrUnreachable) {
		t.Errorf("FreeSynced without bob = %v, want ErrUnreachable", err)
	}
	awaitFiles(t, tree{"a.raw": "same", "gone": "x"}, ann)
}

// Bob frees his files after he has verified them for Ann, and before she deletes hers.
func TestDeviceThatIsFreeingVerifiesNothing(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	freedByBob := int64(-1)
	ann.free(".", share.ChooseOptions{Progress: func(p share.Progress) {
		if p.Phase == share.PhaseHashing && p.Done == p.Total {
			freedByBob = bob.free(".", share.ChooseOptions{}).Freed
		}
	}})
	if left := readTree(bob.dir); freedByBob != 0 || !maps.Equal(left, filler) {
		t.Errorf("bob has freed %d files and has %v, want him to keep all", freedByBob, left)
	}
}

func TestTwoDevicesFreeAtOnce(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"large": strings.Repeat("x", 1<<20)})
	ann, bob := startPair(t, files)
	for range testset.Count(3, 20, 500) {
		var both sync.WaitGroup
		for _, d := range []*device{ann, bob} {
			both.Go(func() {
				if _, err := d.Lib.FreeSynced(t.Context(), d.dir, share.ChooseOptions{}); err != nil {
					t.Error(err)
				}
			})
		}
		both.Wait()
		if left := with(readTree(ann.dir), readTree(bob.dir)); len(left) != len(files) {
			t.Fatalf("%d of %d files are left", len(left), len(files))
		}
		ann.fetch(".")
		bob.fetch(".")
	}
}

func TestFreeOlderFiles(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for a change")
	ann := newDevice(t, "ann", photos)
	bob := newDevice(t, "bob", nil)
	must(t, os.Chtimes(ann.path("2026/c"), time.Time{}, time.Now().AddDate(0, -2, 0)))
	bob.join(ann, share.SyncOptions{})
	bob.free(".", share.ChooseOptions{Older: 30 * 24 * time.Hour})
	ann.write(tree{"2026/d": "new"})
	awaitParts(t, ann, with(photos, tree{"2026/d": "new"}), bob, with(photos, tree{"2026/d": "new", "2026/c": ""}))
}

func TestJoinWithOnlyKeepsExistingFiles(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for several changes")
	own := tree{"2025/rome/a": "forum", "mine": "mine"}
	ann := newDevice(t, "ann", photos)
	bob := newDevice(t, "bob", own)
	bob.join(ann, share.SyncOptions{Only: []string{"2026/"}})
	added := tree{"2027/x": "later", "2026/deep/y": "wanted", "mine": "mine"}
	ann.awaitText("mine", "mine")
	ann.write(added)
	awaitParts(t, ann, with(photos, added), bob, with(own, tree{"2026/c": "snow", "2026/deep/y": "wanted"}))
	bob.free(".", share.ChooseOptions{Only: []string{"2027"}})
	awaitParts(t, ann, with(photos, added), bob, tree{"2027/x": "later"})
}

func TestChangesAroundFreedFiles(t *testing.T) {
	t.Parallel()
	testset.Long(t, "has many cases")
	renamed := tree{"old/rome/a": "forum", "old/oslo/b": "fjord"}
	for name, c := range map[string]struct {
		act          func(ann, bob *device) // after bob has freed 2025/oslo
		ofAnn, ofBob tree                   // besides recent
	}{
		"deleting the parent spares them": {func(_, bob *device) { bob.remove("2025") }, tree{"2025/oslo/b": "fjord"}, nil},
		"the parent is renamed here":      {func(_, bob *device) { bob.rename("2025", "old") }, renamed, tree{"old/rome/a": "forum"}},
		"the parent is renamed elsewhere": {func(ann, _ *device) { ann.rename("2025", "old") }, renamed, tree{"old/rome/a": "forum"}},
		"one is moved into a wanted directory": {func(ann, _ *device) { ann.rename("2025/oslo/b", "2026/b") },
			tree{"2025/rome/a": "forum", "2025/oslo/": "", "2026/b": "fjord"}, tree{"2025/rome/a": "forum", "2026/b": "fjord"}},
		"a new file beside them is sent": {func(_, bob *device) { bob.write(tree{"2025/oslo/new": "new"}) },
			with(photos, tree{"2025/oslo/new": "new"}), tree{"2025/rome/a": "forum", "2025/oslo/new": "new"}},
		"a new file with the same name replaces none": {func(_, bob *device) { bob.write(tree{"2025/oslo/b": "other"}) },
			with(photos, tree{"2025/oslo/b": "other", "2025/oslo/b (ann *)": "fjord"}), with(photos, tree{"2025/oslo/b": "other", "2025/oslo/b (ann *)": "fjord"})},
		"the only copy is moved among them": {func(ann, _ *device) {
			ann.write(tree{"2025/rome/z": "z"})
			ann.free("2025/rome/a", share.ChooseOptions{})
			ann.rename("2025/rome", "2025/oslo/rome")
		}, tree{"2025/oslo/b": "fjord", "2025/oslo/rome/z": "z"}, tree{"2025/oslo/rome/a": "forum", "2025/oslo/rome/z": "z"}},
		"their ignore file applies": {func(ann, bob *device) {
			ann.write(tree{"2025/oslo/.p2pignore": "secret\n"})
			bob.awaitStatus("the new entry", func(s share.Synced) bool { return s.Elsewhere == 2 })
			bob.write(tree{"2025/oslo/secret": "s"})
		}, with(photos, tree{"2025/oslo/.p2pignore": "secret\n"}), tree{"2025/rome/a": "forum", "2025/oslo/.p2pignore": "secret\n", "2025/oslo/secret": "s"}},
		"their old versions serve an undo": {func(ann, bob *device) {
			ann.write(tree{"2025/rome/a": "mistake"})
			bob.awaitText("2025/rome/a", "mistake")
			bob.free("2025", share.ChooseOptions{})
			ann.undo(".", share.UndoOptions{})
		}, photos, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ann, bob := startPair(t, photos)
			bob.free("2025/oslo", share.ChooseOptions{})
			c.act(ann, bob)
			awaitParts(t, ann, with(recent, c.ofAnn), bob, with(recent, c.ofBob))
		})
	}
}

func TestFreeingMostFilesAsksNoQuestion(t *testing.T) {
	t.Parallel()
	testset.Long(t, "frees several batches")
	files := with(filler, nil)
	for i := range 600 {
		files[fmt.Sprint("many/", i)] = fmt.Sprint("photo ", i)
	}
	ann, bob := startPair(t, files)
	checkSkipped(t, bob.free("many", share.ChooseOptions{}), "")
	bob.remove("1")
	awaitParts(t, ann, with(files, tree{"1": ""}), bob, with(filler, tree{"1": ""}))
}

func TestDeletingTheParentOfFreedFilesEndsNoRule(t *testing.T) {
	t.Parallel()
	testset.Long(t, "waits for several changes")
	rules := tree{"2025/.p2pignore": "secret\n"}
	ann, bob := startPair(t, with(photos, rules))
	ann.write(tree{"2025/oslo/secret": "s"})
	bob.free("2025/oslo", share.ChooseOptions{})
	bob.remove("2025")
	ann.awaitStatus("the deletion", func(share.Synced) bool { return readTree(ann.dir)["2025/rome/a"] == "" })
	bob.fetch(".")
	left := with(with(photos, rules), tree{"2025/rome/a": ""})
	awaitParts(t, ann, with(left, tree{"2025/oslo/secret": "s"}), bob, left)
}

// Each device moves a file that only one of them has, so the index has it at two paths. A user may delete either as a duplicate.
func TestFreedFileThatTwoDevicesMoveIsAtBothPaths(t *testing.T) {
	t.Parallel()
	testset.Long(t, "pauses a device")
	ann, bob := startPair(t, photos)
	bob.free("2025/oslo", share.ChooseOptions{})
	ann.free(".", share.ChooseOptions{})
	ann.pause(0)
	bob.rename("2025", "2026/old")
	bob.awaitStatus("the rename", func(share.Synced) bool { return len(bob.listSteps("2026/old/oslo")) > 0 })
	ann.rename("2025/oslo/b", "b")
	ann.resume()
	ann.awaitText("2026/old/oslo/b", "fjord")
}

func TestADeviceThatExcludesFilesDoesNotCountAsHavingThem(t *testing.T) {
	t.Parallel()
	testset.Long(t, "needs three devices")
	ann, bob := startPair(t, photos)
	nas := newDevice(t, "nas", nil)
	nas.join(ann, share.SyncOptions{Exclude: []string{"2025"}})
	bob.free("2025", share.ChooseOptions{})
	ann.awaitStatus("the state of both", func(s share.Synced) bool { return s.Devices[0].Partial && s.Devices[1].Current })
	if n, err := ann.Lib.CountSoleFiles(t.Context(), ann.dir, ""); n != 2 {
		t.Errorf("ann alone has %d files (%v), want 2", n, err)
	}
}

func TestRequestsBesideALongDownload(t *testing.T) {
	t.Parallel()
	testset.Long(t, "limits a download")
	ann, bob := startPair(t, with(filler, tree{"film": strings.Repeat("x", 40<<20)}))
	ann.write(tree{"1": "mistake"})
	bob.awaitText("1", "mistake")
	bob.free("film", share.ChooseOptions{})
	ann.Lib.SetLimits(256<<10, 0)
	fetched := make(chan share.SyncResult, 1)
	go func() {
		r, _ := bob.Lib.FetchSynced(t.Context(), bob.path("film"), share.ChooseOptions{})
		fetched <- r
	}()
	bob.awaitStatus("the download", func(s share.Synced) bool { return s.Done > 0 })
	checkSkipped(t, bob.undo("1", share.UndoOptions{}), "")
	bob.free("film", share.ChooseOptions{})
	checkSkipped(t, <-fetched, "film=freed_meanwhile")
}

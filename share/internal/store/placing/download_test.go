package placing

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A directory may have thousands of equal files, such as licences. Their copies must reach the disk together, and not
// one after the other.
func TestCopiesAreSavedTogether(t *testing.T) {
	dir := t.TempDir()
	var targets []*Target
	for i := range 100 {
		targets = append(targets, &Target{Local: fmt.Sprint(i), Entry: names.Entry{ID: content.Root([]byte("the same text")), Size: 13}})
	}
	first := stagedName(targets[0])
	sharetest.WriteFile(t, dir, first, "the same text")
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	synced, err := disk.OpenTreeSync(root, 100)
	if err != nil {
		t.Fatal(err)
	}
	defer synced.Close()
	s := newStaging(t.Context(), root, synced, targets, func([]Staged) error { return errors.New("they are handed over one by one") })
	if err := s.Saved(first, catalog.HashedFile{}); err != nil {
		t.Fatal(err)
	}
	if len(s.whole) != 100 {
		t.Errorf("%d of 100 copies wait for the others", len(s.whole))
	}
}

func TestGroupsShrinkTowardsTheEnd(t *testing.T) {
	b := openTestBatch(t)
	targets := make([]*Target, 10_000)
	for i := range targets {
		targets[i] = &Target{Local: fmt.Sprint(i)}
	}
	var sizes []int
	s := newStaging(t.Context(), b.Root, b.disk, targets, func(group []Staged) error {
		sizes = append(sizes, len(group))
		return nil
	})
	for _, target := range targets {
		must(t, s.addWhole(Staged{Target: target}))
	}
	must(t, s.handOverWith(s.waiting.releaseAll))
	if want := []int{4000, 3000, 1500, 1000, 500}; !slices.Equal(sizes, want) {
		t.Errorf("the groups have %v files, want %v", sizes, want)
	}
}

// One update may start several downloads, each of which reads its targets in a goroutine of its own.
func TestOpenStagingLeavesTheTargetsOfOtherDownloadsAlone(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	own, other := &Target{Local: "note"}, &Target{Local: "film"}
	b := Batch{Archive: Archive{Root: root}, Foreign: true, Targets: []*Target{own, other}, Leaving: map[string]*Source{"note": {}, "film": {}}}
	dir, err := b.OpenStaging([]*Target{own})
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	if !own.replaces || !own.foreign {
		t.Errorf("the target of this download is not prepared: %+v", own)
	}
	if other.replaces || other.foreign {
		t.Errorf("the target of another download was changed: %+v", other)
	}
}

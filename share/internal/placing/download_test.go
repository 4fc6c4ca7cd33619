package placing

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/names"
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

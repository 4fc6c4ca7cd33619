package placing

import (
	"fmt"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/names"
)

// A directory may have thousands of equal files, such as licences. Their copies must reach the disk together, and not
// one after the other.
func TestCopiesAreSavedTogether(t *testing.T) {
	dir := t.TempDir()
	path := sharetest.WriteFile(t, dir, "LICENSE", "the same text")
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
	first := &Target{Local: "LICENSE", Entry: names.Entry{ID: content.Root([]byte("the same text")), Size: 13}}
	if first.Identity, err = disk.Identify(path); err != nil {
		t.Fatal(err)
	}
	s := &staging{batch: &Batch{Root: root}, ctx: t.Context(), root: root, synced: synced, targets: map[string]*Target{}}
	for i := range 100 {
		if err := s.stageCopy(t.Context(), first, &Target{Local: fmt.Sprint(i), Entry: first.Entry}); err != nil {
			t.Fatal(err)
		}
	}
	if len(s.whole) != 100 {
		t.Errorf("%d of 100 copies wait for the others", len(s.whole))
	}
}

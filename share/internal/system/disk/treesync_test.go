package disk

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
)

func openTestSync(t *testing.T) *TreeSync {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { root.Close() })

	tree, err := OpenTreeSync(root, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(tree.Close)
	return tree
}

func TestOnlyManyChangesWaitForTheWholeDisk(t *testing.T) {
	tree := openTestSync(t)
	write := func(local string) {
		if err := tree.root.MkdirAll(path.Dir(local), 0o700); err != nil {
			t.Fatal(err)
		}
		f, err := tree.root.Create(local)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if err := tree.Written(f); err != nil {
			t.Fatal(err)
		}
		tree.MarkChanged(path.Dir(local))
	}

	write(strings.Repeat("deep/", 2*syncTreeFrom) + "a")
	if tree.needsWholeSync(tree.changed.hasLink) {
		t.Error("one file waits for the whole disk")
	}
	if err := tree.Sync(); err != nil || len(tree.changed.hasLink) > 0 {
		t.Errorf("Sync = %v, and leaves %v", err, tree.changed.hasLink)
	}

	for i := range syncTreeFrom {
		write(fmt.Sprint(i))
	}
	if got := tree.needsWholeSync(tree.changed.hasLink); got != tree.hasSyncfs {
		t.Errorf("many files are synced together: %v, want %v", got, tree.hasSyncfs)
	}
}

func TestSyncSkipsDirectoriesThatHaveLeft(t *testing.T) {
	tree := openTestSync(t)
	if err := tree.root.WriteFile("file", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	os.Symlink(t.TempDir(), filepath.Join(tree.root.Name(), "outside")) // without links, these two are missing
	os.Symlink("loop", filepath.Join(tree.root.Name(), "loop"))

	for _, dir := range []string{"gone", "file", "outside", "loop"} {
		tree.MarkChanged(dir + "/below")
	}
	if err := tree.Sync(); err != nil {
		t.Errorf("Sync = %v, want no error", err)
	}
}

package share

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// restore replaces the directory to by a copy of backup.
func restore(t *testing.T, to, backup string) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(backup))); err != nil {
		t.Fatal(err)
	}
}

// TestFollowUpdatesARestoredDirectory restores a followed directory from a backup, and then fills a new disk.
func TestFollowUpdatesARestoredDirectory(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "a1", "b": "b1", "c": "c1", "deleted": "d1"})
		f.update(t.Context())
		if err := os.Remove(f.to + "/deleted"); err != nil {
			t.Fatal(err)
		}
		backup := t.TempDir()
		restore(t, backup, f.to)
		f.write(f.from, tree{"a": "a2", "new": "n1"})
		f.update(t.Context())
		f.holds(tree{"a": "a2", "old/a": "a1", "b": "b1", "c": "c1", "new": "n1"})

		restore(t, f.to, backup)
		f.write(f.to, tree{"c": "my c"})
		f.update(t.Context()) // the publisher has no new version
		want := tree{"a": "a2", "old/a": "a1", "b": "b1", "c": "my c", "new": "n1"}
		f.holds(want)

		if err := os.RemoveAll(filepath.Join(f.to, disk.OldDir)); err != nil { // the user needs space; this restores nothing
			t.Fatal(err)
		}
		f.update(t.Context())
		delete(want, "old/a")
		f.holds(want)

		if err := errors.Join(os.RemoveAll(f.to), os.Mkdir(f.to, 0o755)); err != nil {
			t.Fatal(err)
		}
		f.update(t.Context())
		f.holds(tree{"a": "a2", "b": "b1", "c": "c1", "new": "n1", "deleted": "d1"})
	})
}

// TestFollowAfterTheDataDirectoryWasRestored restores the records of an earlier version. The files that were
// saved since then are not the user's.
func TestFollowAfterTheDataDirectoryWasRestored(t *testing.T) {
	t.Parallel()
	simulateFollowing(t, func(t *testing.T, f *following) {
		f.write(f.from, tree{"a": "a1", "b": "b1"})
		f.update(t.Context())
		var files []catalog.FollowedFile
		for w, err := range f.bob.lib.catalog.FollowedFiles(f.record.Key) {
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, w)
		}
		record := f.record
		f.write(f.from, tree{"a": "a2"})
		f.update(t.Context())
		if err := f.bob.lib.catalog.ChangeFollowedFiles(f.record.Key, files, nil); err != nil {
			t.Fatal(err)
		}
		f.record = record
		f.write(f.from, tree{"a": "a3"})
		f.update(t.Context())
		f.holds(tree{"a": "a3", "old/a": "a1a2", "b": "b1"})
	})
}

package disk

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"golang.org/x/sys/unix"
)

func TestWritebackUncaches(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "film"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	data := bytes.Repeat([]byte("film"), 1<<20)
	if _, err := f.Write(data); err != nil {
		t.Fatal(err)
	}
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
	var fs unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &fs); err != nil || fs.Type == unix.TMPFS_MAGIC || cacheOf(t, f).Cache == 0 {
		t.Skip("this file system keeps its data in memory, or does not report what is cached")
	}
	for range 100 { // the kernel skips pages that another program is using at this moment
		StartWriteback(f, true)
		if cacheOf(t, f).Cache == 0 {
			break
		}
	}
	if n := cacheOf(t, f).Cache; n > 0 {
		t.Errorf("%d pages are still cached", n)
	}
	got := make([]byte, len(data))
	if _, err := f.ReadAt(got, 0); err != nil || !bytes.Equal(got, data) {
		t.Errorf("the data has changed, or can't be read: %v", err)
	}
}

// The disk begins to write the files of a directory before Sync is called. Sync reports if that has failed.
func TestTreeSyncWritesEarly(t *testing.T) {
	testset.Long(t, "waits for the writes of all programs")
	sharetest.NeedSyncfs(t)
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	tree, err := OpenTreeSync(root, earlySyncEvery)
	if err != nil {
		t.Fatal(err)
	}
	defer tree.Close()
	f, err := root.Create("a")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if !tree.whole.Load() {
		t.Fatal("the file system is not synced as a whole")
	}
	writeMany := func() error {
		for range earlySyncEvery {
			if _, err := f.WriteString("a"); err != nil || tree.Written(f) != nil {
				t.Fatal("can't write: ", err)
			}
		}
		return tree.awaitBackgroundSync()
	}
	if err := writeMany(); err != nil || cacheOf(t, f).Dirty > 0 {
		t.Errorf("%d pages are not written, error %v; want none", cacheOf(t, f).Dirty, err)
	}

	dir := tree.dir
	tree.dir = nil // makes the next sync fail
	failed := writeMany()
	tree.dir = dir
	writeMany()
	if err := tree.Sync(); failed == nil || !errors.Is(err, failed) {
		t.Errorf("Sync = %v, want the error of the early sync: %v", err, failed)
	}
}

func cacheOf(t *testing.T, f *os.File) unix.Cachestat_t {
	t.Helper()
	var got unix.Cachestat_t
	if err := unix.Cachestat(uint(f.Fd()), &unix.CachestatRange{}, &got, 0); err != nil {
		t.Skip("the kernel does not report which pages are cached: ", err)
	}
	return got
}

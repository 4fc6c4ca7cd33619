package download_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Another process may complete a download of the same directory, into the same place, between two checks of
// this one.
func TestGetOfADirectoryThatAnotherHasJustFinished(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat("/proc/self/fd"); err != nil {
		t.Skip("it can't be seen here that the get waits: ", err)
	}
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	tree := sharetest.MakeTree(t, sharer.Folder, "album", 10)
	sharer.Add(t, tree, share.AddOptions{})
	part := filepath.Join(getter.Folder, "..album.p2p-part.p2p-part") // the lock of .album.p2p-part
	other, err := os.Create(part)
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if ok, err := disk.TryLock(other); !ok || err != nil {
		t.Fatalf("TryLock = %t, %v", ok, err)
	}
	get := getter.StartGet(t.Context(), names.What{Name: "album"}, share.GetOptions{})
	for opened(t, part) < 2 {
		select {
		case r := <-get:
			t.Fatalf("Get did not wait for the other one: %v", r.Err)
		case <-time.After(time.Millisecond):
		}
	}
	if err := os.CopyFS(filepath.Join(getter.Folder, "album"), os.DirFS(tree)); err != nil {
		t.Fatal(err)
	}
	other.Close()
	if r := <-get; r.Err != nil || !r.Got.Already {
		t.Errorf("Get = %+v, %v, want what is there", r.Got, r.Err)
	}
}

// opened returns how often this process has path open.
func opened(t *testing.T, path string) (n int) {
	t.Helper()
	file, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	all, err := filepath.Glob("/proc/self/fd/*")
	if err != nil {
		t.Fatal(err)
	}

	for _, fd := range all {
		if open, err := os.Stat(fd); err == nil && os.SameFile(open, file) { // otherwise it was closed meanwhile
			n++
		}
	}
	return n
}

package download_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestGetDirectoryBringsTheTree(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 3)
	sharer, getter, second := net[1], net[2], net[3]
	root := sharetest.MakeTree(t, sharer.Folder, "album", 200)
	s := sharer.Add(t, root, share.AddOptions{})
	got, err := getter.Get(t, "album", share.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	want := sharetest.ReadTree(t, root)
	if diff := cmp.Diff(want, sharetest.ReadTree(t, got.Path)); diff != "" {
		t.Errorf("the tree differs (-shared +got):\n%s", diff)
	}
	if got.ID != s.ID || got.Files != s.Files || got.Size != s.Size {
		t.Errorf("Get = %+v, want ID, files and size of %+v", got, s)
	}
	again, err := getter.Get(t, "album", share.GetOptions{})
	if err != nil || !again.Already || again.BytesFetched > 1<<20 {
		t.Errorf("second Get = %+v, %v, want the tree found in place", again, err)
	}
	// Downloads are re-shared: the second peer does not need the original one.
	sharer.Lib.PauseShares()
	got, err = second.Get(t, s.ID.String(), share.GetOptions{Peers: nil})
	if err != nil {
		t.Fatalf("Get from the getter: %v", err)
	}
	if diff := cmp.Diff(want, sharetest.ReadTree(t, got.Path)); diff != "" {
		t.Errorf("the tree from the getter differs:\n%s", diff)
	}
	if filepath.Base(got.Path) != "album" {
		t.Errorf("saved as %s, want album", got.Path)
	}
}

func TestGetDirectoryKeepsWhatDiffers(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	sharer.Add(t, sharetest.MakeTree(t, sharer.Folder, "album", 20), share.AddOptions{})
	getter.Write(t, "album/a.txt", []byte("mine"))
	_, err := getter.Get(t, "album", share.GetOptions{})
	if !errors.Is(err, report.ErrExists) {
		t.Fatalf("Get = %v, want ErrExists", err)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "album/a.txt"), []byte("mine"))
	if entries, _ := os.ReadDir(filepath.Join(getter.Folder, "album")); len(entries) != 1 {
		t.Errorf("Get wrote %v beside a file it must not replace", entries)
	}
	if _, err := getter.Get(t, "album", share.GetOptions{Force: true}); err != nil {
		t.Fatal(err)
	}
	old := filepath.Join(getter.Folder, "album/.p2pshare-old")
	sharetest.MustHold(t, filepath.Join(old, "yours/a.txt"), []byte("mine"))
	if err := os.RemoveAll(old); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(sharetest.ReadTree(t, filepath.Join(sharer.Folder, "album")), sharetest.ReadTree(t, filepath.Join(getter.Folder, "album"))); diff != "" {
		t.Errorf("the tree differs after Force:\n%s", diff)
	}
}

func TestGetPathTakesOnePartOfADirectory(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	sharer.Add(t, sharetest.MakeTree(t, sharer.Folder, "album", 20), share.AddOptions{})
	if _, err := getter.Get(t, "album", share.GetOptions{Path: "a/b.txt"}); err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "b.txt"), []byte("inside a/"))
	if _, err := getter.Get(t, "album", share.GetOptions{Path: "d3"}); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(sharetest.ReadTree(t, filepath.Join(sharer.Folder, "album/d3")), sharetest.ReadTree(t, filepath.Join(getter.Folder, "d3"))); diff != "" {
		t.Errorf("the part differs:\n%s", diff)
	}
	if _, err := getter.Get(t, "album", share.GetOptions{Path: "no/such"}); !errors.Is(err, report.ErrNotFound) {
		t.Errorf("Get of a path that is not in it = %v, want ErrNotFound", err)
	}
}

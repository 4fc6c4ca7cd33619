package download_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Files of a directory that can't be saved are reported, and all others are saved.
func TestOneFileInTheWayKeepsNoOtherBack(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	large := sharetest.Bytes(3*content.GroupSize, "large")
	for name, data := range map[string][]byte{"a": []byte("a"), "b": []byte("b"), "c/d": []byte("d"), "c/large": large, "large": large[1:]} {
		sharer.Write(t, filepath.Join("tree", name), data)
	}
	sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	o := share.GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}}
	getter.Write(t, "tree/c", []byte("mine"))
	getter.Write(t, "tree/b/mine", []byte("mine"))
	if _, err := getter.Get(t, "tree", o); !errors.Is(err, share.ErrInTheWay) || !errors.Is(err, report.ErrExists) {
		t.Errorf("Get over other things = %v, want ErrInTheWay", err)
	}
	if _, err := os.Stat(filepath.Join(getter.Folder, "tree/a")); err == nil {
		t.Error("something was written beside what must stay")
	}
	o.Force = true
	got, err := getter.Get(t, "tree", o)
	if !errors.Is(err, share.ErrPartial) || got.ProblemCount != 3 || len(got.Problems) != 3 || got.Files != 2 {
		t.Fatalf("Get = %+v, %v, want ErrPartial and three problems", got, err)
	}
	for i, path := range []string{"b", "c/d", "c/large"} {
		if got.Problems[i].Path != path {
			t.Errorf("problem %d is %v, want one of %s", i, got.Problems[i], path)
		}
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "tree/a"), []byte("a"))
	sharetest.MustHold(t, filepath.Join(getter.Folder, "tree/large"), large[1:])
	sharetest.MustHold(t, filepath.Join(getter.Folder, "tree/c"), []byte("mine"))
	sharetest.MustHold(t, filepath.Join(getter.Folder, "tree/b/mine"), []byte("mine"))
	if r, err := getter.Lib.Lookup(got.Path); !errors.Is(err, report.ErrNotShared) {
		t.Errorf("what is not whole is shared on: %+v, %v", r, err)
	}
	if err := errors.Join(os.Remove(filepath.Join(getter.Folder, "tree/c")), os.RemoveAll(filepath.Join(getter.Folder, "tree/b"))); err != nil {
		t.Fatal(err)
	}
	if _, err := getter.Get(t, "tree", o); err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "tree/c/large"), large)
}

// If files of a shared directory were edited or deleted since, the others can still be downloaded, and both
// sides report the missing ones.
func TestGetDirectoryGoesOnWithoutWhatHasChanged(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	sharer, getter := net[1], net[2]
	for name, size := range map[string]int{"a": 10, "b": 20, "big": 1 << 20, "c/big": 2 << 20, "c/d": 5, "edited": 7, "gone": 8, "large": 1 << 20} {
		sharer.Write(t, "album/"+name, bytes.Repeat([]byte(name[:1]), size))
	}
	root := filepath.Join(sharer.Folder, "album")
	s := sharer.Add(t, root, share.AddOptions{})
	sharer.Write(t, "album/edited", []byte("longer than it was"))
	sharer.Write(t, "album/large", []byte("shorter"))
	if err := os.Remove(filepath.Join(root, "gone")); err != nil {
		t.Fatal(err)
	}
	for s, err := range sharer.Lib.List(t.Context()) {
		lacks := func(path string) bool {
			return slices.ContainsFunc(s.Problems, func(p report.Problem) bool { return p.Path == path && !p.Kept })
		}
		if err != nil || s.ProblemCount != 3 || !lacks("gone") || !lacks("edited") || !lacks("large") {
			t.Errorf("the sharer is told %v, %v", s.Problems, err)
		}
	}
	got, err := getter.Get(t, "album", share.GetOptions{})
	if !errors.Is(err, share.ErrPartial) || got.ProblemCount != 3 || got.Files != s.Files-3 || got.Shared != nil {
		t.Fatalf("Get = %+v, %v, want all but three files", got, err)
	}
	for _, name := range []string{"a", "b", "big", "c/big", "c/d"} {
		want, _ := os.ReadFile(filepath.Join(root, name))
		sharetest.MustHold(t, filepath.Join(got.Path, name), want)
	}
	if entries, _ := os.ReadDir(got.Path); len(entries) != 4 {
		t.Errorf("%v are there, want four entries", entries)
	}
}

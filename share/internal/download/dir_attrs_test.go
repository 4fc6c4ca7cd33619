package download_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A part of a directory is saved in place, so its top folder exists before any file does.
func TestFolderOfACancelledPartFollowsItsPublisher(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("no modes")
	}
	ann, bob := startPerson(t), startPerson(t)
	sharetest.MakeTree(t, ann.Folder, "set", 500)
	ann.must(os.Chmod(ann.path("set"), 0o755))
	ann.addAgain("set")

	ctx, cancel := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		for ctx.Err() == nil {
			if _, err := os.Lstat(bob.path("set")); err == nil {
				cancel()
			}
		}
	})
	o := share.GetOptions{Include: []string{"*.txt"}, Dir: bob.Folder, Peers: ann.asPeers()}
	if _, err := bob.Lib.Get(ctx, names.What{Name: "set"}, o); err != nil && !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	cancel()
	watching.Wait()

	ann.must(os.Chmod(ann.path("set"), 0o700))
	ann.addAgain("set")
	bob.mustGet(ann, "set", o)
	bob.mustHaveMode("set", 0o700)
}

// After an interruption, a copy may have no file yet by which it could be recognized.
func TestEmptyCopyOnASecondDiskFollowsItsPublisher(t *testing.T) {
	t.Parallel()
	ann, bob := startPerson(t), startPerson(t)
	ann.publish("set", "a=1")
	info, err := os.Lstat(ann.path("set"))
	ann.must(err)
	if _, hasBirthTime := disk.BirthTime(ann.path("set"), info); !hasBirthTime || runtime.GOOS == "windows" {
		t.Skip("no birth times, or no modes")
	}

	ann.must(os.Chmod(ann.path("set"), 0o755))
	ann.addAgain("set")
	bob.mustGet(ann, "set", share.GetOptions{NoServe: true})
	bob.remove("set/a")
	bob.must(os.Rename(bob.path("set"), bob.path("other disk")))

	bob.awaitNextTick()
	ann.must(os.Chmod(ann.path("set"), 0o700))
	ann.addAgain("set")
	bob.mustGet(ann, "set", share.GetOptions{NoServe: true})

	bob.remove("set")
	bob.must(os.Rename(bob.path("other disk"), bob.path("set")))
	bob.mustGet(ann, "set", share.GetOptions{NoServe: true})
	bob.mustHaveMode("set", 0o700)
}

// The index of a group names the content of a directory, but has no manifest. A source may have one.
func TestModesOfADirectoryFoundByItsIDAlone(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("no modes")
	}
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	sharer.Write(t, "tree/a", []byte("a"))
	from := filepath.Join(sharer.Folder, "tree/a")
	then := time.Date(2001, 2, 3, 4, 5, 6, 0, time.UTC)
	if err := errors.Join(os.Chmod(from, 0o600), os.Chtimes(from, then, then)); err != nil {
		t.Fatal(err)
	}
	id := sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{}).ID
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	o := share.GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, Dir: getter.Folder}
	if _, err := getter.Lib.Get(t.Context(), names.What{ID: id, Kind: names.KindDir, Name: "tree"}, o); err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(filepath.Join(getter.Folder, "tree/a"))
	if err != nil || info.Mode() != 0o600 || !info.ModTime().Equal(then) {
		t.Errorf("it is %v of %v, %v", info.Mode(), info.ModTime(), err)
	}
}

// A directory that only its owner may enter has the same permission after a download, and photos keep their
// dates.
func TestPrivateDirectoriesStayPrivate(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("there are no modes")
	}
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	modes := map[string]fs.FileMode{".": 0o700, "a": 0o700, "a/b": 0o750, "a.d": 0o755, "team": 0o775, "empty": 0o700}
	for _, name := range []string{"!first", "a/x", "a/b/y", "a b", "a.d/z", "a.txt", "team/plan"} {
		sharer.Write(t, filepath.Join("tree", name), []byte(name))
	}
	root := filepath.Join(sharer.Folder, "tree")
	taken := time.Date(1965, 7, 13, 12, 0, 0, 0, time.UTC)
	err := errors.Join(os.Mkdir(filepath.Join(root, "empty"), 0o700), os.Chtimes(filepath.Join(root, "a/x"), taken, taken))
	for name, mode := range modes {
		err = errors.Join(err, os.Chmod(filepath.Join(root, name), mode))
	}
	if err != nil {
		t.Fatal(err)
	}
	sharer.Add(t, root, share.AddOptions{})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	check := func(dir string, modes map[string]fs.FileMode) {
		t.Helper()
		for name, mode := range modes {
			if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Mode().Perm() != mode&^sharetest.Umask(t) {
				t.Errorf("%s has mode %v, %v, want %v", name, info.Mode(), err, mode)
			}
		}
	}
	o := share.GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}}
	got, err := getter.Get(t, "tree", o)
	if err != nil {
		t.Fatal(err)
	}
	check(got.Path, modes)
	if info, err := os.Stat(filepath.Join(got.Path, "a/x")); err != nil || !info.ModTime().Equal(taken) {
		t.Errorf("the file of 1965 is of %v, %v", info.ModTime(), err)
	}
	o.Path = "a"
	got, err = getter.Get(t, "tree", o)
	if err != nil {
		t.Fatal(err)
	}
	check(got.Path, map[string]fs.FileMode{".": 0o700, "b": 0o750})
	o.Path = ""
	o.Include = []string{"y"}
	o.Dir = t.TempDir()
	got, err = getter.Get(t, "tree", o)
	if err != nil {
		t.Fatal(err)
	}
	check(got.Path, map[string]fs.FileMode{".": 0o700, "a": 0o700, "a/b": 0o750})
}

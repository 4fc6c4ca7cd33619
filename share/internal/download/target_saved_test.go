package download_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A subdirectory of the target may be a link to another place. Nothing is written there, and the rest is
// saved.
func TestALinkThatLeadsOutKeepsNoOtherBack(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	for _, name := range []string{"a", "out/b", "nowhere/c"} {
		sharer.Write(t, filepath.Join("tree", name), []byte(name))
	}
	sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	o := share.GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, Force: true}
	getter.Write(t, "tree/mine", nil)
	elsewhere := t.TempDir()
	for name, to := range map[string]string{"out": elsewhere, "nowhere": "nothing"} {
		if err := os.Symlink(to, filepath.Join(getter.Folder, "tree", name)); err != nil {
			t.Skip(err)
		}
	}
	got, err := getter.Get(t, "tree", o)
	if !errors.Is(err, share.ErrPartial) || got.ProblemCount != 2 || !strings.Contains(got.Problems[0].Why, "symbolic link") {
		t.Errorf("Get = %+v, %v, want ErrPartial and two links", got, err)
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "tree/a"), []byte("a"))
	if there, err := os.ReadDir(elsewhere); err != nil || len(there) != 0 {
		t.Errorf("behind the link are %v, %v", there, err)
	}
}

// A file that replaces a link to a directory has the permissions of a new file.
func TestForceReplacesALinkToADirectory(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("no modes")
	}
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	sharer.Write(t, "a", []byte("a"))
	sharer.Add(t, filepath.Join(sharer.Folder, "a"), share.AddOptions{})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter.Write(t, "new", nil)
	if err := os.Symlink(t.TempDir(), filepath.Join(getter.Folder, "a")); err != nil {
		t.Fatal(err)
	}
	if _, err := getter.Get(t, "a", share.GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, Force: true}); err != nil {
		t.Fatal(err)
	}
	saved, err1 := os.Lstat(filepath.Join(getter.Folder, "a"))
	other, err2 := os.Lstat(filepath.Join(getter.Folder, "new"))
	if err := errors.Join(err1, err2); err != nil || saved.Mode() != other.Mode() {
		t.Errorf("it is %v, and a new file %v (%v)", saved.Mode(), other.Mode(), err)
	}
}

// A download is not reported as saved if nothing is at its target.
func TestArrived(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	at, moved := filepath.Join(dir, "at"), filepath.Join(dir, "moved")
	if err := os.Mkdir(at, 0o700); err != nil {
		t.Fatal(err)
	}
	root, err := os.OpenRoot(at)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	target := filepath.Join(at, "a")
	if err := download.CheckArrived(root, "a", target, nil); err != nil {
		t.Errorf("somebody has taken it: %v", err)
	}
	if err := os.WriteFile(target, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := download.CheckArrived(root, "a", target, nil); err != nil {
		t.Errorf("it is there: %v", err)
	}
	if err := download.CheckArrived(root, "a", target, report.ErrExists); err != report.ErrExists {
		t.Errorf("another error became %v", err)
	}
	if err := os.Rename(at, moved); err != nil {
		t.Skip(err) // an open directory stays, under Windows
	}
	if err := download.CheckArrived(root, "a", target, nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("it has moved: %v, want fs.ErrNotExist", err)
	}
}

// If the target is an earlier copy that is not recorded, the user is told that the new one is saved inside
// it.
func TestACopyInsideACopyIsTold(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	sharer.Write(t, "tree/a", []byte("a"))
	sharer.Write(t, "tree/b/c", []byte("c"))
	sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter.Write(t, "copy/a", []byte("a"))
	getter.Write(t, "downloads/a", []byte("a"))
	getter.Write(t, "downloads/other", nil)
	for target, want := range map[string]int{"copy": 1, "downloads": 0} {
		told := 0
		o := share.GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, Target: filepath.Join(getter.Folder, target), Note: func(s string) {
			if strings.Contains(s, "seems to be an earlier copy") {
				told++
			}
		}}
		for range 2 {
			if _, err := getter.Get(t, "tree", o); err != nil {
				t.Fatal(err)
			}
		}
		sharetest.MustHold(t, filepath.Join(getter.Folder, target, "tree/b/c"), []byte("c"))
		if told != want {
			t.Errorf("in %s it is told %d times, want %d", target, told, want)
		}
	}
}

package share

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/report"
)

// A subdirectory of the target may be a link to another place. Nothing is written there, and the rest is
// saved.
func TestALinkThatLeadsOutKeepsNoOtherBack(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	for _, name := range []string{"a", "out/b", "nowhere/c"} {
		sharer.write(t, filepath.Join("tree", name), []byte(name))
	}
	sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	o := GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, Force: true}
	getter.write(t, "tree/mine", nil)
	elsewhere := t.TempDir()
	for name, to := range map[string]string{"out": elsewhere, "nowhere": "nothing"} {
		if err := os.Symlink(to, filepath.Join(getter.dir, "tree", name)); err != nil {
			t.Skip(err)
		}
	}
	got, err := getter.get(t, "tree", o)
	if !errors.Is(err, ErrPartial) || got.ProblemCount != 2 || !strings.Contains(got.Problems[0].Why, "symbolic link") {
		t.Errorf("Get = %+v, %v, want ErrPartial and two links", got, err)
	}
	sharetest.MustHold(t, filepath.Join(getter.dir, "tree/a"), []byte("a"))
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
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	sharer.write(t, "a", []byte("a"))
	sharer.add(t, filepath.Join(sharer.dir, "a"), AddOptions{})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	getter.write(t, "new", nil)
	if err := os.Symlink(t.TempDir(), filepath.Join(getter.dir, "a")); err != nil {
		t.Fatal(err)
	}
	if _, err := getter.get(t, "a", GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, Force: true}); err != nil {
		t.Fatal(err)
	}
	saved, err1 := os.Lstat(filepath.Join(getter.dir, "a"))
	other, err2 := os.Lstat(filepath.Join(getter.dir, "new"))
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
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	sharer.write(t, "tree/a", []byte("a"))
	sharer.write(t, "tree/b/c", []byte("c"))
	sharer.add(t, filepath.Join(sharer.dir, "tree"), AddOptions{})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	getter.write(t, "copy/a", []byte("a"))
	getter.write(t, "downloads/a", []byte("a"))
	getter.write(t, "downloads/other", nil)
	for target, want := range map[string]int{"copy": 1, "downloads": 0} {
		told := 0
		o := GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}, Target: filepath.Join(getter.dir, target), Note: func(s string) {
			if strings.Contains(s, "seems to be an earlier copy") {
				told++
			}
		}}
		for range 2 {
			if _, err := getter.get(t, "tree", o); err != nil {
				t.Fatal(err)
			}
		}
		sharetest.MustHold(t, filepath.Join(getter.dir, target, "tree/b/c"), []byte("c"))
		if told != want {
			t.Errorf("in %s it is told %d times, want %d", target, told, want)
		}
	}
}

func TestGetLeavesOtherSpellingsAlone(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	sharer.write(t, "album/readme", []byte("theirs"))
	sharer.add(t, filepath.Join(sharer.dir, "album"), AddOptions{})
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	getter.lib.downloader.System = disk.System{FoldCase: true}
	getter.write(t, "album/README", []byte("mine"))
	for range 2 {
		if _, err := getter.get(t, "album", GetOptions{Force: true, Peers: []peer.AddrInfo{sharer.AddrInfo()}}); err != nil {
			t.Fatal(err)
		}
		sharetest.MustHold(t, filepath.Join(getter.dir, "album", "README"), []byte("mine"))
		sharetest.MustHold(t, filepath.Join(getter.dir, "album", "readme (2)"), []byte("theirs"))
	}
}

// TestSavedUnderTheRulesOfEachSystem saves names that other peers chose, under the rules of each system. The
// disk of the test allows all of them.
func TestSavedUnderTheRulesOfEachSystem(t *testing.T) {
	t.Parallel()
	sharer, _ := startPeer(t, node.Config{NoDHT: true})
	for _, name := range []string{"album/CON", "album/a~1.txt", "album/dot.", "album/aux.d/x: y", "album/README", "album/readme"} {
		sharer.write(t, name, []byte(name))
	}
	if files, err := os.ReadDir(filepath.Join(sharer.dir, "album")); err != nil || len(files) != 6 {
		t.Skip("this disk can't hold the names themselves")
	}
	sharer.add(t, filepath.Join(sharer.dir, "album"), AddOptions{})
	sharer.add(t, sharer.write(t, "nul.txt", []byte("nul")), AddOptions{})
	for _, on := range []struct {
		what   string
		sys    disk.System
		album  []string // in the order of the listing
		single string
		sent   []string // names of two files that are received as aux.txt
	}{
		{"linux", disk.SystemOf("linux"), []string{"CON", "README", "a~1.txt", "aux.d/x: y", "dot.", "readme"}, "nul.txt", []string{"aux.txt", "aux (2).txt"}},
		{"darwin", disk.System{FoldCase: true}, []string{"CON", "README", "a~1.txt", "aux.d/x: y", "dot.", "readme (2)"}, "nul.txt", []string{"aux.txt", "aux (2).txt"}},
		{"windows", disk.SystemOf("windows"), []string{"CON_", "README", "a~1_.txt", "aux_.d/x_ y", "dot_", "readme (2)"}, "nul_.txt", []string{"aux_.txt", "aux (2).txt"}},
	} {
		t.Run(on.what, func(t *testing.T) {
			p, _ := startPeer(t, node.Config{NoDHT: true})
			p.lib.downloader.System = on.sys
			from := GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}}
			for range 2 { // the second time, all files exist already
				if _, err := p.get(t, "album", from); err != nil {
					t.Fatal(err)
				}
			}
			var saved []string
			for i, want := range []string{"CON", "README", "a~1.txt", "aux.d/x: y", "dot.", "readme"} {
				sharetest.MustHold(t, filepath.Join(p.dir, "album", filepath.FromSlash(on.album[i])), []byte("album/"+want))
			}
			fs.WalkDir(os.DirFS(filepath.Join(p.dir, "album")), ".", func(path string, d fs.DirEntry, err error) error {
				if err == nil && !d.IsDir() {
					saved = append(saved, path)
				}
				return err
			})
			if want := slices.Sorted(slices.Values(on.album)); !slices.Equal(slices.Sorted(slices.Values(saved)), want) {
				t.Errorf("the directory holds %q, want %q", saved, want)
			}
			got, err := p.get(t, "nul.txt", from)
			if err != nil || filepath.Base(got.Path) != on.single {
				t.Errorf("nul.txt was saved as %s, %v, want %s", got.Path, err, on.single)
			}
			for _, want := range on.sent {
				if path, _, err := p.lib.Receive(p.dir, "aux.txt", strings.NewReader("x"), 1); err != nil || filepath.Base(path) != want {
					t.Errorf("aux.txt was received as %s, %v, want %s", path, err, want)
				}
			}
		})
	}
}

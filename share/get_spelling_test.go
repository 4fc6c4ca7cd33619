package share

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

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
	if runtime.GOOS == "windows" {
		t.Skip("the sharer needs names that Windows does not allow")
	}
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
			p.lib.office.System = on.sys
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

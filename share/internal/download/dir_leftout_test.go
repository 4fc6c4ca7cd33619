package download_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// If no source has the remaining files any more, the downloaded data stays, because another peer may have the
// rest, or the same one later.
func TestWhatCameOfADirectoryStaysWhenNoFileCanBeHad(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(3*content.GroupSize, "film")
	film := sharer.Write(t, "album/film.mp4", data)
	album := sharer.Add(t, filepath.Join(sharer.Folder, "album"), share.AddOptions{})
	sharetest.WriteBelow(t, film, data[1:])
	part := filepath.Join(getter.Folder, ".album.p2p-part/.film.mp4.p2p-part")
	sharetest.WriteBelow(t, part, data[:2*content.GroupSize])
	if got, err := getter.Get(t, sharer.Lib.Link(album).String(), share.GetOptions{}); err == nil {
		t.Errorf("Get = %+v, of a file that was edited", got)
	}
	sharetest.MustHold(t, part, data[:2*content.GroupSize])
}

// Repeating a download with the same target updates the same copy.
func TestGetKnowsItsCopyAgain(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter.Write(t, "downloads/mine", nil)
	backup := filepath.Join(getter.Folder, "backup")
	downloads := filepath.Join(getter.Folder, "downloads")
	for _, text := range []string{"first", "second"} {
		sharer.Write(t, "tree/a", []byte(text))
		sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{})
		for _, target := range []string{backup, downloads, backup} {
			o := share.GetOptions{Target: target, Force: true, Peers: []peer.AddrInfo{sharer.AddrInfo()}}
			if _, err := getter.Get(t, "tree", o); err != nil {
				t.Fatal(err)
			}
		}
		sharetest.MustHold(t, filepath.Join(backup, "a"), []byte(text))
		sharetest.MustHold(t, filepath.Join(downloads, "tree/a"), []byte(text))
	}
	if _, err := os.Stat(filepath.Join(backup, "tree")); err == nil {
		t.Error("a second copy lies in the first")
	}
}

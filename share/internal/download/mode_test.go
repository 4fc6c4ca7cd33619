package download_test

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// The permissions of a downloaded file are those of the file that it replaces, or those of a new file in that
// directory.
func TestGetGivesNobodyMoreRights(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("there are no modes")
	}
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	from := share.GetOptions{Force: true, Peers: []peer.AddrInfo{sharer.AddrInfo()}}
	sharer.Add(t, sharer.Write(t, "vault", []byte("new")), share.AddOptions{})
	sharer.Write(t, "tree/small", []byte("new"))
	sharer.Write(t, "tree/large", sharetest.Bytes(2*content.GroupSize, "large"))
	sharer.Add(t, filepath.Join(sharer.Folder, "tree"), share.AddOptions{})

	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	private := []string{"vault", "tree/small", "tree/large", "behind"}
	for _, name := range private {
		if err := os.Chmod(getter.Write(t, name, []byte("old")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Mkdir(filepath.Join(getter.Folder, "linked"), 0o755),
		os.Symlink("../behind", filepath.Join(getter.Folder, "linked", "vault"))); err != nil {
		t.Fatal(err)
	}
	team := filepath.Join(getter.Folder, "team")
	if err := errors.Join(os.Mkdir(team, 0o755), os.Chmod(team, 0o775|fs.ModeSetgid)); err != nil {
		t.Fatal(err)
	}
	for _, get := range []struct{ what, target string }{
		{"vault", ""}, {"tree", ""}, {"vault", filepath.Join(getter.Folder, "linked")}, {"tree", team},
	} {
		o := from
		o.Target = get.target
		if _, err := getter.Get(t, get.what, o); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range append(private, "linked/vault") {
		if info, err := os.Stat(filepath.Join(getter.Folder, name)); err != nil || info.Mode() != 0o600 {
			t.Errorf("%s has mode %v, %v, and was 0600", name, info.Mode(), err)
		}
	}
	sharetest.MustHold(t, filepath.Join(getter.Folder, "behind"), []byte("old"))
	if info, err := os.Stat(filepath.Join(team, "tree")); err != nil || info.Mode()&fs.ModeSetgid == 0 {
		t.Errorf("a directory in a setgid one has mode %v, %v", info.Mode(), err)
	}
}

func TestThinFileStaysThin(t *testing.T) {
	t.Parallel()
	sharer, _ := librarytest.Start(t, node.Config{NoDHT: true})
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := make([]byte, 20<<20)
	copy(data, "boot")
	copy(data[5<<20:], bytes.Repeat([]byte{7}, 100_000))
	sharer.Add(t, sharer.Write(t, "vm.img", data), share.AddOptions{})
	got, err := getter.Get(t, "vm.img", share.GetOptions{Peers: []peer.AddrInfo{sharer.AddrInfo()}})
	if err != nil {
		t.Fatal(err)
	}
	sharetest.MustHold(t, got.Path, data)
	info, err := os.Stat(got.Path)
	if err != nil {
		t.Fatal(err)
	}
	if thin := holdsHoles(t, getter.Folder); thin && disk.Allocated(info) > 1<<20 {
		t.Errorf("it takes %d bytes of the disk, and holds 100,004", disk.Allocated(info))
	}
}

// holdsHoles reports whether the disk of dir supports sparse files.
func holdsHoles(t *testing.T, dir string) bool {
	f, err := os.Create(filepath.Join(dir, "hole"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Truncate(8 << 20); err != nil {
		t.Fatal(err)
	}
	info, err := f.Stat()
	return err == nil && disk.Allocated(info) < 1<<20
}

package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// writeLargeFolder makes a folder "sdk" with 11,000 files that have long names, and then "tools/run".
func writeLargeFolder(t *testing.T, p *librarytest.Peer) (dir, last string) {
	last = p.Write(t, "sdk/tools/run", []byte("echo hello"))
	dir = filepath.Join(p.Folder, "sdk")
	for i := range 11_000 {
		name := fmt.Sprintf("%s-%d", strings.Repeat("page", 20), i)
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir, last
}

func TestListSeesAChangeInTheLastFileOfALargeFolder(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	dir, last := writeLargeFolder(t, ann)
	ann.Add(t, dir, share.AddOptions{})
	check := func(o share.ListOptions, want int64) {
		t.Helper()
		for s, err := range ann.Lib.ListPage(t.Context(), o) {
			if err != nil || s.ProblemCount != want {
				t.Errorf("with %+v, the problems are %v (%v), want %d", o, s.Problems, err, want)
			}
		}
	}
	check(share.ListOptions{AcceptRecent: true}, 0)

	if err := os.Remove(last); err != nil {
		t.Fatal(err)
	}
	check(share.ListOptions{}, 1)
	check(share.ListOptions{AcceptRecent: true}, 1)

	ann.Add(t, dir, share.AddOptions{})
	check(share.ListOptions{AcceptRecent: true}, 0)
}

func TestOneFileOfALargeFolderKeepsItsTimeAndMode(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	bob, _ := librarytest.Start(t, node.Config{NoDHT: true})
	dir, last := writeLargeFolder(t, ann)
	then := time.Unix(1_500_000_000, 0)
	if err := errors.Join(os.Chmod(last, 0o755), os.Chtimes(last, then, then)); err != nil {
		t.Fatal(err)
	}
	ann.Add(t, dir, share.AddOptions{})

	got, err := bob.Get(t, "sdk", share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}, Path: "tools/run"})
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(got.Path)
	if err != nil {
		t.Fatal(err)
	}
	if !info.ModTime().Equal(then) {
		t.Errorf("its time is %v, want %v", info.ModTime(), then)
	}
	if runtime.GOOS != "windows" && info.Mode() != 0o755&^sharetest.Umask(t) {
		t.Errorf("its mode is %v, want that of a program", info.Mode())
	}
}

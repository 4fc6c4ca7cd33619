package integration

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestSyncNamesOnlyFilesOnTheDisk(t *testing.T) {
	checkNamedFilesAreOnTheDisk(t, func(ann, bob *librarytest.Peer, from, to string) {
		s, err := ann.Lib.Sync(t.Context(), from, share.SyncOptions{})
		must(t, err)
		s, err = bob.Lib.JoinSync(t.Context(), peertest.ParseCode(t, s.Code), to, share.SyncOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
		t.Logf("JoinSync = %+v, %v", s, err)
	})
}

func TestFollowNamesOnlyFilesOnTheDisk(t *testing.T) {
	checkNamedFilesAreOnTheDisk(t, func(ann, bob *librarytest.Peer, from, to string) {
		s := ann.Add(t, from, share.AddOptions{})
		what, err := names.ParseWhat(fmt.Sprint(ann.ID(), "/", s.Name))
		must(t, err)
		f, err := bob.Lib.Follow(t.Context(), what, to, share.FollowOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}})
		t.Logf("Follow = %+v, %v", f, err)
	})
}

// checkNamedFilesAreOnTheDisk lets update copy a directory to a disk that accepts all files, and can store only some.
func checkNamedFilesAreOnTheDisk(t *testing.T, update func(ann, bob *librarytest.Peer, from, to string)) {
	testset.Long(t, "needs a disk that fails")
	disk := sharetest.NewRefusingDisk(t, 2<<20, sharetest.FormatExt4)
	if disk == nil {
		return
	}
	ann := startPeer(t)
	bob, stop := librarytest.Start(t, node.Config{NoDHT: true})
	files := map[string][]byte{}
	for i := range 40 { // so many that they are flushed together
		name := fmt.Sprint(i)
		files[name] = sharetest.Bytes(200_000, name)
		ann.Write(t, "photos/"+name, files[name])
	}
	to := filepath.Join(disk.Dir, "photos")
	update(ann, bob, filepath.Join(ann.Folder, "photos"), to)
	if got := countReceived(t, bob); got < mib {
		t.Fatalf("only %d bytes have arrived, so the disk has refused nothing", got)
	}
	stop()
	disk.Flush(t)
	sharetest.DropFromCache(t, to)
	for name, want := range files {
		got, err := os.ReadFile(filepath.Join(to, name))
		if !errors.Is(err, fs.ErrNotExist) && !bytes.Equal(got, want) {
			t.Errorf("%s has its name, but its data is not on the disk (%v)", name, err)
		}
	}
}

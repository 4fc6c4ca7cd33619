package integration

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

func TestReplicaCountsWithoutItsTimesAndModes(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	home := t.TempDir()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	current, _ := librarytest.Start(t, node.Config{NoDHT: true, Dir: home})
	earlier, _ := librarytest.Start(t, node.Config{NoDHT: true})
	dir := ann.Add(t, filepath.Dir(ann.Write(t, "papers/a", []byte("a"))), share.AddOptions{})
	o := share.HoldOptions{Kind: share.KindDir, Sources: []peer.AddrInfo{ann.AddrInfo()}}
	check(earlier.Lib.Hold(ctx, dir.ID, o))
	check(current.Lib.Hold(ctx, dir.ID, o))
	check(nil, current.Lib.HoldAttrs(ctx, dir.ID, dir.Attrs, o))
	check(ann.Lib.Remove(ctx, dir.Path))

	for range 40 { // each picks one of three parts
		check(nil, current.Lib.Challenge(ctx, dir.ID, share.KindDir, earlier.AddrInfo()))
	}

	list := dir.Attrs.Hex()
	check(nil, os.Remove(filepath.Join(home, "store", list[:2], list)))
	check(current.Lib.Scrub(ctx, dir.ID, share.ScrubOptions{Sources: []peer.AddrInfo{earlier.AddrInfo()}}))
	if held, _, _ := current.Lib.Held(dir.ID); held.Damaged {
		t.Error("a list that no peer has makes the replica damaged")
	}
	check(nil, current.Lib.Release(ctx, dir.ID))
	if used := current.Lib.Usage().Used; used != 0 {
		t.Errorf("%d bytes are used after the release", used)
	}
}

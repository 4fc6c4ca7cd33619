package integration

import (
	"context"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

// A user who agrees to look for one code on the internet has not agreed to publish anything.
func TestSharesAreAnnouncedInIPFSOnlyWithConsent(t *testing.T) {
	t.Parallel()
	entry, err := peer.AddrInfoFromP2pAddr(ma.StringCast(nodetest.IPFS(t)))
	if err != nil {
		t.Fatal(err)
	}
	ann, _ := librarytest.Start(t, node.Config{IPFSPeers: []peer.AddrInfo{*entry}})
	bob, _ := librarytest.Start(t, node.Config{IPFSPeers: []peer.AddrInfo{*entry}, IPFS: true, Role: node.RoleVisitor})
	isFound := func(key mh.Multihash) bool {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for p := range bob.FindProvidersIPFS(ctx, key) {
			return p.ID == ann.ID()
		}
		return false
	}
	await := func(key mh.Multihash) {
		t.Helper()
		for !isFound(key) {
			if chans.Await(t.Context(), time.After(10*time.Millisecond)) != nil {
				t.Fatal("it is not announced")
			}
		}
	}

	before := ann.Add(t, ann.Write(t, "before.txt", []byte("before")), share.AddOptions{})
	if err := ann.UseIPFS(t.Context()); err != nil {
		t.Fatal(err)
	}
	after := ann.Add(t, ann.Write(t, "after.txt", []byte("after")), share.AddOptions{})
	code := share.Name("the number of a code").Key()
	if err := ann.KeepProvidingIPFS(code); err != nil {
		t.Fatal(err)
	}
	await(code)
	for _, s := range []share.Share{before, after} {
		if isFound(s.ID.Multihash()) {
			t.Errorf("%s is announced, want only the code", s.Name)
		}
	}

	if err := ann.Lib.UseIPFS(t.Context()); err != nil {
		t.Fatal(err)
	}
	later, err := ann.Lib.Add(t.Context(), ann.Write(t, "later.txt", []byte("later")), share.AddOptions{})
	if err != nil {
		t.Fatal(err)
	}
	ann.Lib.Announce(t.Context(), later)
	for _, s := range []share.Share{before, after, later} {
		await(s.ID.Multihash())
	}
}

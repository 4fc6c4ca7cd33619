package integration

import (
	"errors"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

func TestCopiesEndWithTheirOriginal(t *testing.T) {
	peertest.Simulate(t, func(t *testing.T) {
		start := func() *librarytest.Peer {
			p, _ := librarytest.Start(t, node.Config{NoDHT: true})
			return p
		}
		ann := start()
		bob := start()
		cat := start()
		dan := start()
		from := func(p *librarytest.Peer) share.GetOptions {
			return share.GetOptions{Peers: []peer.AddrInfo{p.Node.AddrInfo()}}
		}
		s := ann.Add(t, ann.Write(t, "draft.txt", []byte("draft")), share.AddOptions{Term: share.Term{Until: time.Now().Add(time.Hour)}})
		if _, err := bob.Get(t, "draft.txt", from(ann)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(50 * time.Minute)
		got, err := cat.Get(t, s.ID.String(), from(bob))
		if left := time.Until(got.SharedUntil); err != nil || left < 9*time.Minute || left > 10*time.Minute {
			t.Fatalf("the copy of a copy is passed on for %s, want 10 minutes: %v", left, err)
		}
		time.Sleep(11 * time.Minute)
		for _, holder := range []*librarytest.Peer{bob, cat} {
			if _, err := dan.Get(t, s.ID.String(), from(holder)); !errors.Is(err, share.ErrNotFound) {
				t.Errorf("a download after the end returns %v, want ErrNotFound", err)
			}
			if left, _ := holder.Lib.Lookup("draft.txt"); len(left) > 0 {
				t.Errorf("the catalog still has %+v", left)
			}
		}
	})
}

package integration

import (
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

func TestOutsiderGetsOnlySharesForItself(t *testing.T) {
	t.Parallel()
	closed := node.Config{NoDHT: true, NetworkKey: node.NewNetworkKey()}
	ann, _ := librarytest.Start(t, closed)
	member, _ := librarytest.Start(t, closed)
	outsider, _ := librarytest.Start(t, node.Config{NoDHT: true})
	public := ann.Add(t, ann.Write(t, "public.txt", []byte("public")), share.AddOptions{})
	ann.Add(t, ann.Write(t, "personal.txt", []byte("personal")), share.AddOptions{Scope: share.Scope{To: outsider.Node.ID()}})
	pinned := member.Add(t, member.Write(t, "pinned.txt", []byte("pinned")), share.AddOptions{})
	if _, err := ann.Lib.Hold(t.Context(), pinned.ID, share.HoldOptions{Sources: []peer.AddrInfo{member.Node.AddrInfo()}}); err != nil {
		t.Fatal(err)
	}
	fromAnn := share.GetOptions{Peers: []peer.AddrInfo{ann.Node.AddrInfo()}}
	for _, what := range []string{"public.txt", public.ID.String(), pinned.ID.String()} {
		if _, err := outsider.Get(t, what, fromAnn); !errors.Is(err, share.ErrUnasked) {
			t.Errorf("the outsider gets %s: %v, want ErrUnasked", what, err)
		}
	}
	if list, err := outsider.Lib.SharesOf(t.Context(), ann.Node.AddrInfo(), 10); err != nil || list.Total != 1 {
		t.Errorf("the outsider lists %+v, %v, want one share", list, err)
	}
	if _, err := outsider.Get(t, "personal.txt", fromAnn); err != nil {
		t.Errorf("the share for the outsider: %v", err)
	}
	if _, err := member.Get(t, "public.txt", fromAnn); err != nil {
		t.Errorf("the public share for a member: %v", err)
	}
	if _, err := member.Get(t, "personal.txt", fromAnn); err == nil {
		t.Error("the key opens a share for another peer")
	}
}

func TestReplicaStaysInItsClosedNetwork(t *testing.T) {
	t.Parallel()
	work := node.Config{NoDHT: true, NetworkKey: node.NewNetworkKey()}
	home := t.TempDir()
	colleague, _ := librarytest.Start(t, work)
	work.Dir = home
	ann, stop := librarytest.Start(t, work)
	pinned := colleague.Add(t, colleague.Write(t, "plan", []byte("plan")), share.AddOptions{})
	if _, err := ann.Lib.Hold(t.Context(), pinned.ID, share.HoldOptions{Sources: []peer.AddrInfo{colleague.AddrInfo()}}); err != nil {
		t.Fatal(err)
	}
	stop()

	stranger, _ := librarytest.Start(t, node.Config{NoDHT: true})
	member, _ := librarytest.Start(t, node.Config{NoDHT: true})
	ann, _ = librarytest.StartWith(t, node.Config{NoDHT: true, Dir: home}, share.Config{IsMember: func(p peer.ID) bool { return p == member.ID() }})
	fromAnn := share.GetOptions{Peers: []peer.AddrInfo{ann.AddrInfo()}}
	if _, err := stranger.Get(t, pinned.ID.String(), fromAnn); err == nil {
		t.Error("a stranger in another network gets the replica")
	}
	if _, err := member.Get(t, pinned.ID.String(), fromAnn); err != nil {
		t.Errorf("a member of the group: %v", err)
	}
}

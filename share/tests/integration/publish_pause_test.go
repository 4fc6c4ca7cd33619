package integration

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

func TestPausedSharesAreAnnouncedOnlyWhenResumed(t *testing.T) {
	t.Parallel()
	server, _ := librarytest.Start(t, node.Config{Role: node.RoleHelper})
	ann, _ := librarytest.StartWith(t, node.Config{Bootstrap: []peer.AddrInfo{server.AddrInfo()}}, share.Config{Paused: true})
	librarytest.AwaitDHT(t, ann)
	isFound := func(key mh.Multihash) bool {
		for p := range server.FindProviders(t.Context(), key) {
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

	s := librarytest.Add(t, ann.Lib, ann.Write(t, "payslip", []byte("salary")), share.AddOptions{})
	if a := ann.Lib.Announce(t.Context(), s); a != share.AnnouncedNone {
		t.Errorf("Announce of a paused share = %s, want none", a)
	}
	code := share.Name("the number of a code").Key()
	if _, err := ann.Provide(t.Context(), code, node.ReachAll); err != nil {
		t.Fatal(err)
	}
	await(code)
	if isFound(s.Name.Key()) || isFound(s.ID.Multihash()) {
		t.Error("the paused share is announced, want only the code")
	}

	ann.Lib.ResumeShares()
	await(s.Name.Key())
}

func TestPausedSharesGoOnlyToMembersThatKnowTheID(t *testing.T) {
	t.Parallel()
	var isMember atomic.Bool
	ann, _ := librarytest.StartWith(t, node.Config{NoDHT: true}, share.Config{IsMember: func(peer.ID) bool { return isMember.Load() }})
	s := ann.Add(t, ann.Write(t, "payslip", []byte("salary")), share.AddOptions{})
	gets := func(w names.What) bool {
		bob, stop := librarytest.Start(t, node.Config{NoDHT: true})
		defer stop()
		_, err := bob.Lib.Get(t.Context(), w, share.GetOptions{Dir: bob.Folder, Peers: []peer.AddrInfo{ann.AddrInfo()}})
		return err == nil
	}
	byName := names.What{Name: s.Name}
	byID := names.What{ID: s.ID}

	ann.Lib.PauseShares()
	if gets(byName) || gets(byID) {
		t.Error("a stranger has downloaded a paused share")
	}
	isMember.Store(true)
	if name, id := gets(byName), gets(byID); name || !id {
		t.Errorf("a member gets a paused share by its name: %v, by its ID: %v; want only by its ID", name, id)
	}
	isMember.Store(false)
	ann.Lib.ResumeShares()
	if !gets(byName) {
		t.Error("a resumed share can't be downloaded")
	}
}

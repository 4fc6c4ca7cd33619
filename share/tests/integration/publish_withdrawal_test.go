package integration

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// TestAWithdrawnNameIsNotFound: a publisher stops sharing a name, and goes offline.
func TestAWithdrawnNameIsNotFound(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	holder, getter := net[1], net[2]
	ann, stopAnn := librarytest.Start(t, node.Config{Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
	librarytest.AwaitDHT(t, ann)
	data := []byte("the report\n")
	path := ann.Write(t, "report.pdf", data)
	s := ann.Add(t, path, share.AddOptions{})
	stays := ann.Add(t, ann.Write(t, "plan.txt", []byte("the plan")), share.AddOptions{})
	holder.Add(t, holder.Write(t, "something else.bin", data), share.AddOptions{})
	what := ann.ID().String() + "/report.pdf"
	must := func() {
		t.Helper()
		getter.Folder = t.TempDir()
		if got, err := getter.Get(t, what, share.GetOptions{NoServe: true}); err != nil || got.ID != s.ID {
			t.Fatalf("Get = %s, %v, want %s", got.ID, err, s.ID)
		}
	}
	must()
	remove := func() {
		t.Helper()
		if _, err := ann.Lib.Remove(t.Context(), "report.pdf"); err != nil {
			t.Fatal(err)
		}
		peertest.AwaitWord(t, getter.Node, ann.ID(), "report.pdf", true)
	}
	gone := func() {
		t.Helper()
		getter.Folder = t.TempDir()
		_, err := getter.Get(t, what, share.GetOptions{NoServe: true})
		if !errors.Is(err, report.ErrNotFound) || !errors.Is(err, share.ErrWithdrawn) || errors.Is(err, report.ErrUnreachable) {
			t.Errorf("Get of what was withdrawn = %v, want ErrNotFound, and that it was withdrawn", err)
		}
	}
	remove()
	if _, err := getter.Get(t, ann.ID().String()+"/plan.txt", share.GetOptions{NoServe: true}); err != nil {
		t.Errorf("Get of %s, which was not withdrawn: %v", stays.Name, err)
	}

	// It can be shared again, and is then found, even by peers that have seen the withdrawal.
	ann.Add(t, path, share.AddOptions{})
	peertest.AwaitWord(t, getter.Node, ann.ID(), "report.pdf", false)
	must()
	remove()
	stopAnn()
	gone()

	// The withdrawal also does not prevent answers of unknown publishers for the bare name, as an offline
	// trusted publisher would.
	if _, err := getter.Lib.TrustPeer(ann.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	other := holder.Add(t, holder.Write(t, "report.pdf", []byte("the holder's")), share.AddOptions{})
	getter.Folder = t.TempDir()
	if got, err := getter.Get(t, "report.pdf", share.GetOptions{NoServe: true}); err != nil || got.ID != other.ID {
		t.Errorf("Get of the bare name = %s, %v, want %s", got.ID, err, other.ID)
	}
	gone()
}

// TestAWithdrawalLeavesWhatIsSharedWithSome: peers that may download another share of the name get it from
// the publisher.
func TestAWithdrawalLeavesWhatIsSharedWithSome(t *testing.T) {
	testset.Slow(t)
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, bob := net[1], net[2]
	s := ann.Add(t, ann.Write(t, "for bob", []byte("for bob")), share.AddOptions{Name: "report.pdf", Scope: report.Scope{To: bob.ID()}})
	ann.Add(t, ann.Write(t, "for all", []byte("for all")), share.AddOptions{Name: "report.pdf"})
	peertest.AwaitWord(t, bob.Node, ann.ID(), "report.pdf", false)
	if _, err := ann.Lib.Remove(t.Context(), filepath.Join(ann.Folder, "for all")); err != nil {
		t.Fatal(err)
	}
	peertest.AwaitWord(t, bob.Node, ann.ID(), "report.pdf", true)
	for range 3 { // the record may arrive before or after the publisher's answer
		bob.Folder = t.TempDir()
		if got, err := bob.Get(t, ann.ID().String()+"/report.pdf", share.GetOptions{NoServe: true}); err != nil || got.ID != s.ID {
			t.Errorf("Get of what is still shared with this peer = %s, %v, want %s", got.ID, err, s.ID)
		}
	}
}

// TestTheOlderShareOfANameIsFoundAgain removes the newer one of two shares with the same name, and then the other one.
func TestTheOlderShareOfANameIsFoundAgain(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, getter := net[1], net[2]
	older := ann.Add(t, ann.Write(t, "older", []byte("older")), share.AddOptions{Name: "report.pdf"})
	newer := ann.Add(t, ann.Write(t, "newer", []byte("newer")), share.AddOptions{Name: "report.pdf"})
	await := func(id content.ID) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for last := (manifest.NameRecord{}); last.Manifest.ID != id; {
			if ctx.Err() != nil {
				t.Fatalf("the DHTs have %+v, want %s", last, id)
			}
			manifest.FindRecord(ctx, getter.Node, ann.ID(), "report.pdf", func(w manifest.NameRecord) { last = w })
		}
	}
	await(newer.ID)
	if _, err := ann.Lib.Remove(t.Context(), newer.Path); err != nil {
		t.Fatal(err)
	}
	await(older.ID)
	if _, err := ann.Lib.Remove(t.Context(), older.Path); err != nil {
		t.Fatal(err)
	}
	peertest.AwaitWord(t, getter.Node, ann.ID(), "report.pdf", true)
}

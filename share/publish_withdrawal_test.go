package share

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/manifest"
	"github.com/p2pshare/p2pshare/share/internal/publish"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// awaitWord waits until the DHTs have a record of the publisher for a name, and that is, or is not, a
// withdrawal.
func awaitWord(t *testing.T, n *node.Node, publisher peer.ID, name names.Name, withdrawn bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		last := manifest.Word{Withdrawn: !withdrawn}
		manifest.FindRecord(ctx, n, publisher, name, func(w manifest.Word) { last = w })
		if last.Withdrawn == withdrawn {
			return
		}
	}
	t.Fatalf("the DHTs do not learn that %s is withdrawn: %t", name, withdrawn)
}

// TestAWithdrawnNameIsNotFound: a publisher stops sharing a name, and goes offline.
func TestAWithdrawnNameIsNotFound(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	holder, getter := net[1], net[2]
	ann, stopAnn := startPeer(t, node.Config{Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
	awaitDHT(t, ann)
	data := []byte("the report\n")
	path := ann.write(t, "report.pdf", data)
	s := ann.add(t, path, AddOptions{})
	stays := ann.add(t, ann.write(t, "plan.txt", []byte("the plan")), AddOptions{})
	holder.add(t, holder.write(t, "something else.bin", data), AddOptions{})
	what := ann.ID().String() + "/report.pdf"
	must := func() {
		t.Helper()
		getter.dir = t.TempDir()
		if got, err := getter.get(t, what, GetOptions{NoServe: true}); err != nil || got.ID != s.ID {
			t.Fatalf("Get = %s, %v, want %s", got.ID, err, s.ID)
		}
	}
	must()
	remove := func() {
		t.Helper()
		if _, err := ann.lib.Remove(t.Context(), "report.pdf"); err != nil {
			t.Fatal(err)
		}
		awaitWord(t, getter.Node, ann.ID(), "report.pdf", true)
	}
	gone := func() {
		t.Helper()
		getter.dir = t.TempDir()
		_, err := getter.get(t, what, GetOptions{NoServe: true})
		if !errors.Is(err, report.ErrNotFound) || !errors.Is(err, ErrWithdrawn) || errors.Is(err, report.ErrUnreachable) {
			t.Errorf("Get of what was withdrawn = %v, want ErrNotFound, and that it was withdrawn", err)
		}
	}
	remove()
	if _, err := getter.get(t, ann.ID().String()+"/plan.txt", GetOptions{NoServe: true}); err != nil {
		t.Errorf("Get of %s, which was not withdrawn: %v", stays.Name, err)
	}

	// It can be shared again, and is then found, even by peers that have seen the withdrawal.
	ann.add(t, path, AddOptions{})
	awaitWord(t, getter.Node, ann.ID(), "report.pdf", false)
	must()
	remove()
	stopAnn()
	gone()

	// The withdrawal also does not prevent answers of unknown publishers for the bare name, as an offline
	// trusted publisher would.
	if _, err := getter.lib.TrustPeer(ann.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	other := holder.add(t, holder.write(t, "report.pdf", []byte("the holder's")), AddOptions{})
	getter.dir = t.TempDir()
	if got, err := getter.get(t, "report.pdf", GetOptions{NoServe: true}); err != nil || got.ID != other.ID {
		t.Errorf("Get of the bare name = %s, %v, want %s", got.ID, err, other.ID)
	}
	gone()
}

// TestAnotherShareOfANameKeepsItsRecord removes one of two shares with the same name, and restricts another
// one to a single peer, so that it has no record.
func TestAnotherShareOfANameKeepsItsRecord(t *testing.T) {
	t.Parallel()
	p, _ := startPeer(t, node.Config{NoDHT: true})
	withdrawn := func(want ...names.Name) {
		t.Helper()
		pending, err := publish.Withdrawals(p.lib.catalog, time.Now())
		if err != nil || len(pending) != len(want) {
			t.Fatalf("withdrawn are %+v, %v, want %v", pending, err, want)
		}
		for i, w := range pending {
			if w.Name != want[i] || !w.Expires.After(time.Now()) || w.Seq > time.Now().UnixMilli()+100 { // each change increments it
				t.Errorf("withdrawal %+v, want one of %s", w.Withdrawal, want[i])
			}
		}
	}
	one := p.write(t, "one", []byte("one"))
	two := p.write(t, "two", []byte("two"))
	p.add(t, one, AddOptions{Name: "report.pdf"})
	p.add(t, two, AddOptions{Name: "Report.pdf"})
	if _, err := p.lib.Remove(t.Context(), one); err != nil {
		t.Fatal(err)
	}
	withdrawn()
	p.add(t, two, AddOptions{Name: "Report.pdf", Scope: report.Scope{To: newPublisher(t).id}})
	withdrawn("Report.pdf")
	if _, err := p.lib.Remove(t.Context(), two); err != nil { // it had no record before either
		t.Fatal(err)
	}
	withdrawn("Report.pdf")
	s := p.add(t, two, AddOptions{Name: "report.pdf"})
	withdrawn()
	records, err := p.lib.catalog.ByName(s.Name.Digest(), 8)
	if err != nil || len(records) != 1 {
		t.Fatalf("%d shares of the name, %v", len(records), err)
	}
	p.add(t, p.write(t, "three", []byte("three")), AddOptions{Name: "other.pdf"})
	if _, err := p.lib.Remove(t.Context(), "other.pdf"); err != nil {
		t.Fatal(err)
	}
	withdrawn("other.pdf")
	// A share with a record in fewer DHTs, or in none, neither ends the withdrawal nor prevents it.
	four := p.write(t, "four", []byte("four"))
	p.add(t, four, AddOptions{Name: "other.pdf", Scope: report.Scope{LANOnly: true}})
	withdrawn("other.pdf")
	if _, err := p.lib.Remove(t.Context(), four); err != nil {
		t.Fatal(err)
	}
	pending, err := publish.Withdrawals(p.lib.catalog, time.Now())
	if err != nil || len(pending) != 1 || pending[0].LANOnly {
		t.Errorf("withdrawn are %+v, %v, want one in all DHTs", pending, err)
	}
	p.add(t, four, AddOptions{Name: "other.pdf"})
	withdrawn()
	p.add(t, p.write(t, "five", []byte("five")), AddOptions{Name: "other.pdf", Scope: report.Scope{LANOnly: true}})
	if _, err := p.lib.Remove(t.Context(), four); err != nil {
		t.Fatal(err)
	}
	withdrawn("other.pdf")
	if later, err := publish.Withdrawals(p.lib.catalog, time.Now().Add(manifest.Life+2*manifest.ClockSkew)); err != nil || len(later) != 0 {
		t.Errorf("after their time %+v are withdrawn, %v", later, err)
	}
	withdrawn()
}

// TestAWithdrawalLeavesWhatIsSharedWithSome: peers that may download another share of the name get it from
// the publisher.
func TestAWithdrawalLeavesWhatIsSharedWithSome(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	ann, bob := net[1], net[2]
	s := ann.add(t, ann.write(t, "for bob", []byte("for bob")), AddOptions{Name: "report.pdf", Scope: report.Scope{To: bob.ID()}})
	ann.add(t, ann.write(t, "for all", []byte("for all")), AddOptions{Name: "report.pdf"})
	awaitWord(t, bob.Node, ann.ID(), "report.pdf", false)
	if _, err := ann.lib.Remove(t.Context(), filepath.Join(ann.dir, "for all")); err != nil {
		t.Fatal(err)
	}
	awaitWord(t, bob.Node, ann.ID(), "report.pdf", true)
	for range 3 { // the record may arrive before or after the publisher's answer
		bob.dir = t.TempDir()
		if got, err := bob.get(t, ann.ID().String()+"/report.pdf", GetOptions{NoServe: true}); err != nil || got.ID != s.ID {
			t.Errorf("Get of what is still shared with this peer = %s, %v, want %s", got.ID, err, s.ID)
		}
	}
}

// TestTheOlderShareOfANameIsFoundAgain removes the newer one of two shares with the same name, and then the other one.
func TestTheOlderShareOfANameIsFoundAgain(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	ann, getter := net[1], net[2]
	older := ann.add(t, ann.write(t, "older", []byte("older")), AddOptions{Name: "report.pdf"})
	newer := ann.add(t, ann.write(t, "newer", []byte("newer")), AddOptions{Name: "report.pdf"})
	await := func(id content.ID) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for last := (manifest.Word{}); last.Manifest.ID != id; {
			if ctx.Err() != nil {
				t.Fatalf("the DHTs have %+v, want %s", last, id)
			}
			manifest.FindRecord(ctx, getter.Node, ann.ID(), "report.pdf", func(w manifest.Word) { last = w })
		}
	}
	await(newer.ID)
	if _, err := ann.lib.Remove(t.Context(), newer.Path); err != nil {
		t.Fatal(err)
	}
	await(older.ID)
	if _, err := ann.lib.Remove(t.Context(), older.Path); err != nil {
		t.Fatal(err)
	}
	awaitWord(t, getter.Node, ann.ID(), "report.pdf", true)
}

package share

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/lookup/publish"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// TestAnOldRecordIsNotBelieved: the DHTs return an older record of a publisher than the one that was seen
// before, as they do when the servers with the newer one can't be reached. The publisher is offline.
func TestAnOldRecordIsNotBelieved(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	holder, getter := net[1], net[2]
	old := holder.add(t, holder.write(t, "old.bin", []byte("an old version")), AddOptions{})
	newer := holder.add(t, holder.write(t, "newer.bin", []byte("the newer version")), AddOptions{})
	p := peertest.NewPublisher(t)
	m := p.Manifest("plan.txt", old.ID, old.Size)
	e, err := node.DecodeEnvelope(p.Sign(t, m))
	if err != nil {
		t.Fatal(err)
	}
	if sent, err := holder.PutValue(t.Context(), manifest.Key(p.ID, names.Name("plan.txt").Digest()), e.Encode(), node.ReachAll); sent == 0 || err != nil {
		t.Fatalf("PutValue = %d, %v", sent, err)
	}
	what := p.ID.String() + "/plan.txt"
	if got, err := getter.get(t, what, GetOptions{NoServe: true}); err != nil || got.ID != old.ID {
		t.Fatalf("Get of the record that there is = %s, %v, want %s", got.ID, err, old.ID)
	}
	v := catalog.Version{ID: newer.ID, Kind: names.KindFile, Size: newer.Size, Seq: m.Seq + 1, At: time.Now()}
	if err := getter.lib.catalog.PutVersion(p.ID, "plan.txt", v); err != nil {
		t.Fatal(err)
	}
	getter.dir = t.TempDir()
	if got, err := getter.get(t, what, GetOptions{NoServe: true}); err != nil || got.ID != newer.ID {
		t.Errorf("Get with a newer version remembered = %s, %v, want that, %s", got.ID, err, newer.ID)
	}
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
	p.add(t, two, AddOptions{Name: "Report.pdf", Scope: report.Scope{To: peertest.NewPublisher(t).ID}})
	withdrawn("Report.pdf")
	if _, err := p.lib.Remove(t.Context(), two); err != nil { // it had no record before either
		t.Fatal(err)
	}
	withdrawn("Report.pdf")
	s := p.add(t, two, AddOptions{Name: "report.pdf", DropRestrictions: true})
	withdrawn()
	records, err := p.lib.catalog.ByName(s.Name.Digest())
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
	p.add(t, four, AddOptions{Name: "other.pdf", DropRestrictions: true})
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

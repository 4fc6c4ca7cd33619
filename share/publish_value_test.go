package share

import (
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/manifest"
	"github.com/p2pshare/p2pshare/share/internal/peertest"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// TestAPublishersNameOutlivesIt resolves the name of an offline publisher from its DHT record alone. The peer
// that has the content does not have the publisher's manifest.
func TestAPublishersNameOutlivesIt(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	holder, getter := net[1], net[2]
	ann, stopAnn := startPeer(t, node.Config{Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
	awaitDHT(t, ann)
	data := []byte("the report\n")
	path := ann.write(t, "report.pdf", data)
	first := ann.add(t, path, AddOptions{})
	holder.add(t, holder.write(t, "something else.bin", data), AddOptions{})
	awaitWord(t, getter.Node, ann.ID(), "report.pdf", false)
	stopAnn()
	got, err := getter.get(t, ann.ID().String()+"/report.pdf", GetOptions{NoServe: true})
	if err != nil || got.ID != first.ID {
		t.Fatalf("Get = %s, %v, want %s", got.ID, err, first.ID)
	}
	sharetest.MustHold(t, got.Path, data)
	if _, err := getter.get(t, ann.ID().String()+"/other.pdf", GetOptions{NoServe: true}); err == nil {
		t.Error("a name that was never published was got")
	}
}

func TestANewVersionReplacesTheOldOneAndSaysSo(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	ann, getter := net[1], net[2]
	if _, err := getter.lib.TrustPeer(ann.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	first := ann.add(t, ann.write(t, "report.pdf", []byte("one")), AddOptions{})
	if got, err := getter.get(t, "ann/report.pdf", GetOptions{NoServe: true}); err != nil || got.ID != first.ID {
		t.Fatalf("Get = %s, %v, want %s", got.ID, err, first.ID)
	}
	second := ann.add(t, ann.write(t, "report.pdf", []byte("two")), AddOptions{})
	var notes []string
	getter.dir = t.TempDir()
	got, err := getter.get(t, "ann/report.pdf", GetOptions{NoServe: true, Note: func(s string) { notes = append(notes, s) }})
	if err != nil || got.ID != second.ID {
		t.Fatalf("Get = %s, %v, want %s", got.ID, err, second.ID)
	}
	if all := strings.Join(notes, "\n"); !strings.Contains(all, "ann published a new version") || !strings.Contains(all, second.ID.Short()+" replaces "+first.ID.Short()) {
		t.Errorf("notes %q do not say that %s replaces %s", all, second.ID.Short(), first.ID.Short())
	}
}

// TestAnOldManifestIsNotSoldAsNew: a peer sends a publisher's old manifest to a peer that has the new one.
func TestAnOldManifestIsNotSoldAsNew(t *testing.T) {
	t.Parallel()
	p := newPublisher(t)
	old, now := peertest.NewLiar(t, []byte("an old version"), peertest.NoLie), peertest.NewLiar(t, []byte("the new version"), peertest.NoLie)
	m := p.manifest("plan.txt", old.ID, 14)
	m.Seq -= 1000
	oldLine := append(manifestLine(p.sign(t, m)), endLine...)
	newLine := append(manifestLine(p.sign(t, p.manifest("plan.txt", now.ID, 15))), endLine...)
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	seller := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: now.Serve, wire.MetaProtocol: answerMeta(newLine)})
	replayer := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: old.Serve, wire.MetaProtocol: answerMeta(oldLine)})
	for _, what := range []string{"plan.txt", p.id.String() + "/plan.txt"} {
		getter.dir = t.TempDir()
		got, err := getter.get(t, what, GetOptions{NoServe: true, Peers: []peer.AddrInfo{seller.AddrInfo(), replayer.AddrInfo()}})
		if err != nil || got.ID != now.ID {
			t.Fatalf("Get(%s) of both = %s, %v, want the new one", what, got.ID, err)
		}
		// Now only the old one is offered, and it is refused.
		getter.dir = t.TempDir()
		if got, err := getter.get(t, what, GetOptions{NoServe: true, Peers: []peer.AddrInfo{replayer.AddrInfo()}}); err == nil {
			t.Errorf("Get(%s) of the old one alone brings %s", what, got.ID)
		}
	}
}

// TestAnOldRecordIsNotBelieved: the DHTs return an older record of a publisher than the one that was seen
// before, as they do when the servers with the newer one can't be reached. The publisher is offline.
func TestAnOldRecordIsNotBelieved(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	holder, getter := net[1], net[2]
	old := holder.add(t, holder.write(t, "old.bin", []byte("an old version")), AddOptions{})
	newer := holder.add(t, holder.write(t, "newer.bin", []byte("the newer version")), AddOptions{})
	p := newPublisher(t)
	m := p.manifest("plan.txt", old.ID, old.Size)
	e, err := node.DecodeEnvelope(p.sign(t, m))
	if err != nil {
		t.Fatal(err)
	}
	if sent, err := holder.PutValue(t.Context(), manifest.Key(p.id, names.Name("plan.txt").Digest()), e.Encode(), node.ReachAll); sent == 0 || err != nil {
		t.Fatalf("PutValue = %d, %v", sent, err)
	}
	what := p.id.String() + "/plan.txt"
	if got, err := getter.get(t, what, GetOptions{NoServe: true}); err != nil || got.ID != old.ID {
		t.Fatalf("Get of the record that there is = %s, %v, want %s", got.ID, err, old.ID)
	}
	v := catalog.Version{ID: newer.ID, Kind: names.KindFile, Size: newer.Size, Seq: m.Seq + 1, At: time.Now()}
	if err := getter.lib.catalog.PutVersion(p.id, "plan.txt", v); err != nil {
		t.Fatal(err)
	}
	getter.dir = t.TempDir()
	if got, err := getter.get(t, what, GetOptions{NoServe: true}); err != nil || got.ID != newer.ID {
		t.Errorf("Get with a newer version remembered = %s, %v, want that, %s", got.ID, err, newer.ID)
	}
}

// TestNoBadRecordEntersADHT tries to store records that another peer has signed, that have expired, or that
// are older than the existing one.
func TestNoBadRecordEntersADHT(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 2)
	putter, getter := net[1], net[2]
	ann, eve := newPublisher(t), newPublisher(t)
	id := content.Root([]byte("plan"))
	key := manifest.Key(ann.id, names.Name("plan.txt").Digest())
	good := ann.manifest("plan.txt", id, 4)
	older, expired, future := good, good, good
	older.Seq -= 1000
	expired.Issued, expired.Expires = expired.Issued.AddDate(-1, 0, 0), expired.Expires.AddDate(-1, 0, 0)
	future.Seq = time.Now().AddDate(1, 0, 0).UnixMilli()
	put := func(by publisher, m report.Manifest) (int, error) {
		e, err := node.DecodeEnvelope(by.sign(t, m))
		if err != nil {
			t.Fatal(err)
		}
		return putter.PutValue(t.Context(), key, e.Encode(), node.ReachAll)
	}
	if sent, err := put(ann, good); sent == 0 || err != nil {
		t.Fatalf("PutValue = %d, %v", sent, err)
	}
	for name, test := range map[string]struct {
		by publisher
		m  report.Manifest
	}{
		"another's":  {eve, eve.manifest("plan.txt", id, 4)},
		"expired":    {ann, expired},
		"far future": {ann, future},
		"older":      {ann, older},
		"other name": {ann, ann.manifest("other.txt", id, 4)},
	} {
		if sent, err := put(test.by, test.m); sent > 0 && err == nil {
			t.Errorf("%s: %d servers took it", name, sent)
		}
		seq := int64(0)
		manifest.FindRecord(t.Context(), getter.Node, ann.id, "plan.txt", func(w manifest.Word) { seq = w.Manifest.Seq })
		if seq != good.Seq {
			t.Errorf("%s: the record has seq %d now, want %d", name, seq, good.Seq)
		}
	}
}

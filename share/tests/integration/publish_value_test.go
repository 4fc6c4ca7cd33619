package integration

import (
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestAPublishersNameOutlivesIt resolves the name of an offline publisher from its DHT record alone. The peer
// that has the content does not have the publisher's manifest.
func TestAPublishersNameOutlivesIt(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	holder, getter := net[1], net[2]
	ann, stopAnn := librarytest.Start(t, node.Config{Bootstrap: []peer.AddrInfo{net[0].AddrInfo()}})
	librarytest.AwaitDHT(t, ann)
	data := []byte("the report\n")
	path := ann.Write(t, "report.pdf", data)
	first := ann.Add(t, path, share.AddOptions{})
	holder.Add(t, holder.Write(t, "something else.bin", data), share.AddOptions{})
	peertest.AwaitWord(t, getter.Node, ann.ID(), "report.pdf", false)
	stopAnn()
	got, err := getter.Get(t, ann.ID().String()+"/report.pdf", share.GetOptions{NoServe: true})
	if err != nil || got.ID != first.ID {
		t.Fatalf("Get = %s, %v, want %s", got.ID, err, first.ID)
	}
	sharetest.MustHold(t, got.Path, data)
	if _, err := getter.Get(t, ann.ID().String()+"/other.pdf", share.GetOptions{NoServe: true}); err == nil {
		t.Error("a name that was never published was got")
	}
}

func TestANewVersionReplacesTheOldOneAndSaysSo(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	ann, getter := net[1], net[2]
	if _, err := getter.Lib.TrustPeer(ann.ID(), "ann"); err != nil {
		t.Fatal(err)
	}
	first := ann.Add(t, ann.Write(t, "report.pdf", []byte("one")), share.AddOptions{})
	if got, err := getter.Get(t, "ann/report.pdf", share.GetOptions{NoServe: true}); err != nil || got.ID != first.ID {
		t.Fatalf("Get = %s, %v, want %s", got.ID, err, first.ID)
	}
	second := ann.Add(t, ann.Write(t, "report.pdf", []byte("two")), share.AddOptions{})
	var notes []string
	getter.Folder = t.TempDir()
	got, err := getter.Get(t, "ann/report.pdf", share.GetOptions{NoServe: true, Note: func(s string) { notes = append(notes, s) }})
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
	p := peertest.NewPublisher(t)
	old := peertest.NewLiar(t, []byte("an old version"), peertest.NoLie)
	now := peertest.NewLiar(t, []byte("the new version"), peertest.NoLie)
	m := p.Manifest("plan.txt", old.ID, 14)
	m.Seq -= 1000
	oldLine := append(peertest.ManifestLine(p.Sign(t, m)), peertest.EndLine...)
	newLine := append(peertest.ManifestLine(p.Sign(t, p.Manifest("plan.txt", now.ID, 15))), peertest.EndLine...)
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	seller := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: now.Serve, wire.MetaProtocol: peertest.AnswerMeta(newLine)})
	replayer := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: old.Serve, wire.MetaProtocol: peertest.AnswerMeta(oldLine)})
	for _, what := range []string{"plan.txt", p.ID.String() + "/plan.txt"} {
		getter.Folder = t.TempDir()
		got, err := getter.Get(t, what, share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{seller.AddrInfo(), replayer.AddrInfo()}})
		if err != nil || got.ID != now.ID {
			t.Fatalf("Get(%s) of both = %s, %v, want the new one", what, got.ID, err)
		}
		// Now only the old one is offered, and it is refused.
		getter.Folder = t.TempDir()
		if got, err := getter.Get(t, what, share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{replayer.AddrInfo()}}); err == nil {
			t.Errorf("Get(%s) of the old one alone brings %s", what, got.ID)
		}
	}
}

// TestNoBadRecordEntersADHT tries to store records that another peer has signed, that have expired, or that
// are older than the existing one.
func TestNoBadRecordEntersADHT(t *testing.T) {
	t.Parallel()
	net := librarytest.StartNetwork(t, 2)
	putter, getter := net[1], net[2]
	ann, eve := peertest.NewPublisher(t), peertest.NewPublisher(t)
	id := content.Root([]byte("plan"))
	key := manifest.Key(ann.ID, names.Name("plan.txt").Digest())
	good := ann.Manifest("plan.txt", id, 4)
	older := good
	expired := good
	future := good
	older.Seq -= 1000
	expired.Issued = expired.Issued.AddDate(-1, 0, 0)
	expired.Expires = expired.Expires.AddDate(-1, 0, 0)
	future.Seq = time.Now().AddDate(1, 0, 0).UnixMilli()
	put := func(by peertest.Publisher, m report.Manifest) (int, error) {
		e, err := node.DecodeEnvelope(by.Sign(t, m))
		if err != nil {
			t.Fatal(err)
		}
		return putter.PutValue(t.Context(), key, e.Encode(), node.ReachAll)
	}
	if sent, err := put(ann, good); sent == 0 || err != nil {
		t.Fatalf("PutValue = %d, %v", sent, err)
	}
	for name, test := range map[string]struct {
		by peertest.Publisher
		m  report.Manifest
	}{
		"another's":  {eve, eve.Manifest("plan.txt", id, 4)},
		"expired":    {ann, expired},
		"far future": {ann, future},
		"older":      {ann, older},
		"other name": {ann, ann.Manifest("other.txt", id, 4)},
	} {
		if sent, err := put(test.by, test.m); sent > 0 && err == nil {
			t.Errorf("%s: %d servers took it", name, sent)
		}
		seq := int64(0)
		manifest.FindRecord(t.Context(), getter.Node, ann.ID, "plan.txt", func(w manifest.NameRecord) { seq = w.Manifest.Seq })
		if seq != good.Seq {
			t.Errorf("%s: the record has seq %d now, want %d", name, seq, good.Seq)
		}
	}
}

package integration

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Manifests that may be honest but can't be used: they have a later version, or a time that contradicts the
// clock of this machine.

func ofLaterVersion(m *report.Manifest) { m.V = 2 }

func runOut(m *report.Manifest) {
	m.Issued, m.Expires = m.Issued.AddDate(0, 0, -40), m.Issued.AddDate(0, 0, -10)
}

func ofTomorrow(m *report.Manifest) {
	m.Issued = m.Issued.Add(25 * time.Hour)
	m.Seq += (25 * time.Hour).Milliseconds()
}

func TestOneManifestSpoilsNoOther(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(1000, "one manifest")
	later := []byte(`{"notice":"a line of a later version"}` + "\n")
	for what, change := range map[string]func(*report.Manifest){"version 2": ofLaterVersion, "run out": runOut, "tomorrow": ofTomorrow} {
		p, other := peertest.NewPublisher(t), peertest.NewPublisher(t)
		honest := peertest.NewLiar(t, data, peertest.NoLie)
		m := p.Manifest("x.bin", honest.ID, int64(len(data)))
		good := peertest.ManifestLine(p.Sign(t, m))
		change(&m)
		same := peertest.ManifestLine(p.Sign(t, m))
		m = other.Manifest("x.bin", content.Root([]byte("another")), 7)
		change(&m)
		for order, answer := range map[string][]byte{
			"first":        slices.Concat(good, same, []byte(peertest.EndLine)),
			"last":         slices.Concat(same, good, []byte(peertest.EndLine)),
			"of another":   slices.Concat(peertest.ManifestLine(other.Sign(t, m)), good, []byte(peertest.EndLine)),
			"unknown line": slices.Concat(later, good, []byte(peertest.EndLine)),
		} {
			teller := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta(answer), wire.DataProtocol: honest.Serve})
			got, err := getter.Fresh(t).Get(t, "x.bin", share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{teller.AddrInfo()}})
			if err != nil || got.ID != honest.ID || len(got.Corrupt) > 0 {
				t.Errorf("%s, the good one %s: Get = %s, %v, corrupt %v", what, order, got.ID.Short(), err, got.Corrupt)
			}
		}
		// If there is no other answer, nothing is found, and the error explains why.
		if err := getter.Lib.Forget("x.bin"); err != nil {
			t.Fatal(err)
		}
		teller := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta(slices.Concat(same, []byte(peertest.EndLine))), wire.DataProtocol: honest.Serve})
		if _, err := getter.Fresh(t).Get(t, "x.bin", share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{teller.AddrInfo()}}); !errors.Is(err, report.ErrCorrupt) {
			t.Errorf("%s, alone: Get = %v, want ErrCorrupt", what, err)
		}
	}
}

// TestAFriendsUnreadWordIsNotMissing: a friend sends a manifest of a later version, and passes on one of
// another publisher, which must not count as the friend's.
func TestAFriendsUnreadWordIsNotMissing(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(1000, "somebody else's")
	honest := peertest.NewLiar(t, data, peertest.NoLie)
	var answer []byte
	friend := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: honest.Serve,
		wire.MetaProtocol: func(ctx context.Context, s network.Stream) error { return peertest.AnswerMeta(answer)(ctx, s) }})
	own := peertest.Publisher{Key: friend.Key(), ID: friend.ID()}
	other := peertest.NewPublisher(t)
	m := own.Manifest("x.bin", content.Root([]byte("the friend's")), 12)
	ofLaterVersion(&m)
	answer = slices.Concat(peertest.ManifestLine(own.Sign(t, m)), peertest.ManifestLine(other.Sign(t, other.Manifest("x.bin", honest.ID, int64(len(data))))), []byte(peertest.EndLine))
	if _, err := getter.Lib.TrustPeer(friend.ID(), "friend"); err != nil {
		t.Fatal(err)
	}
	if got, err := getter.Get(t, "x.bin", share.GetOptions{NoServe: true, Peers: []peer.AddrInfo{friend.AddrInfo()}}); !errors.Is(err, share.ErrMustKnow) {
		t.Errorf("Get = %s, %v, want ErrMustKnow", got.ID.Short(), err)
	}
}

func TestALinkProvesItselfWhateverTheClock(t *testing.T) {
	t.Parallel()
	getter, _ := librarytest.Start(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(300_000, "a link")
	for what, change := range map[string]func(*report.Manifest){"run out": runOut, "tomorrow": ofTomorrow, "version 2": ofLaterVersion} {
		honest := peertest.NewLiar(t, data, peertest.NoLie)
		p := peertest.NewPublisher(t)
		m := p.Manifest("x.bin", honest.ID, int64(len(data)))
		change(&m)
		n := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: peertest.AnswerMeta(slices.Concat(peertest.ManifestLine(p.Sign(t, m)), []byte(peertest.EndLine))), wire.DataProtocol: honest.Serve})
		link := names.Link{ID: honest.ID, Name: "x.bin", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}.String()
		if got, err := getter.Fresh(t).Get(t, link, share.GetOptions{NoServe: true}); err != nil || got.Name != "x.bin" || len(got.Corrupt) > 0 {
			t.Errorf("%s: Get of a link = %q, %v, corrupt %v", what, got.Name, err, got.Corrupt)
		}
	}
}

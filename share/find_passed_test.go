package share

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/peertest"
	"github.com/p2pshare/p2pshare/share/internal/sharetest"
	"github.com/p2pshare/p2pshare/share/internal/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Manifests that may be honest but can't be used: they have a later version, or a time that contradicts the
// clock of this machine.

func ofLaterVersion(m *report.Manifest) { m.V = 2 }

func runOut(m *report.Manifest) {
	m.Issued, m.Expires = m.Issued.AddDate(0, 0, -40), m.Issued.AddDate(0, 0, -10)
}

func ofTomorrow(m *report.Manifest) {
	m.Issued, m.Seq = m.Issued.Add(25*time.Hour), m.Seq+(25*time.Hour).Milliseconds()
}

func TestOneManifestSpoilsNoOther(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(1000, "one manifest")
	later := []byte(`{"notice":"a line of a later version"}` + "\n")
	for what, change := range map[string]func(*report.Manifest){"version 2": ofLaterVersion, "run out": runOut, "tomorrow": ofTomorrow} {
		p, other := newPublisher(t), newPublisher(t)
		honest := peertest.NewLiar(t, data, peertest.NoLie)
		m := p.manifest("x.bin", honest.ID, int64(len(data)))
		good := manifestLine(p.sign(t, m))
		change(&m)
		same := manifestLine(p.sign(t, m))
		m = other.manifest("x.bin", content.Root([]byte("another")), 7)
		change(&m)
		for order, answer := range map[string][]byte{
			"first":        slices.Concat(good, same, []byte(endLine)),
			"last":         slices.Concat(same, good, []byte(endLine)),
			"of another":   slices.Concat(manifestLine(other.sign(t, m)), good, []byte(endLine)),
			"unknown line": slices.Concat(later, good, []byte(endLine)),
		} {
			teller := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: answerMeta(answer), wire.DataProtocol: honest.Serve})
			got, err := getter.fresh(t).get(t, "x.bin", GetOptions{NoServe: true, Peers: []peer.AddrInfo{teller.AddrInfo()}})
			if err != nil || got.ID != honest.ID || len(got.Corrupt) > 0 {
				t.Errorf("%s, the good one %s: Get = %s, %v, corrupt %v", what, order, got.ID.Short(), err, got.Corrupt)
			}
		}
		// If there is no other answer, nothing is found, and the error explains why.
		if err := getter.lib.Forget("x.bin"); err != nil {
			t.Fatal(err)
		}
		teller := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: answerMeta(slices.Concat(same, []byte(endLine))), wire.DataProtocol: honest.Serve})
		if _, err := getter.fresh(t).get(t, "x.bin", GetOptions{NoServe: true, Peers: []peer.AddrInfo{teller.AddrInfo()}}); !errors.Is(err, report.ErrCorrupt) {
			t.Errorf("%s, alone: Get = %v, want ErrCorrupt", what, err)
		}
	}
}

// TestAFriendsUnreadWordIsNotMissing: a friend sends a manifest of a later version, and passes on one of
// another publisher, which must not count as the friend's.
func TestAFriendsUnreadWordIsNotMissing(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(1000, "somebody else's")
	honest := peertest.NewLiar(t, data, peertest.NoLie)
	var answer []byte
	friend := peertest.Start(t, nil, peertest.Handlers{wire.DataProtocol: honest.Serve,
		wire.MetaProtocol: func(ctx context.Context, s network.Stream) error { return answerMeta(answer)(ctx, s) }})
	own, other := publisher{key: friend.Key(), id: friend.ID()}, newPublisher(t)
	m := own.manifest("x.bin", content.Root([]byte("the friend's")), 12)
	ofLaterVersion(&m)
	answer = slices.Concat(manifestLine(own.sign(t, m)), manifestLine(other.sign(t, other.manifest("x.bin", honest.ID, int64(len(data))))), []byte(endLine))
	if _, err := getter.lib.TrustPeer(friend.ID(), "friend"); err != nil {
		t.Fatal(err)
	}
	if got, err := getter.get(t, "x.bin", GetOptions{NoServe: true, Peers: []peer.AddrInfo{friend.AddrInfo()}}); !errors.Is(err, ErrMustKnow) {
		t.Errorf("Get = %s, %v, want ErrMustKnow", got.ID.Short(), err)
	}
}

func TestALinkProvesItselfWhateverTheClock(t *testing.T) {
	t.Parallel()
	getter, _ := startPeer(t, node.Config{NoDHT: true})
	data := sharetest.Bytes(300_000, "a link")
	for what, change := range map[string]func(*report.Manifest){"run out": runOut, "tomorrow": ofTomorrow, "version 2": ofLaterVersion} {
		honest := peertest.NewLiar(t, data, peertest.NoLie)
		p := newPublisher(t)
		m := p.manifest("x.bin", honest.ID, int64(len(data)))
		change(&m)
		n := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: answerMeta(slices.Concat(manifestLine(p.sign(t, m)), []byte(endLine))), wire.DataProtocol: honest.Serve})
		link := names.Link{ID: honest.ID, Name: "x.bin", Kind: names.KindFile, Peers: []peer.AddrInfo{n.AddrInfo()}}.String()
		if got, err := getter.fresh(t).get(t, link, GetOptions{NoServe: true}); err != nil || got.Name != "x.bin" || len(got.Corrupt) > 0 {
			t.Errorf("%s: Get of a link = %q, %v, corrupt %v", what, got.Name, err, got.Corrupt)
		}
	}
}

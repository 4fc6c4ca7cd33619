package fetch

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/nodetest"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/bitfield"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// The tests in this file run several peers in one process with a fake clock. Some peers go offline, and
// downloads of many minutes take no real time.

// emptyLibrary is the downloading peer's own library without any content.
type emptyLibrary struct{ madeSource }

func (emptyLibrary) Via() node.Via { return report.ViaLocal }

// away is a network of one downloading peer and several peers that share the same content.
type away struct {
	*peertest.Liar
	getter  *Engine
	sharers []*node.Node
	sources *SourceSet
}

// inAwayNet runs fn with a download's SourceSet, which has no sources yet.
func inAwayNet(t *testing.T, sharers int, fn func(t *testing.T, ctx context.Context, a *away)) {
	t.Helper()
	l := peertest.NewLiar(t, sharetest.Bytes((HavesMin+3)*content.GroupSize, "away"), peertest.NoLie)
	synctest.Test(t, func(t *testing.T) {
		nodes := nodetest.New(t, 2+sharers) // the first node is a helper
		a := &away{Liar: l, sharers: nodes[1 : 1+sharers]}
		for _, n := range a.sharers {
			n.Handle(wire.DataProtocol, node.HandlerConfig{}, l.Serve)
			n.Handle(wire.MetaProtocol, node.HandlerConfig{}, func(context.Context, network.Stream) error {
				time.Sleep(100 * time.Millisecond) // simulates a distant peer
				return errors.New("it does not tell what it holds")
			})
		}
		defer nodetest.Run(t, nodes)()
		n := nodes[1+sharers]
		here := &emptyLibrary{madeSource{id: n.ID(), notHeld: true}}
		a.getter = NewEngine(n, func(peer.ID) bool { return false }, func(bool) Source { return here })
		ctx, cancel := context.WithCancel(t.Context())
		a.sources = a.getter.NewSourceSet(report.NewMeter(nil, report.PhaseLocal), SourceOptions{Patience: time.Hour})
		defer a.sources.Close()
		defer cancel()
		fn(t, ctx, a)
	})
}

// memoryFile is the partial file of another download.
type memoryFile struct{ *bytes.Reader }

func (memoryFile) Close() error { return nil }

// After following another download for long, a download that continues alone must not treat sources as
// useless that have not reported their groups yet.
func TestFollowerContinuesAloneAfterALongTime(t *testing.T) {
	inAwayNet(t, 1, func(t *testing.T, ctx context.Context, a *away) {
		a.sources.SearchDHT(ctx, a.ID)
		a.sources.TryPeer(ctx, a.sharers[0].AddrInfo())
		_, o := peertest.HashOf(t, a.Data)
		first := &Transfer{ID: a.ID}
		have := bitfield.New(o.Groups())
		have.Set(0)
		a.getter.Transfers.Offer(first)
		first.Begin(int64(len(a.Data)), o, memoryFile{bytes.NewReader(a.Data)}, have)
		time.AfterFunc(newsTimeout+time.Second, func() { a.getter.Transfers.End(first) })
		sink := &peertest.Memory{}
		if _, err := newFetch(a.ID, a.sources, sink).Run(ctx); err != nil || !bytes.Equal(sink.Data, a.Data) {
			t.Errorf("run = %v, want the remaining groups from the online source", err)
		}
	})
}

// A download that waits for an offline source, perhaps for days, must not delay another download that knows
// an online source.
func TestFollowerWithSourcesStopsWaiting(t *testing.T) {
	inAwayNet(t, 1, func(t *testing.T, ctx context.Context, a *away) {
		a.sources.TryPeer(ctx, a.sharers[0].AddrInfo())
		first := &Transfer{ID: a.ID}
		a.getter.Transfers.Offer(first)
		defer a.getter.Transfers.End(first)
		sink := &peertest.Memory{}
		within, cancel := context.WithTimeout(ctx, time.Hour)
		defer cancel()
		if _, err := newFetch(a.ID, a.sources, sink).Run(within); err != nil || !bytes.Equal(sink.Data, a.Data) {
			t.Errorf("run = %v, want the content from the online source", err)
		}
	})
}

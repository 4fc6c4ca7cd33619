package manifest_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

func TestAskConnectsAgainTwice(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name            string
		closed, request int64 // how many connections the peer closes, and how many requests it gets
		ok              bool
	}{{"one connection closes", 1, 2, true}, {"every connection closes", 9, 3, false}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			var requests atomic.Int64
			peer := peertest.Start(t, nil, peertest.Handlers{wire.MetaProtocol: func(_ context.Context, s network.Stream) error {
				if requests.Add(1) <= c.closed {
					return s.Conn().Close()
				}
				_, err := io.WriteString(s, `{"end":true}`+"\n")
				return err
			}})
			asker := peertest.Start(t, nil, nil)
			_, err := manifest.Ask(t.Context(), asker, peer.AddrInfo(), wire.MetaRequest{Op: wire.OpList},
				func(report.Manifest, node.Envelope, manifest.Provenance) error { return nil })
			if (err == nil) != c.ok || requests.Load() != c.request {
				t.Errorf("Ask = %v after %d requests, want ok %t after %d", err, requests.Load(), c.ok, c.request)
			}
		})
	}
}

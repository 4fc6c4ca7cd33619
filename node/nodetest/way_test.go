package nodetest

import (
	"context"
	"errors"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
)

// relayedStream is a stream that was opened through a relay, before a direct connection existed.
type relayedStream struct {
	node.Stream
	peer peer.ID
}

func (s relayedStream) Peer() peer.ID { return s.peer }
func (s relayedStream) Via() node.Via { return node.ViaRelay }

// A download asks again while the answer is nil. It would never end if the answer ignored its context.
func TestAwaitBetterEndsWithItsContext(t *testing.T) {
	a, b := NewPair(t, 0)
	if err := a.Connect(t.Context(), b.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	if err := a.AwaitBetter(ctx, relayedStream{peer: b.ID()}); err != nil {
		t.Fatalf("AwaitBetter with a direct connection = %v, want nil", err)
	}
	cancel()
	if err := a.AwaitBetter(ctx, relayedStream{peer: b.ID()}); !errors.Is(err, context.Canceled) {
		t.Errorf("AwaitBetter after the end of its context = %v, want context.Canceled", err)
	}
}

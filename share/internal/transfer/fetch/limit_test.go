package fetch

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
)

// openStream accepts all data, like a stream whose reset is still to come.
type openStream struct{ node.Stream }

func (openStream) Peer() peer.ID               { return "bob" }
func (openStream) Write(b []byte) (int, error) { return len(b), nil }

func TestUploadLimitHoldsWhileAPeerStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var up Limiter
		up.SetRate(LimitMin)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		s, stop := up.PaceUp(ctx, openStream{})
		defer stop()
		if n, err := s.Write(make([]byte, 1<<20)); err == nil || n > 3*LimitMin {
			t.Errorf("Write = %d, %v, want an error after the bytes of one second", n, err)
		}
	})
}

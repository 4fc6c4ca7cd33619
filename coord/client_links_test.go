package coord

import (
	"context"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"golang.org/x/sync/errgroup"
)

// TestConcurrentRequestsShareOneStream starts more requests than a member allows streams, all at the same
// time through one peer. They have to share a stream.
func TestConcurrentRequestsShareOneStream(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 2)
	g := w.createGroup(1)[0]
	if err := w.peers[0].Client(g.ID()).Grant(t.Context(), w.peers[1].n.ID(), RoleReader); err != nil {
		t.Fatal(err)
	}
	cl := w.peers[1].Client(g.ID(), peer.AddrInfo{ID: w.peers[0].n.ID()})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	tasks, ctx := errgroup.WithContext(ctx)
	begin := make(chan struct{})
	for range 32 * wire.GroupPerPeer {
		tasks.Go(func() error {
			<-begin
			_, _, err := cl.Status(ctx)
			return err
		})
	}
	close(begin)
	if err := tasks.Wait(); err != nil {
		t.Error(err)
	}
}

package node

import (
	"context"
	"fmt"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/peer"
)

// WatchArrivals calls arrived for each connected peer, and then whenever a connection has been opened and the protocols of its
// peer are known, until ctx ends. It may repeat a peer. The function arrived must return at once.
func (n *Node) WatchArrivals(ctx context.Context, arrived func(peer.ID)) (err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)

	sub, err := n.host.EventBus().Subscribe(new(event.EvtPeerIdentificationCompleted))
	if err != nil {
		return fmt.Errorf("watch connections: %w", err)
	}
	defer sub.Close()

	for _, p := range n.host.Network().Peers() {
		arrived(p)
	}
	for {
		select {
		case e := <-sub.Out():
			arrived(e.(event.EvtPeerIdentificationCompleted).Peer)
		case <-ctx.Done():
			return nil
		}
	}
}

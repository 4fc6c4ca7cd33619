package kademlia

import (
	"bufio"
	"context"
	"fmt"

	pb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// AskForAddrs asks one connected server for all addresses that it knows of p, also private ones. The caller decides which of
// them it believes.
func (r *DHT) AskForAddrs(ctx context.Context, server, p peer.ID) ([]ma.Multiaddr, error) {
	s, err := r.Host.NewStream(network.WithNoDial(ctx, "addresses"), server, protocolWAN)
	if err != nil {
		return nil, err
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()

	if err := writeKadMessage(s, pb.NewMessage(pb.Message_FIND_NODE, []byte(p), 0)); err != nil {
		return nil, err
	}
	answer, err := readKadMessage(bufio.NewReader(s))
	if err != nil {
		return nil, fmt.Errorf("answer of %s: %w", server, err)
	}

	for _, named := range answer.GetCloserPeers() {
		if peer.ID(named.GetId()) == p {
			addrs := named.Addresses()
			return addrs[:min(len(addrs), addrsMax)], nil
		}
	}
	return nil, nil
}

package node

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/reach/relay"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// RelayConfig limits what a node with RoleHelper forwards for peers that can't reach each other. With the
// zero value, such peers can only exchange requests and arrange hole punches.
type RelayConfig struct {
	// Rate is how many bytes of content are forwarded per second in total, shared fairly among networks. 0:
	// no content is forwarded.
	Rate int64
	// Unlisted prevents announcing this relay in the public IPFS network. Then only peers that know its
	// address use it.
	Unlisted bool
	// Daily is how many bytes one network may send and receive per day. 0: no limit.
	Daily int64
	// Circuit is how many bytes one connection forwards in each direction before its peers must open another
	// one. It must be at least CarriedMin. 0: 64 GiB.
	Circuit int64
	// BlockedPeers and BlockedNetworks can't use this relay.
	BlockedPeers    []peer.ID
	BlockedNetworks []netip.Prefix
}

func (n *Node) startRelay() {
	r := n.quota.createRelay(n.host, n.cfg.Relay, n.cfg.metricsRegisterer())
	n.Handle(relay.Protocol, HandlerConfig{PerPeer: relay.StreamsPerPeer, Total: n.quota.limits.connsInbound}, r.Serve)
}

// listAddrsThroughSelf returns the addresses of a peer that has a slot at this relay, for the peer of a connection.
func (n *Node) listAddrsThroughSelf(from network.Conn, to peer.ID) (addrs []ma.Multiaddr) {
	if n.quota.relay == nil || !n.quota.relay.HasSlot(to) {
		return nil
	}

	for _, a := range chooseRelayAddrs(from.LocalMultiaddr(), slices.Clone(n.host.Addrs())) {
		addrs = append(addrs, a.Encapsulate(netaddr.CircuitVia(n.host.ID())))
	}
	return addrs
}

func (c RelayConfig) isBlocked(p peer.ID, at netip.Addr) bool {
	return slices.Contains(c.BlockedPeers, p) ||
		slices.ContainsFunc(c.BlockedNetworks, func(n netip.Prefix) bool { return n.Contains(at) })
}

const (
	// identifyWait is how long a peer may take to send its protocols.
	identifyWait = 5 * time.Second
	// updateWait is how long to wait until a newly connected peer has announced all its protocols. A peer
	// that has just started may connect before it has registered all its protocols.
	updateWait = time.Second
)

// awaitP2pshareProtocol reports whether a connected peer supports a protocol of p2pshare. It waits for the
// peer's list of protocols, at most for identifyWait.
func awaitP2pshareProtocol(ctx context.Context, on host.Host, p peer.ID) (supported bool) {
	ctx, cancel := patience.WithTimeout(ctx, identifyWait)
	defer cancel()
	var opened time.Time
	for _, c := range on.Network().ConnsToPeer(p) {
		if h, ok := on.(interface{ IDService() identify.IDService }); ok {
			if chans.Await(ctx, h.IDService().IdentifyWait(c)) != nil {
				return false
			}
		}
		if at := c.Stat().Opened; at.After(opened) {
			opened = at
		}
	}
	updates, err := on.EventBus().Subscribe(new(event.EvtPeerProtocolsUpdated)) // subscribe only now, because a subscription that is not read blocks the event bus
	if err != nil {
		return false
	}
	defer updates.Close()
	ctx, stop := context.WithDeadline(ctx, opened.Add(updateWait))
	defer stop()
	for {
		spoken, err := on.Peerstore().GetProtocols(p)
		if err == nil && slices.ContainsFunc(spoken, func(id protocol.ID) bool { return strings.HasPrefix(string(id), "/p2pshare/") }) {
			return true
		}
		if chans.Await(ctx, updates.Out()) != nil {
			return false
		}
	}
}

// CarriesContent reports whether this peer is a relay that carries content.
func (n *Node) CarriesContent() bool { return n.quota.relay != nil && n.cfg.Relay.Rate > 0 }

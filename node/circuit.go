package node

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/lifecycle"
	"github.com/p2pshare/p2pshare/node/internal/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/relay"
)

// circuitTransport is libp2p's transport for connections through relays. libp2p dials all addresses of a peer at
// once, but then tries only one of those through relays at a time. A relay that is offline, or a port that a firewall
// blocks, would use up the time of the others. So circuitTransport lets a relay try only after it has answered at any
// of its addresses.
type circuitTransport struct {
	*client.Client
	node *Node
}

// addCircuitTransport lets the host dial and accept connections through relays. It replaces libp2p.EnableRelay.
func (n *Node) addCircuitTransport() error {
	swarm, ok := n.host.Network().(transport.TransportNetwork)
	if !ok {
		return errors.New("use relays: the host has no transports")
	}
	c, err := client.New(n.host, n.transports.Upgrader())
	if err == nil {
		err = swarm.AddTransport(circuitTransport{c, n})
	}
	if err == nil {
		err = swarm.Listen(ma.StringCast("/p2p-circuit"))
	}
	if err != nil {
		return fmt.Errorf("use relays: %w", err)
	}
	c.Start()
	return nil
}

// Dial implements transport.Transport.
func (t circuitTransport) Dial(ctx context.Context, a ma.Multiaddr, p peer.ID) (transport.CapableConn, error) {
	if relay := netaddr.RelayOf(a); relay.ID != "" {
		relays := groupByRelay(t.node.host.Peerstore().Addrs(p))
		for _, other := range relays[relay.ID] {
			relay.Addrs = append(relay.Addrs, netaddr.RelayOf(other).Addrs...)
		}
		if len(relays) > 1 { // the test costs a round trip
			t.node.checker.CloseSilent(ctx, relay.ID)
		}
		if err := t.node.host.Connect(ctx, relay); err != nil {
			return nil, fmt.Errorf("connect to relay: %w", err)
		}
	}
	return t.Client.Dial(ctx, a, p)
}

// addOtherRelayPorts adds the addresses through the other public TCP ports of the relays in addrs. If a relay listens
// on port 4001, libp2p leaves out its other ports, although some networks only allow 443.
func (n *Node) addOtherRelayPorts(addrs []ma.Multiaddr) []ma.Multiaddr {
	all := slices.Clone(addrs)
	for relay := range groupByRelay(addrs) {
		circuit := ma.StringCast("/p2p/" + relay.String() + "/p2p-circuit")
		for _, a := range n.host.Peerstore().Addrs(relay) {
			if netaddr.IsPlainTCP(a) && !netaddr.IsPrivate(a) {
				all = append(all, a.Encapsulate(circuit))
			}
		}
	}
	return all
}

// reservationTag is the tag with which AutoRelay protects the connection to a relay at which this peer has a slot.
const reservationTag = "autorelay"

// updateNearRelayAddrs derives the addresses through a bootstrap peer at home or on an intranet from the present addresses of that
// peer. AutoRelay uses only those that were public at the time of the reservation. But a server behind a router learns its
// public address later, and the connection from its own network outlasts a change of that address.
func (n *Node) updateNearRelayAddrs(addrs []ma.Multiaddr) []ma.Multiaddr {
	if !lifecycle.IsClosed(n.listening) || n.bootstrapper == nil {
		return addrs
	}
	for _, relay := range n.bootstrapper.knownPeers() {
		if !n.isNearRelay(relay.ID) {
			continue
		}
		present := slices.DeleteFunc(n.host.Peerstore().Addrs(relay.ID), func(a ma.Multiaddr) bool {
			return !manet.IsPublicAddr(a) || netaddr.Has(a, ma.P_WEBRTC_DIRECT)
		})
		if near := n.AddrOf(relay.ID); len(present) == 0 && near != nil {
			present = append(present, near)
		}
		addrs = slices.DeleteFunc(addrs, func(a ma.Multiaddr) bool { return netaddr.RelayOf(a).ID == relay.ID })
		circuit := ma.StringCast("/p2p/" + relay.ID.String() + "/p2p-circuit")
		for _, a := range present[:min(len(present), nearRelayAddrsMax)] {
			addrs = append(addrs, a.Encapsulate(circuit))
		}
	}
	return addrs
}

const nearRelayAddrsMax = 16

// HasNearBootstrapPeer reports whether this peer uses a bootstrap peer at a private address. It can't know from where others
// reach that peer.
//
// It is for p2pshare itself, and may change.
func (n *Node) HasNearBootstrapPeer() bool {
	return slices.ContainsFunc(n.bootstrapper.knownPeers(), func(p peer.AddrInfo) bool {
		scope, ok := narrowestScopeTo(n.host.Network(), p.ID)
		return ok && scope == netaddr.ScopePrivate && n.canUseBootstrapPeer(p.ID)
	})
}

// isNearRelay reports whether this peer has a slot at the relay p, and reaches it at a private address.
func (n *Node) isNearRelay(p peer.ID) bool {
	scope, ok := narrowestScopeTo(n.host.Network(), p)
	return ok && scope == netaddr.ScopePrivate && n.host.ConnManager().IsProtected(p, reservationTag)
}

// The reasons for which a relay that carries content refuses that. An ErrRelayOnly may match one of them.
var (
	ErrRelayDailyLimit = relay.ErrDailyLimit
	ErrRelayBusy       = relay.ErrBusy
)

// addRelayRefusal adds the reason of the relay to an ErrRelayOnly.
func (n *Node) addRelayRefusal(p peer.ID, err error) error {
	if !errors.Is(err, ErrRelayOnly) {
		return err
	}
	for _, c := range n.host.Network().ConnsToPeer(p) {
		limit, _ := c.Stat().Extra[client.StatLimitData].(uint64)
		if refusal := relay.RefusalOf(limit); refusal != nil {
			return fmt.Errorf("%w, and %w", err, refusal)
		}
	}
	return err
}

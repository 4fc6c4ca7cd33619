package node

import (
	"context"
	"errors"
	"fmt"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/reach/liveness"
	"github.com/p2pshare/p2pshare/node/internal/reach/relay"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// circuitTransport is libp2p's transport for connections through relays. libp2p dials all addresses of a peer at
// once, but then tries only one of those through relays at a time. A relay that is offline, or a port that a firewall
// blocks, would use up the time of the others. So circuitTransport lets a relay try only after it has answered at any
// of its addresses. Its fields must be comparable, because libp2p uses it as the key of a map.
type circuitTransport struct {
	*client.Client
	host         host.Host
	checker      *liveness.Checker
	bootstrapper *bootstrapper
}

// addCircuitTransport lets the host dial and accept connections through relays. It replaces libp2p.EnableRelay.
func (n *Node) addCircuitTransport() error {
	swarm, ok := n.host.Network().(transport.TransportNetwork)
	if !ok {
		return errors.New("use relays: the host has no transports")
	}
	c, err := client.New(n.host, n.transports.Upgrader())
	if err == nil {
		err = swarm.AddTransport(circuitTransport{c, n.host, n.checker, n.bootstrapper})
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
	relay := netaddr.RelayOf(a)
	if relay.ID == "" {
		return t.Client.Dial(ctx, a, p)
	}

	relays := groupByRelay(t.host.Peerstore().Addrs(p))
	for _, other := range relays[relay.ID] {
		relay.Addrs = append(relay.Addrs, netaddr.RelayOf(other).Addrs...)
	}
	relay.Addrs = append(relay.Addrs, t.bootstrapper.addrsOf(relay.ID)...)

	if len(relays) > 1 { // the test costs a round trip
		t.checker.CloseSilent(ctx, relay.ID)
	}
	if err := t.host.Connect(ctx, relay); err != nil {
		return nil, fmt.Errorf("connect to relay: %w", err)
	}

	// The connection gets the address at which this peer really reaches the relay. Identify chooses by it which addresses of p
	// are believed, and reports it to p; see package punch.
	if used := remoteAddrOf(t.host, relay.ID); used != nil && !netaddr.Relayed(used) {
		a = used.Encapsulate(netaddr.CircuitVia(relay.ID))
	}
	return t.Client.Dial(ctx, a, p)
}

// The reasons for which a relay that carries content refuses that. An ErrRelayOnly may match one of them.
var (
	ErrRelayDailyLimit = relay.ErrDailyLimit
	ErrRelayBusy       = relay.ErrBusy
)

package node

import (
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/host/eventbus"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// Reachability returns whether other peers can dial this one from the internet. It is unknown until some
// other peers have tested it (AutoNAT).
func (n *Node) Reachability() network.Reachability { return n.addrs.readReachability() }

// readReachability returns what libp2p's event bus has reported last.
func (o *ownAddrs) readReachability() network.Reachability {
	said, err := o.host.EventBus().Subscribe(new(event.EvtLocalReachabilityChanged))
	if err != nil {
		return network.ReachabilityUnknown
	}
	defer said.Close()

	// The event bus delivers the last event in a goroutine, under a lock. Creating an emitter takes the same
	// lock, and so waits until the event has arrived.
	if after, err := o.host.EventBus().Emitter(new(event.EvtLocalReachabilityChanged)); err == nil {
		after.Close()
	}

	select {
	case e := <-said.Out():
		if e, ok := e.(event.EvtLocalReachabilityChanged); ok {
			return e.Reachability
		}
	default:
	}
	return network.ReachabilityUnknown
}

// setInitialReachability makes libp2p assume at the start that this peer is behind a NAT or a firewall, so that it gets
// a relay address in the first second. If this peer has a public address, setInitialReachability only sets the
// reachability to unknown, because home routers may block inbound IPv6. AutoNAT corrects wrong assumptions after 17 s.
func (o *ownAddrs) setInitialReachability() error {
	if o.Role != RolePeer || o.IsMock || !o.mayFindRelays() {
		return nil
	}

	assumed := network.ReachabilityPrivate
	if slices.ContainsFunc(o.host.Addrs(), manet.IsPublicAddr) {
		assumed = network.ReachabilityUnknown
	}
	return o.assumeReachability(assumed)
}

// updateReachabilityAndAddrs makes libp2p update and announce this peer's addresses. A peer that has lost its public
// address then looks for a relay.
func (o *ownAddrs) updateReachabilityAndAddrs() {
	if o.Role != RolePeer {
		return
	}

	reachable := o.readReachability()
	switch public := hasPublicAddr(o.host); {
	case !public && o.mayFindRelays():
		if reachable == network.ReachabilityPublic {
			o.lost.Store(true)
		}
		reachable = network.ReachabilityPrivate
	case public && o.lost.Swap(false) && reachable == network.ReachabilityPrivate:
		reachable = network.ReachabilityUnknown // the new address was not tested yet
	}

	if err := o.assumeReachability(reachable); err != nil {
		o.Log.Warn("this peer's addresses are not updated", "err", err)
	}
}

// mayFindRelays reports whether this peer is in a network that has relays.
func (o *ownAddrs) mayFindRelays() bool { return o.HasBootstrap || o.HasIPFS() }

// pushAddrs makes a bootstrap peer send its addresses to its devices now. libp2p reads them after each event about its
// reachability, and otherwise every five seconds.
func (o *ownAddrs) pushAddrs() {
	if err := o.assumeReachability(network.ReachabilityPublic); err != nil {
		o.Log.Debug("the new address is announced later", "err", err)
	}
}

// assumeReachability makes libp2p assume that this peer can, or can't, be dialled from the internet.
func (o *ownAddrs) assumeReachability(r network.Reachability) error {
	said, err := o.host.EventBus().Emitter(new(event.EvtLocalReachabilityChanged), eventbus.Stateful)
	if err != nil {
		return fmt.Errorf("announce own reachability: %w", err)
	}
	defer said.Close()
	return said.Emit(event.EvtLocalReachabilityChanged{Reachability: r})
}

// hasPublicAddr reports whether this peer has a public address of its own, not only the address of a relay.
func hasPublicAddr(h host.Host) bool {
	return slices.ContainsFunc(h.Addrs(), func(a ma.Multiaddr) bool { return manet.IsPublicAddr(a) && !netaddr.Relayed(a) })
}

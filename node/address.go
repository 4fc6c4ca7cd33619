package node

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// Via is the kind of route to a peer.
type Via = netaddr.Via

const (
	ViaLAN    = netaddr.ViaLAN    // over a private or loopback address
	ViaDirect = netaddr.ViaDirect // over a public address
	ViaRelay  = netaddr.ViaRelay  // through a relay; only some relays carry content
)

// ViaStream returns how the peer at the other end of s is reached.
func ViaStream(s network.Stream) Via { return netaddr.ViaConn(s.Conn()) }

// ViaIP returns how a peer at this address is reached.
func ViaIP(ip netip.Addr) Via {
	a, err := manet.FromIP(ip.AsSlice())
	if err != nil {
		return ViaDirect
	}
	return netaddr.ViaAddr(a)
}

// IPOf returns the IP address that a multiaddr begins with. An IPv4 address mapped into IPv6 is returned as
// IPv4.
func IPOf(a ma.Multiaddr) (netip.Addr, bool) { return netaddr.IPOf(a) }

// NetworkOf returns the network of a multiaddr's IP address: a /24 of IPv4 or a /48 of IPv6. Peers in the
// same network do not count as independent of each other. It returns the zero Prefix if the multiaddr has no
// IP address.
func NetworkOf(a ma.Multiaddr) netip.Prefix { return netaddr.NetworkOf(a) }

// IsPublic reports whether an address belongs to the public internet.
func IsPublic(a netip.Addr) bool { return netaddr.IsPublic(a) }

// IsLocal reports whether p has a private or loopback address.
func IsLocal(p peer.AddrInfo) bool { return netaddr.IsLocal(p) }

// Anywhere reports whether peers outside this machine's networks can probably dial one of addrs. This
// requires a public IPv4 address or a relay's address.
func Anywhere(addrs []ma.Multiaddr) bool { return netaddr.Anywhere(addrs) }

// HomeAddr returns this machine's private IPv4 address on the local network, or the zero Addr.
func HomeAddr() netip.Addr { return netaddr.HomeAddr() }

// LinkAddrs returns a few addresses for a p2pshare link, the most widely reachable first. Shortly
// after the start, the best addresses may still be missing; see AwaitReach.
func (n *Node) LinkAddrs() []ma.Multiaddr { return n.addrs.chooseForLink() }

// reachWait limits the wait for a relay or a forwarded port after the start.
const reachWait = 3 * time.Second

// AwaitReach waits until peers outside this machine's networks can probably dial this peer, but at most until
// three seconds after the listeners have opened. It returns early if neither port forwarding nor a relay can
// make this peer reachable.
func (n *Node) AwaitReach(ctx context.Context) {
	if !lifecycle.IsClosed(n.listeners.ready) {
		return
	}
	if n.cfg.Role != RolePeer || n.cfg.Offline || n.cfg.Host != nil || netaddr.OnlyLoopback(n.cfg.Listen) {
		return
	}
	news, err := n.host.EventBus().Subscribe(new(event.EvtLocalAddressesUpdated))
	if err != nil {
		return
	}
	defer news.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	patience.AfterFunc(time.Until(n.listeners.readyAt.Add(reachWait)), cancel)

	// Each variable is set to nil when its channel was closed, so that select ignores it.
	mapped, entered := n.addrs.ports.settled, n.bootstrapper.tried
	if !n.AsksRouter() {
		mapped = nil
	}
	for !netaddr.Anywhere(n.LinkAddrs()) && (mapped != nil || entered != nil) {
		select {
		case <-news.Out():
		case <-mapped:
			mapped = nil
		case <-entered:
			entered = nil
		case <-ctx.Done():
			return
		}
	}
}

// Rules for addresses that peers send to each other. Without them, the sender of an address could make the
// receiver dial an unrelated machine, or a machine on the receiver's local network.

// narrowestScopeTo returns the narrowest scope (loopback, private or public) of the direct connections to p. ok is
// false if there is no direct connection.
func narrowestScopeTo(on network.Network, p peer.ID) (s netaddr.ReachScope, ok bool) {
	for _, c := range on.ConnsToPeer(p) {
		if at, _, direct := netaddr.ScopeOf(c.RemoteMultiaddr()); direct {
			s = max(s, at)
			ok = true
		}
	}
	return s, ok
}

// isConnectedPrivately reports whether p is connected directly at an address that is not public.
func isConnectedPrivately(h host.Host, p peer.ID) bool {
	scope, ok := narrowestScopeTo(h.Network(), p)
	return ok && scope != netaddr.ScopePublic
}

// AddrsFor returns the addresses of p that this peer may send to asker. It selects those announced addresses
// of p whose IP address p also uses for a connection to this peer. An address must also be reachable from
// asker's network, so a peer on the internet gets no private addresses. Both p and asker must be connected
// directly.
func (n *Node) AddrsFor(asker, p peer.ID) []ma.Multiaddr {
	scope, ok := narrowestScopeTo(n.host.Network(), asker)
	if !ok {
		return nil
	}
	var seen []netip.Addr
	for _, c := range n.host.Network().ConnsToPeer(p) {
		if _, at, ok := netaddr.ScopeOf(c.RemoteMultiaddr()); ok {
			seen = append(seen, at)
		}
	}
	return slices.DeleteFunc(n.host.Peerstore().Addrs(p), func(a ma.Multiaddr) bool {
		s, at, ok := netaddr.ScopeOf(a)
		return !ok || s > scope || !slices.Contains(seen, at)
	})
}

// AcceptAddrs filters addresses that another peer (the argument teller) has sent. It keeps only addresses
// that are at least as widely reachable as that peer's own address. For example, it accepts only public
// addresses from a peer on the internet.
func (n *Node) AcceptAddrs(teller peer.ID, addrs []ma.Multiaddr) []ma.Multiaddr {
	scope, ok := narrowestScopeTo(n.host.Network(), teller)
	return slices.DeleteFunc(slices.Clone(addrs), func(a ma.Multiaddr) bool {
		s, _, plain := netaddr.ScopeOf(a)
		return !ok || !plain || s > scope
	})
}

package kademlia

import (
	"slices"

	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// mayEnterWANTable reports whether a peer may enter the wide DHT's table. A bootstrap peer is the network, whatever its address.
// Any other peer must announce a public address, or have been dialled at one.
func (r *DHT) mayEnterWANTable(d any, p peer.ID) bool {
	if r.IsEntry(p) || dht.PublicRoutingTableFilter(d, p) {
		return true
	}

	isDialledOnInternet := func(c network.Conn) bool {
		return netaddr.IsOnInternet(c.RemoteMultiaddr()) && c.Stat().Direction == network.DirOutbound
	}
	return slices.ContainsFunc(r.Host.Network().ConnsToPeer(p), isDialledOnInternet)
}

// filterWideAddrs returns the addresses that the wide DHT sends, stores and believes: public ones, and those through a
// bootstrap peer. Strangers are members of that DHT, and must not make this peer dial its own network. So a private address
// of a bootstrap peer is left out, and only its ID remains. Each device knows its own way there.
func (r *DHT) filterWideAddrs(addrs []ma.Multiaddr) (kept []ma.Multiaddr) {
	for _, a := range addrs {
		if manet.IsPublicAddr(a) {
			kept = append(kept, a)
			continue
		}

		relay := netaddr.RelayOf(a).ID
		if relay != r.Host.ID() && !r.IsEntry(relay) {
			continue
		}
		if byID := netaddr.CircuitVia(relay); !ma.Contains(kept, byID) {
			kept = append(kept, byID)
		}
	}
	return kept
}

// mayEnterLANTable reports whether a peer may enter the LAN DHT's table. It must be connected over the local network
// or loopback, or kad-dht must consider it local. Other customers of the same internet provider are refused,
// because they must not see what is shared only on the local network.
func mayEnterLANTable(d any, p peer.ID) bool {
	h, ok := d.(*dht.IpfsDHT)
	if !ok {
		return false
	}

	conns := h.Host().Network().ConnsToPeer(p)
	isOverLAN := func(c network.Conn) bool { return netaddr.ViaConn(c) == netaddr.ViaLAN }
	if slices.ContainsFunc(conns, isOverLAN) {
		return true
	}

	isOverCarrier := func(c network.Conn) bool {
		ip, _ := netaddr.IPOf(c.RemoteMultiaddr())
		return netaddr.CarrierSpace.Contains(ip)
	}
	return dht.PrivateRoutingTableFilter(d, p) && !slices.ContainsFunc(conns, isOverCarrier)
}

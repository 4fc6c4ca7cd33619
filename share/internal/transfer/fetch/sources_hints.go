package fetch

import (
	"context"
	"net/netip"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
)

// A hint is a peer that a source reports as another source. It comes from an untrusted peer, which could send
// the same hint to many downloading peers to flood a machine with dials. Therefore each download dials only
// few hints, and no machine twice.

const (
	// A source can report other sources (hints). hintsMax is how many of these peers one download dials.
	// HintsOfOneMax is how many of them may come from one source.
	hintsMax      = 32
	HintsOfOneMax = 8
	// hintHostsMax is how many IP addresses are dialled for one peer that a source has reported. This is
	// enough for IPv4 and IPv6.
	hintHostsMax = 2
)

// dropImplausibleAddrs removes the addresses that are not plausible for the source that reported them. That
// source must still be connected, because otherwise all addresses count as implausible.
func (ss *SourceSet) dropImplausibleAddrs(peers []peer.AddrInfo, by *Remote) {
	for i, p := range peers {
		peers[i].Addrs = ss.engine.node.AcceptAddrs(by.id, p.Addrs)
	}
}

// dialReportedPeers dials the peers that a source reported, after dropImplausibleAddrs has checked them.
func (ss *SourceSet) dialReportedPeers(ctx context.Context, peers []peer.AddrInfo, by *Remote) {
	for _, p := range peers {
		p.Addrs = ss.admitReportedPeer(by.id, p)
		if len(p.Addrs) > 0 {
			ss.offerPeer(ctx, p, fromHint)
		}
	}
}

// admitReportedPeer is called when a source has reported p as another source. It returns the addresses at which p may
// be dialled, or nil if p should not be dialled.
func (ss *SourceSet) admitReportedPeer(by peer.ID, p peer.AddrInfo) []ma.Multiaddr {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.candidates[p.ID] != nil || p.ID == ss.engine.node.ID() {
		return nil
	}
	return ss.hints.admitAddrs(by, p.ID, p.Addrs)
}

// hintCounter counts the peers that a download has dialled because a source reported them. The zero value is ready
// to use.
type hintCounter struct {
	count int
	by    map[peer.ID]int          // number of peers that each source has reported
	at    map[netip.Prefix]peer.ID // which peer was reported at each IPv4 address or IPv6 network
}

// admitAddrs counts a peer p that a source has reported. It returns the addresses of p that may be dialled, or
// nil if a limit is reached or another peer was reported at the same addresses.
func (c *hintCounter) admitAddrs(by peer.ID, p peer.ID, addrs []ma.Multiaddr) (admitted []ma.Multiaddr) {
	if c.count == hintsMax || c.by[by] == HintsOfOneMax {
		return nil
	}
	var hosts []netip.Prefix
	for _, a := range addrs {
		host, ok := hostIPPrefix(a)
		if !ok {
			continue
		}
		if who, taken := c.at[host]; taken && who != p && !host.Addr().IsLoopback() {
			continue // another peer was reported at this address, which is normal only on loopback
		}
		if !slices.Contains(hosts, host) {
			if len(hosts) == hintHostsMax {
				continue
			}
			hosts = append(hosts, host)
		}
		admitted = append(admitted, a)
	}
	if len(admitted) == 0 {
		return nil
	}
	if c.by == nil {
		c.by = map[peer.ID]int{}
		c.at = map[netip.Prefix]peer.ID{}
	}
	c.count++
	c.by[by]++
	for _, host := range hosts {
		c.at[host] = p
	}
	return admitted
}

// hostIPPrefix returns an IP prefix that identifies a machine: an IPv4 address, or an IPv6 /64 network, because a
// machine can use any address in its /64 network.
func hostIPPrefix(a ma.Multiaddr) (netip.Prefix, bool) {
	ip, ok := node.IPOf(a)
	if !ok {
		return netip.Prefix{}, false
	}
	bits := ip.BitLen()
	if ip.Is6() && !ip.IsLoopback() {
		bits = 64
	}
	host, err := ip.WithZone("").Prefix(bits)
	return host, err == nil
}

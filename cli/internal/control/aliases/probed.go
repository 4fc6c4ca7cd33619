package aliases

import (
	"net/netip"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/names"
)

// probedMax is how many addresses are returned for one name, which any number of devices may have.
const probedMax = 8

// RecordProbe remembers the addresses of the neighbors in a range that was just probed. Without multicast, the next command
// would not find them. A nil Book does nothing.
func (b *Book) RecordProbe(probed netip.Prefix) {
	if b == nil {
		return
	}
	for _, n := range b.cfg.Node.Neighbors() {
		b.recordAlias(n.ID, n.Alias)
		for _, a := range n.Addrs {
			if ip, ok := node.IPOf(a); ok && probed.Contains(ip) {
				b.recordProbedAddr(n.ID, ip)
				break
			}
		}
	}
}

func (b *Book) recordProbedAddr(p peer.ID, ip netip.Addr) {
	b.mu.Lock()
	defer b.mu.Unlock()
	i := slices.IndexFunc(b.entries, func(e entry) bool { return e.Peer == p })
	if i >= 0 && b.entries[i].Probed != ip {
		b.entries[i].Probed = ip
		chans.TrySend(b.unsaved, struct{}{})
	}
}

// ListProbedAddrs returns where probes have found the devices with a typed alias or ID, except those that are neighbors now.
func (b *Book) ListProbedAddrs(typed string) (addrs []netip.Addr) {
	neighbors := b.cfg.Node.Neighbors()
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, e := range slices.Backward(b.entries) {
		isMeant := names.IsTypedAlias(typed, e.Alias) || names.IsShortPeer(typed, e.Peer) || typed == e.Peer.String()
		if !isMeant || !e.Probed.IsValid() {
			continue
		}
		if !slices.ContainsFunc(neighbors, func(n node.Neighbor) bool { return n.ID == e.Peer }) {
			addrs = append(addrs, e.Probed)
		}
	}
	return addrs[:min(len(addrs), probedMax)]
}

package node

import (
	"context"
	"iter"
	"net/netip"
	"slices"

	"github.com/p2pshare/p2pshare/node/internal/lifecycle"
	"github.com/p2pshare/p2pshare/node/internal/localnet"
	"github.com/p2pshare/p2pshare/node/internal/netaddr"
)

// LocalNetwork is the local network of one interface. This type is an alias, with these fields:
//
//	Router     the hardware address of its router; empty if that is unknown, or does not tell this network from others
//	Subnets    its ranges of addresses, at least one; those of IPv4 come first
//	IsDirect   it is a cable between computers, or the bridge of the container in which this process runs
//	IsBridge   it is the bridge of that container
//	IsSilent   its router does not answer
//	IsPending  it has been without an answer from a router only for a moment, so it may be any network
type LocalNetwork = localnet.Network

// LocalNetworks returns the local networks that this machine is on, without those of tunnels and containers. The result is
// at most a second old, and must not be changed.
func (n *Node) LocalNetworks() []LocalNetwork {
	if n.cfg.Host != nil { // a mock network has no interfaces
		return nil
	}
	return n.localNetworks.Networks()
}

// Tunnels is like LocalNetworks for the subnets of tunnels, such as those of a VPN.
//
// It is for p2pshare itself, and may change.
func (n *Node) Tunnels() []netip.Prefix {
	if n.cfg.Host != nil {
		return nil
	}
	return n.localNetworks.Tunnels()
}

// WatchLocalNetworks yields LocalNetworks now and within seconds after each change, until ctx ends.
func (n *Node) WatchLocalNetworks(ctx context.Context) iter.Seq[[]LocalNetwork] {
	return func(yield func([]LocalNetwork) bool) {
		last := n.LocalNetworks()
		if !yield(last) || n.cfg.Host != nil {
			return
		}
		for lifecycle.Sleep(ctx, netaddr.LookEvery) == nil {
			now := n.LocalNetworks()
			if !slices.EqualFunc(now, last, LocalNetwork.Equal) && !yield(now) {
				return
			}
			last = now
		}
	}
}

// AnnouncesPublicAddr reports whether Config.Announce has an address at which the internet can reach this peer.
//
// It is for p2pshare itself, and may change.
func (n *Node) AnnouncesPublicAddr() bool { return Anywhere(n.cfg.Announce) }

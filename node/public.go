package node

import (
	"net/netip"
	"slices"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// IsOnPublicNetwork reports whether this machine has a public IPv4 address. It also works for a peer that is offline.
func (n *Node) IsOnPublicNetwork() bool {
	isPublic := func(subnet netip.Prefix) bool { return subnet.Addr().Is4() && netaddr.IsPublic(subnet.Addr()) }
	return slices.ContainsFunc(n.LocalNetworks(), func(network LocalNetwork) bool { return slices.ContainsFunc(network.Subnets, isPublic) })
}

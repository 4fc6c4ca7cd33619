package control

import (
	"net/netip"
	"slices"

	"github.com/p2pshare/p2pshare/share"
)

// listIncludedTunnels returns the subnets of the tunnels that are up, and count as part of this network for a share.
func (c *reachChecker) listIncludedTunnels(sh share.Share) []netip.Prefix {
	if sh.Scope.LANOnly {
		return nil
	}
	isDown := func(subnet netip.Prefix) bool { return !slices.Contains(c.node.Tunnels(), subnet) }
	return slices.DeleteFunc(share.TunnelsOf(sh.Area), isDown)
}

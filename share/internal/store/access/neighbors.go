package access

import (
	"net/netip"
	"slices"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

// ListRefusedSubnets returns the subnets of this machine in which a neighbor is refused a share only because its address is not
// private, as on a campus. isAll is true if that holds for every local network. The answers are those of Asker.Allows.
func (t *Terms) ListRefusedSubnets(share report.Share) (refused []netip.Prefix, isAll bool) {
	share.Scope = report.Scope{LANOnly: share.Scope.LANOnly} // the neighbor is one of those whom the share is for
	allows := func(via node.Via) bool {
		return Asker{Via: via, terms: t}.Allows(catalog.Record{Share: share, Own: true})
	}
	if !allows(node.ViaLAN) {
		return nil, false
	}

	isAll = true
	for _, n := range t.Now().Networks {
		if slices.ContainsFunc(n.Subnets, func(p netip.Prefix) bool { return allows(node.ViaIP(p.Addr())) }) {
			isAll = false
		} else {
			refused = append(refused, n.Subnets...)
		}
	}
	return refused, isAll && len(refused) > 0
}

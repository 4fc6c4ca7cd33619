package reach

import (
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

// GoesFar reports whether a peer tries to be reachable from other networks.
func GoesFar(n *node.Node) bool {
	usesPublicNetwork := n.HasIPFS() || n.HasMainline()
	return usesPublicNetwork || hasWayInFromAfar(n) || n.AsksRouter()
}

func hasWayInFromAfar(n *node.Node) bool {
	return n.BootstrapPeers() > 0 || n.Role() == node.RoleHelper || n.AnnouncesPublicAddr()
}

// ReachesFar reports whether a new share with this term could be downloaded from other networks, now or as soon as the
// servers that the user has chosen answer.
func (a *Areas) ReachesFar(t report.Term) bool {
	if a.Terms.Now().Judge(report.Share{Term: t}) == report.StandingNearby {
		return false
	}
	return a.sharesGoFar() || node.Anywhere(a.Node.LinkAddrs())
}

// sharesGoFar reports whether the user has chosen to make shares available to other networks. Unlike GoesFar, it is false
// for a peer that has entered a public network only to send or to download.
func (a *Areas) sharesGoFar() bool {
	if a.Node.HasIPFS() && a.Publisher.UsesIPFS() {
		return true
	}
	return hasWayInFromAfar(a.Node) || (a.Node.AsksRouter() && !a.Node.HasIPFS())
}

// RecordFarReach records that the user of a command is told that its shares can be downloaded from anywhere.
func (a *Areas) RecordFarReach(command string) error {
	if command == "" || a.Terms.Now().Commands[command].ReachedFar {
		return nil
	}
	a.Terms.SetReachedFar(command)
	return a.Catalog.PutFarCommand(command)
}

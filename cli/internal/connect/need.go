package connect

import (
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node"
)

// Need is what a command needs of a peer. It decides whether the running peer is good enough, and which kind of peer is
// started otherwise.
type Need struct {
	service api.Service // minimum service that a running peer must offer
	role    node.Role   // role of the peer to start if none is running
	groups  bool        // the peer must open its groups even if it is offline
	stays   bool        // the peer runs until it is stopped, so others can leave files there
	shares  bool        // the peer serves the recorded shares
	checks  bool        // the command reports on the running peer, so it compares all settings although it needs no network
}

// isMetBy reports whether a command can use a running peer. For a daemon, that only means that it can't replace that peer.
func (n Need) isMetBy(running api.Hello) bool {
	return running.Service >= n.service && !(n.stays && running.Temporary)
}

// The needs of the commands, from the least to the most.
var (
	// NeedHome is for a command that only uses the data directory. Its peer stays offline.
	NeedHome = Need{service: api.ServiceHome}
	// NeedStore is NeedHome with the replicas of groups.
	NeedStore = Need{service: api.ServiceHome, groups: true}
	// NeedStatus is NeedStore for a command that reports on the running peer.
	NeedStatus = Need{service: api.ServiceHome, groups: true, checks: true}
	// NeedNetwork is for a command that asks other peers.
	NeedNetwork = Need{service: api.ServiceNetwork, role: node.RoleVisitor}
	// NeedRestore is for the peer that restores sealed files. Unlike a visitor, it runs its groups.
	NeedRestore = Need{service: api.ServiceNetwork, role: node.RolePeer, groups: true}
	// NeedServing is for a command that answers other peers, without serving the recorded shares.
	NeedServing = Need{service: api.ServiceServing, role: node.RolePeer}
	// NeedSharing is NeedServing with the recorded shares.
	NeedSharing = Need{service: api.ServiceServing, role: node.RolePeer, shares: true}
	// NeedDaemon is NeedSharing for a peer that runs until it is stopped.
	NeedDaemon = Need{service: api.ServiceServing, role: node.RolePeer, shares: true, stays: true}
	// NeedHelper is NeedDaemon for a bootstrap peer.
	NeedHelper = Need{service: api.ServiceServing, role: node.RoleHelper, shares: true, stays: true}
)

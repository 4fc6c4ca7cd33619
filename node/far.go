package node

import (
	"slices"

	"github.com/libp2p/go-libp2p/core/network"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// FarReach says whether peers on other networks can reach this one.
type FarReach struct {
	Way    FarWay // how they find and dial this peer without knowing its address, or why they can't
	ByCode bool   // they find it by the code of an offer, and have a way in
	ByLink bool   // they can dial an address in its links
	// NeedsPunching is true if ByCode depends on their own routers, because this peer has neither an open port nor a relay
	// of its own. The relays of IPFS carry no files.
	NeedsPunching bool
}

// FarWay is the way from other networks to this peer, or the reason why there is none.
type FarWay int

const (
	FarNoDHT         FarWay = iota // Config.NoDHT is set
	FarUnwanted                    // this peer uses neither a public network nor bootstrap peers
	FarNoAnswer                    // no server of a DHT answers
	FarNoRoute                     // others can find this peer, but it has no address that they can dial
	FarMainline                    // only with a code, or as a known device
	FarRelay                       // this peer has a place at a relay
	FarDirect                      // this peer has a public address
	FarNearBootstrap               // only for those who have joined its bootstrap peer, of which it knows no public address
)

// FarReach returns what this peer knows now. It sends nothing.
func (n *Node) FarReach() FarReach {
	mainline := n.Mainline()
	absent, _ := n.Disconnected() // a first attempt that still runs has brought no relay either
	return judgeFarReach(farFacts{
		hasDHT:           n.HasDHT(),
		isWanted:         n.HasIPFS() || n.HasMainline() || n.BootstrapPeers() > 0,
		isInIPFS:         n.IPFSPeers() > 0,
		isInOwnDHT:       n.BootstrapPeers() > 0 && n.DHTPeers() > 0,
		hasNearBootstrap: n.HasNearBootstrapPeer(),
		meetsInMainline:  mainline.Nodes > 0,
		hasLostBootstrap: len(absent.Bootstrap) > 0 && n.DHTPeers()+n.IPFSPeers() == 0,
		tested:           n.Reachability(),
		addrs:            n.Addrs(),
		linkAddrs:        n.LinkAddrs(),
	})
}

// farFacts is what a peer knows about its connection to other networks.
type farFacts struct {
	hasDHT           bool
	isWanted         bool // it uses a public network or bootstrap peers
	isInIPFS         bool // a server of the IPFS network answers
	isInOwnDHT       bool // it has bootstrap peers, and a member of their DHT answers
	hasNearBootstrap bool // see Node.HasNearBootstrapPeer
	meetsInMainline  bool // codes and known devices work through Mainline
	hasLostBootstrap bool // its addresses may still name the bootstrap peers as relays for a moment
	tested           network.Reachability
	addrs, linkAddrs []ma.Multiaddr
}

func judgeFarReach(f farFacts) FarReach {
	way := f.findWay()
	byCode := way == FarMainline || way == FarRelay || way == FarDirect
	hasOwnRelay := f.isInOwnDHT && canBeDialedAtRelay(f.addrs)
	return FarReach{
		Way:           way,
		ByCode:        byCode,
		NeedsPunching: byCode && !hasOwnRelay && !f.hasOpenPort(),
		ByLink:        canBeDialedDirectly(f.linkAddrs) || (canBeDialedAtRelay(f.linkAddrs) && !f.hasLostBootstrap),
	}
}

func (f farFacts) hasOpenPort() bool {
	return canBeDialedDirectly(f.addrs) && f.tested != network.ReachabilityPrivate
}

func (f farFacts) findWay() FarWay {
	isFound := f.isInIPFS || f.isInOwnDHT
	switch {
	case !f.hasDHT:
		return FarNoDHT
	case !f.isWanted:
		return FarUnwanted
	case isFound && f.hasOpenPort():
		return FarDirect
	case isFound && canBeDialedAtRelay(f.addrs):
		return FarRelay
	case f.meetsInMainline:
		return FarMainline
	case f.isInOwnDHT && f.hasNearBootstrap:
		return FarNearBootstrap
	case isFound:
		return FarNoRoute
	}
	return FarNoAnswer
}

func canBeDialedDirectly(addrs []ma.Multiaddr) bool {
	return Anywhere(slices.DeleteFunc(slices.Clone(addrs), netaddr.Relayed))
}

func canBeDialedAtRelay(addrs []ma.Multiaddr) bool {
	return Anywhere(slices.DeleteFunc(slices.Clone(addrs), func(a ma.Multiaddr) bool { return !netaddr.Relayed(a) }))
}

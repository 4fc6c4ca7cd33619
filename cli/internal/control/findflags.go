package control

import (
	"net"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/cli/internal/control/health"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
)

// flagsToFindThisPeer returns the flags of p2pshare with which a peer with default settings finds this one by a code.
// They name every server, because any of them may be off when the code is used.
func (c *reachChecker) flagsToFindThisPeer() (flags []string) {
	n := c.node
	if n.HasMainline() {
		flags = slices.Concat([]string{"--internet"}, repeatFlag("--ipfs-peer", c.ipfsPeers), repeatFlag("--mainline-nodes", c.mainlineNodes))
	} else if n.HasIPFS() {
		flags = append([]string{"--ipfs"}, repeatFlag("--ipfs-peer", c.ipfsPeers)...)
	}
	if n.HasDHT() {
		flags = append(flags, repeatFlag("--bootstrap", slices.Concat(c.bootstrap, c.publicAddrsOfNearServers()))...)
	}
	if !n.FarReach().ByCode {
		flags = append(flags, c.flagsForNeighbors()...)
	}
	return flags
}

// flagsToFindShare is flagsToFindThisPeer for the name of a share. It names no server for a share that stays on this network.
func (c *reachChecker) flagsToFindShare(sh share.Share) []string {
	if sh.Scope.LANOnly || !sh.Area.IsZero() {
		return c.flagsForNeighbors()
	}
	return c.flagsToFindThisPeer()
}

func (c *reachChecker) flagsForNeighbors() []string {
	if c.node.LANStatus().Port == node.LANPortDefault {
		return nil
	}
	return repeatFlag("--peer", c.addrForNeighbors()) // unlike --lan-port, --peer also works beside a daemon
}

// publicAddrsOfNearServers returns HOST:PORT for the relays that this peer reaches at a private address, and others at a
// public one.
func (c *reachChecker) publicAddrsOfNearServers() (public []string) {
	for _, a := range c.node.LinkAddrs() {
		id, _ := a.ValueForProtocol(ma.P_P2P)
		relay, err := peer.Decode(id)
		if err != nil || a[1].Code() != ma.P_TCP || !manet.IsPublicAddr(a) {
			continue
		}
		hostPort := net.JoinHostPort(a[0].Value(), a[1].Value())
		dialed, isConnected := node.IPOf(c.node.AddrOf(relay))
		if isConnected && !node.IsPublic(dialed) && !slices.Contains(c.bootstrap, hostPort) {
			public = append(public, hostPort)
		}
	}
	return public
}

func repeatFlag(flag string, values []string) (flags []string) {
	for _, v := range values {
		flags = append(flags, flag, v)
	}
	return flags
}

// addrForNeighbors returns one value of --peer for other machines on the local network, or none if they can't connect.
func (c *reachChecker) addrForNeighbors() []string {
	addrs := slices.DeleteFunc(health.WithoutRelayAddrs(c.node.LinkAddrs()), manet.IsIPLoopback)
	if len(addrs) == 0 {
		return nil
	}
	home := node.HomeAddr()
	atHome := ma.FilterAddrs(addrs, func(a ma.Multiaddr) bool {
		ip, ok := node.IPOf(a)
		return ok && ip == home
	})
	addrs = append(atHome, addrs...)
	for _, a := range addrs {
		if _, hostPort, err := manet.DialArgs(a); err == nil && len(a) == 2 && a[1].Code() == ma.P_TCP {
			return []string{hostPort}
		}
	}
	return []string{addrs[0].String() + "/p2p/" + c.node.ID().String()}
}

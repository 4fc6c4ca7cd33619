package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/reach/relay"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// Connect dials p at the given and all known addresses, including those on the local network. If no address
// is known or none answers, it asks the DHTs for newer addresses. If p has no ID, it calls Learn first. ctx
// limits the time for all steps. The error matches ErrNoAnswer if nothing answers at p's addresses.
func (n *Node) Connect(ctx context.Context, p peer.AddrInfo) error {
	return n.connectPeer(ctx, p, n.dht != nil, n.dialer.connectAndIdentify)
}

// Dial is like Connect, but does not ask the DHTs for addresses. It is for callers that limit their DHT
// requests.
func (n *Node) Dial(ctx context.Context, p peer.AddrInfo) error {
	return n.connectPeer(ctx, p, false, n.host.Connect)
}

// connectPeer connects to p with the function dial, such as libp2p's host.Connect.
// If p has no ID, connectPeer calls Learn first.
func (n *Node) connectPeer(ctx context.Context, p peer.AddrInfo, askDHT bool, dial func(context.Context, peer.AddrInfo) error) (err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	p, err = n.Learn(ctx, p)
	if err != nil {
		return err
	}
	if p.ID == n.ID() {
		return Errorf("connect to %s: it is this device itself", p.ID)
	}
	p.Addrs = slices.Concat(p.Addrs, n.lan.network().Addrs(p.ID), n.lan.network().OutsiderAddrs(p.ID))
	defer n.rollCall.recordExclusion(ctx, p.ID)
	defer func() {
		loss := judgeAttempt(err, nil)
		err = n.losses.markLoss(p.ID, loss, n.meetings.explainDial(p.ID, n.keys.explainClosedRelay(p, err)))
	}()
	if n.Connected(p.ID) {
		return n.dialer.dialWithDHTFallback(ctx, p, askDHT, dial)
	}

	p.Addrs = append(p.Addrs, n.askForPrivateAddrs(ctx, p)...)
	return n.checker.DialAndExplain(ctx, p.ID, slices.Concat(p.Addrs, n.host.Peerstore().Addrs(p.ID)), func() error {
		return n.dialer.dialWithDHTFallback(ctx, p, askDHT, dial)
	})
}

// privateAddrsWait limits the question for private addresses, which takes one round trip.
const privateAddrsWait = 500 * time.Millisecond

// askForPrivateAddrs returns the private addresses of p, which the wide DHT does not carry. It only asks the bootstrap peers
// that this peer itself reaches at a private address, such as over a VPN. So the dial can begin with the direct ways.
func (n *Node) askForPrivateAddrs(ctx context.Context, p peer.AddrInfo) (private []ma.Multiaddr) {
	isRelayed := len(n.host.Network().ConnsToPeer(p.ID)) > 0
	if n.dht == nil || isRelayed || slices.ContainsFunc(slices.Concat(p.Addrs, n.host.Peerstore().Addrs(p.ID)), isPrivateAndDirect) {
		return nil
	}

	ctx, cancel := patience.WithTimeout(ctx, privateAddrsWait)
	defer cancel()

	for _, server := range n.bootstrapper.knownPeers() {
		if !isConnectedPrivately(n.host, server.ID) {
			continue
		}
		told, err := n.dht.AskForAddrs(ctx, server.ID, p.ID)
		if err != nil {
			n.log.Debug("a bootstrap peer has not named a peer's addresses", "peer", server.ID, "err", err)
		}
		private = append(private, ma.FilterAddrs(n.AcceptAddrs(server.ID, told), isPrivateAndDirect)...)
	}
	return private
}

func isPrivateAndDirect(a ma.Multiaddr) bool { return netaddr.IsPrivate(a) && !netaddr.Relayed(a) }

// AddrOf returns the remote address of a connection to p, or nil if p is not connected. It prefers a direct
// connection to a relayed one.
func (n *Node) AddrOf(p peer.ID) ma.Multiaddr { return remoteAddrOf(n.host, p) }

// remoteAddrOf is Node.AddrOf for a host.
func remoteAddrOf(h host.Host, p peer.ID) ma.Multiaddr {
	var addr ma.Multiaddr
	for _, c := range h.Network().ConnsToPeer(p) {
		if addr == nil || netaddr.ViaConn(c) != ViaRelay {
			addr = c.RemoteMultiaddr()
		}
	}
	return addr
}

type Conn struct {
	Peer      peer.ID
	Addr      ma.Multiaddr // the remote address
	Inbound   bool
	Via       Via
	Streams   int
	Opened    time.Time
	UserAgent string // as sent by the peer; untrusted text

	Mismatch KeyMismatch // why the peer is in another network; empty: it is in this one, as far as is known
	IsRelay  bool        // it is a bootstrap peer, or another relay
}

// Conns returns the open connections, in no particular order.
func (n *Node) Conns() []Conn {
	var conns []Conn
	for _, c := range n.host.Network().Conns() {
		stat := c.Stat()
		agent, _ := n.host.Peerstore().Get(c.RemotePeer(), "AgentVersion")
		name, _ := agent.(string)
		mismatch, _ := errors.AsType[KeyMismatch](n.keys.compareKeys(c.RemotePeer()))
		conns = append(conns, Conn{
			Peer: c.RemotePeer(), Addr: c.RemoteMultiaddr(), Inbound: stat.Direction == network.DirInbound,
			Via: netaddr.ViaConn(c), Streams: stat.NumStreams, Opened: stat.Opened, UserAgent: name,
			Mismatch: mismatch, IsRelay: n.Speaks(c.RemotePeer(), relay.Protocol),
		})
	}
	return conns
}

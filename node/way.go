package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// # The connection that content uses
//
// Two peers may have several connections at the same time: over their local network, over the internet, and
// through a relay. This file decides which of these connections content may use, and which is the best. To
// move content, open a stream with OpenContent, and another one when AwaitBetter returns nil.

const (
	// CarriedMin is the minimum number of bytes per connection that a relay must allow. Otherwise the relay
	// is not used for content. Relays that only arrange hole punches allow fewer.
	CarriedMin = 1 << 20
	// relayAfter is how long content waits for a hole punch before it uses a relay. Attempts to punch a hole
	// continue afterwards.
	relayAfter = 4 * time.Second
	// relayAfterGuess replaces relayAfter for a peer that does not know its public address.
	relayAfterGuess = time.Second
	// punchesFailedAfter is the age of a relayed connection from which content no longer waits.
	punchesFailedAfter = 3 * relayAfter
	// openTries is how many times OpenContent tries to open a stream.
	openTries = 3
)

// allowsFileTransfer reports whether content may be transferred over the connection c.
func (n *Node) allowsFileTransfer(c network.Conn) bool {
	limit, _ := c.Stat().Extra[client.StatLimitData].(uint64) // announced by the relay, in bytes for each direction
	return !netaddr.Relayed(c.RemoteMultiaddr()) || (!n.cfg.NoRelay && limit >= CarriedMin)
}

// routeRank returns the rank of a route; 0 is the best.
func routeRank(v Via) int {
	return slices.Index([]Via{ViaLAN, ViaDirect, ViaRelay}, v)
}

// bestContentConn returns the connection to p with the best route (see routeRank), or the oldest of several. It returns
// nil if no connection to p may carry content.
func (n *Node) bestContentConn(p peer.ID) network.Conn {
	conns := slices.DeleteFunc(n.host.Network().ConnsToPeer(p), func(c network.Conn) bool {
		return c.IsClosed() || !n.allowsFileTransfer(c)
	})
	if len(conns) == 0 {
		return nil
	}
	return slices.MinFunc(conns, func(a, b network.Conn) int {
		return cmp.Compare(routeRank(netaddr.ViaConn(a)), routeRank(netaddr.ViaConn(b)))
	})
}

// ContentVia returns the route that a transfer from p would use now. ok is false if content may not use any
// connection to p.
func (n *Node) ContentVia(p peer.ID) (via Via, ok bool) {
	if c := n.bestContentConn(p); c != nil {
		return netaddr.ViaConn(c), true
	}
	return "", false
}

func (n *Node) Connected(p peer.ID) bool { return isConnected(n.host, p) }

// isConnected reports whether h has a connection to p that no relay limits.
func isConnected(h host.Host, p peer.ID) bool {
	return h.Network().Connectedness(p) == network.Connected
}

// StreamsTo returns how many streams of a protocol this peer has opened to p.
func (n *Node) StreamsTo(p peer.ID, proto protocol.ID) (count int) {
	for _, c := range n.host.Network().ConnsToPeer(p) {
		for _, s := range c.GetStreams() {
			if s.Protocol() == proto && s.Stat().Direction == network.DirOutbound {
				count++
			}
		}
	}
	return count
}

// OpenContent opens a stream for a protocol that moves content. It uses the best connection to p. If this
// connection is new and leads through a relay, OpenContent first waits up to four seconds for a hole punch. Set
// OpenOptions.Relay to skip this wait, for example after a failed hole punch. Like Open, OpenContent may
// return ErrRelayOnly.
//
// The connection may close during the call, for example because a hole punch has opened two connections and
// only one is needed. OpenContent then tries again with another connection.
func (n *Node) OpenContent(ctx context.Context, p peer.ID, proto protocol.ID, o OpenOptions) (_ network.Stream, err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)
	for tries := 1; ; tries++ {
		s, err := n.tryOpenContent(ctx, p, proto, o)
		if LossOf(err) != ErrBroken || ctx.Err() != nil || tries == openTries {
			return s, n.addRelayRefusal(p, err)
		}
	}
}

// OpenAtOnce connects to p like Connect, even if a dial has just failed, and opens a stream like OpenContent. It waits for a
// hole punch only if the relay carries no content. Only use it for a few important peers.
func (n *Node) OpenAtOnce(ctx context.Context, p peer.AddrInfo, proto protocol.ID) (network.Stream, error) {
	if len(n.host.Network().ConnsToPeer(p.ID)) == 0 {
		if s, ok := n.host.Network().(*swarm.Swarm); ok {
			s.Backoff().Clear(p.ID)
		}
		if err := n.Connect(ctx, p); err != nil {
			return nil, err
		}
	}
	if n.Connected(p.ID) {
		return n.Open(ctx, p.ID, proto, OpenOptions{})
	}
	if err := n.keys.checkProtocolAllowed(p.ID, proto); err != nil {
		return nil, err
	}
	s, err := n.OpenContent(ctx, p.ID, proto, OpenOptions{Relay: true})
	hasOnlyUselessRelay := n.host.Network().Connectedness(p.ID) == network.Limited && n.bestContentConn(p.ID) == nil
	if errors.Is(err, context.DeadlineExceeded) && hasOnlyUselessRelay {
		err = n.addRelayRefusal(p.ID, ErrRelayOnly)
	}
	return s, err
}

func (n *Node) tryOpenContent(ctx context.Context, p peer.ID, proto protocol.ID, o OpenOptions) (network.Stream, error) {
	c := n.bestContentConn(p)
	if c == nil {
		s, err := n.Open(ctx, p, proto, OpenOptions{})
		if err == nil {
			return s, nil
		}
		c = n.bestContentConn(p)
		if c == nil && errors.Is(err, ErrRelayOnly) {
			c = n.switchToContentRelay(ctx, p)
		}
		if c == nil {
			return nil, err
		}
		o.Relay = true // all other routes have failed
	}
	mayGetDirect := time.Since(c.Stat().Opened) < punchesFailedAfter
	if netaddr.ViaConn(c) == ViaRelay && !o.Relay && mayGetDirect {
		wait := relayAfter
		if !n.punch.KnowsOwnAddr() {
			wait = relayAfterGuess + max(0, relayAfterGuess-time.Since(c.Stat().Opened)) // on a new connection, the other side begins
		}
		punching, cancel := patience.WithTimeout(ctx, wait)
		s, err := n.Open(punching, p, proto, OpenOptions{})
		cancel()
		if err == nil {
			return s, nil
		}
		c = n.bestContentConn(p)
		if c == nil || ctx.Err() != nil {
			return nil, cmp.Or(ctx.Err(), err)
		}
	}

	s, err := n.losses.watchOpened(n.openStreamOn(ctx, c, proto))
	return s, n.losses.markLoss(p, judgeAttempt(err, []network.Conn{c}), err)
}

func (n *Node) openStreamOn(ctx context.Context, c network.Conn, proto protocol.ID) (network.Stream, error) {
	ctx = network.WithAllowLimitedConn(ctx, "content")
	if len(n.host.Network().ConnsToPeer(c.RemotePeer())) == 1 {
		return n.host.NewStream(ctx, c.RemotePeer(), proto) // c is the only connection that libp2p can choose, and this call saves a round trip
	}
	s, err := c.NewStream(ctx)
	if err != nil {
		return nil, fmt.Errorf("open %s to %s: %w", proto, c.RemotePeer(), err)
	}
	stop := context.AfterFunc(ctx, func() { s.Reset() })
	defer stop()
	err = multistream.SelectProtoOrFail(proto, s)
	if err == nil {
		err = s.SetProtocol(proto)
	}
	if err != nil {
		s.Reset()
		return nil, fmt.Errorf("open %s to %s: %w", proto, c.RemotePeer(), cmp.Or(ctx.Err(), err))
	}
	return s, nil
}

// AwaitBetter returns nil as soon as there is a better route for content than the one that s uses: a direct
// connection instead of a relay, or the local network instead of the internet. If ctx ends first, it returns
// the error of ctx.
func (n *Node) AwaitBetter(ctx context.Context, s Stream) (err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	p := s.Peer()
	than := s.Via()
	opened := make(chan struct{}, 1)
	watch := &network.NotifyBundle{ConnectedF: func(_ network.Network, c network.Conn) {
		if c.RemotePeer() == p {
			lifecycle.Signal(opened)
		}
	}}
	n.host.Network().Notify(watch)
	defer n.host.Network().StopNotify(watch)
	if than == ViaRelay {
		insisting, stop := context.WithCancel(ctx)
		var punch sync.WaitGroup
		defer punch.Wait()
		defer stop()
		punch.Go(func() { n.punch.KeepTrying(insisting, p) })
	}
	for ctx.Err() == nil {
		near := n.lan.network().NextChange()
		if via, ok := n.ContentVia(p); (ok && routeRank(via) < routeRank(than)) || (than != ViaLAN && n.lan.findDialAddr(p) != nil) {
			return nil
		}
		select {
		case <-opened:
		case <-near:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

const (
	// otherRelaysMax is how many relays are tried besides the current one.
	otherRelaysMax = 3
	otherRelayWait = 4 * time.Second
)

// switchToContentRelay closes the relayed connections to p, and connects through other relays until it finds one that
// carries content. Call it if the current relay carries no content. It returns nil if there is no such relay.
//
// libp2p dials all addresses at once and keeps only one connection, so switchToContentRelay gives it the addresses of
// one relay at a time.
func (n *Node) switchToContentRelay(ctx context.Context, p peer.ID) network.Conn {
	if n.cfg.NoRelay || n.host.Network().Connectedness(p) != network.Limited {
		return nil
	}
	known := n.host.Peerstore().Addrs(p)
	defer n.host.Peerstore().AddAddrs(p, known, peerstore.TempAddrTTL)
	others := groupByRelay(known)
	for _, c := range n.host.Network().ConnsToPeer(p) {
		delete(others, netaddr.RelayOf(c.RemoteMultiaddr()).ID)
	}
	tried := 0
	for _, addrs := range others {
		tried++
		if tried > otherRelaysMax || ctx.Err() != nil {
			break
		}
		n.host.Peerstore().ClearAddrs(p)
		n.host.Network().ClosePeer(p)
		dialling, cancel := patience.WithTimeout(ctx, otherRelayWait)
		err := n.host.Connect(dialling, peer.AddrInfo{ID: p, Addrs: addrs})
		cancel()
		if err != nil {
			n.log.Debug("no way through another relay", "peer", p, "err", err)
			continue
		}
		if c := n.bestContentConn(p); c != nil {
			return c
		}
	}
	return nil
}

func groupByRelay(addrs []ma.Multiaddr) map[peer.ID][]ma.Multiaddr {
	by := map[peer.ID][]ma.Multiaddr{}
	for _, a := range addrs {
		if r := netaddr.RelayOf(a).ID; r != "" {
			by[r] = append(by[r], a)
		}
	}
	return by
}

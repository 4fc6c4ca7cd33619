package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// # The connection that content uses
//
// Two peers may have several connections at the same time: over their local network, over the internet, and
// through a relay. The type opener decides which of these connections content may use, and which is the best. To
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

// ContentVia returns the route that a transfer from p would use now. ok is false if content may not use any
// connection to p.
func (n *Node) ContentVia(p peer.ID) (via Via, ok bool) {
	if c := n.opener.bestContentConn(p); c != nil {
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
func (n *Node) OpenContent(ctx context.Context, p peer.ID, proto protocol.ID, o OpenOptions) (network.Stream, error) {
	return n.opener.openContent(ctx, p, proto, o)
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
	hasOnlyUselessRelay := n.host.Network().Connectedness(p.ID) == network.Limited && n.opener.bestContentConn(p.ID) == nil
	if errors.Is(err, context.DeadlineExceeded) && hasOnlyUselessRelay {
		err = n.opener.addRelayRefusal(p.ID, ErrRelayOnly)
	}
	return s, err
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
		punch.Go(func() { n.opener.punch.KeepTrying(insisting, p) })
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

func groupByRelay(addrs []ma.Multiaddr) map[peer.ID][]ma.Multiaddr {
	by := map[peer.ID][]ma.Multiaddr{}
	for _, a := range addrs {
		if r := netaddr.RelayOf(a).ID; r != "" {
			by[r] = append(by[r], a)
		}
	}
	return by
}

// Package liveness finds and closes connections that look open but are dead, and explains why a dial has
// failed. It never opens a libp2p connection itself.
//
// Start with Checker in alive.go. Connections that are blocked after a network outage are handled in
// renew.go, and unanswered dials in silence.go.
package liveness

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/event"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/protocol/ping"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/internal/discovery/kademlia"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/proxy"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"golang.org/x/sync/errgroup"
)

const (
	// aliveWait is how long a peer may take to answer a test before its connection counts as dead.
	aliveWait = 4 * time.Second
	// aliveBusyWait replaces aliveWait for a connection that moves content. On such a connection, the test
	// and its answer may wait behind megabytes of data on a slow line.
	aliveBusyWait = 30 * time.Second
	// aliveRelayWait replaces aliveWait for the direct connections of a peer that has just connected through
	// a relay. If they worked, the peer would not use a relay.
	aliveRelayWait = 2 * time.Second
	// aliveRoutineWait replaces aliveWait for tests that are made without a suspicion. They are frequent, so they
	// must not close a connection whose line is only full or loses a few packets.
	aliveRoutineWait = 10 * time.Second
	// aliveTests is how many connections are tested at the same time.
	aliveTests = 64
)

// Checker finds and closes dead connections of a host.
type Checker struct {
	host    host.Host
	log     *slog.Logger
	mock    bool // the host is on a mock network, so addresses can't be dialled directly
	machine netaddr.Machine
	// proxy covers addresses that must not be dialled directly. Its own answers would say nothing about a peer's machine.
	proxy *proxy.Proxy
	// movesContent reports whether a connection moves content, and so has more time to answer.
	movesContent func(network.Conn) bool
	silences     silenceProbes // dials without any answer
	slow         silenceProbes // failed dials that took longer than silenceAfter

	mu   sync.Mutex
	used map[network.Conn]bool // guarded by mu: connections that had a request since the last check for idle ones; nil unless CloseIdle runs
}

func New(h host.Host, mock bool, machine netaddr.Machine, through *proxy.Proxy, movesContent func(network.Conn) bool, log *slog.Logger) *Checker {
	return &Checker{host: h, log: log, mock: mock, machine: machine, proxy: through, movesContent: movesContent}
}

// CheckAllConns closes all dead connections.
func (n *Checker) CheckAllConns(ctx context.Context) {
	n.CheckConns(ctx, n.host.Network().Conns(), n.probeTimeout)
}

// EndDead closes the dead connections to p, within a few seconds.
func (n *Checker) EndDead(ctx context.Context, p peer.ID) {
	n.CheckConns(ctx, n.host.Network().ConnsToPeer(p), func(network.Conn) time.Duration { return aliveWait })
}

// CloseSilent is like EndDead, but waits longer. Call it if there is no sign that a connection is dead. It returns after
// one round trip if the connections work.
func (n *Checker) CloseSilent(ctx context.Context, p peer.ID) {
	if n.mock { // no connection on a mock network is dead
		return
	}
	n.CheckConns(ctx, n.host.Network().ConnsToPeer(p), func(c network.Conn) time.Duration { return max(n.probeTimeout(c), aliveRoutineWait) })
}

// PrepareRedial prepares a new dial to a peer whose connection was lost; see node.Node.Refresh.
func (n *Checker) PrepareRedial(ctx context.Context, p peer.ID) {
	n.EndDead(ctx, p)
	for _, c := range n.host.Network().ConnsToPeer(p) {
		if netaddr.Relayed(c.RemoteMultiaddr()) && c.Stat().Direction == network.DirOutbound {
			c.Close()
		}
	}
	if s, ok := n.host.Network().(*swarm.Swarm); ok {
		s.Backoff().Clear(p)
	}
}

func (n *Checker) probeTimeout(c network.Conn) time.Duration {
	if n.movesContent(c) {
		return aliveBusyWait
	}
	return aliveWait
}

// CheckConns checks whether connections still work, and closes those whose peers send nothing in time. It skips
// relayed connections, because they depend on the connection to the relay.
func (n *Checker) CheckConns(ctx context.Context, conns []network.Conn, maxWait func(network.Conn) time.Duration) {
	var tests errgroup.Group
	tests.SetLimit(aliveTests)
	for _, c := range conns {
		if netaddr.Relayed(c.RemoteMultiaddr()) {
			continue
		}
		tests.Go(func() error {
			if !probeConn(ctx, c, maxWait(c)) {
				n.log.Debug("closing a connection without answers", "peer", c.RemotePeer(), "addr", c.RemoteMultiaddr())
				c.Close()
			}
			return nil
		})
	}
	tests.Wait()
}

// probeConn sends a test on c, and reports whether anything arrives in time. Other data also counts, because
// on a slow line the answer may wait behind it. probeConn also returns true if ctx ends first, because then
// the state of c is unknown.
func probeConn(ctx context.Context, c network.Conn, within time.Duration) (maybeAlive bool) {
	before := transports.ReceivedBytes(c)
	asking, cancel := patience.WithTimeout(ctx, within)
	defer cancel()
	s, err := c.NewStream(asking)
	if err == nil {
		stop := context.AfterFunc(asking, func() { s.Reset() })
		defer stop()
		defer s.Reset()
		_, err = multistream.SelectOneOf([]protocol.ID{ping.ID}, s)
	}
	return err == nil || asking.Err() == nil || ctx.Err() != nil || transports.ReceivedBytes(c) > before
}

// WatchTwins runs until ctx ends. When another connection to a peer is opened, it tests the older
// connections. If the peer has moved to another network, these are dead, but libp2p would continue to use
// them.
func (n *Checker) WatchTwins(ctx context.Context) error {
	if n.mock { // no connection on a mock network is dead
		return nil
	}
	came := make(chan network.Conn, aliveTests) // when the channel is full, some connections are not tested
	watch := &network.NotifyBundle{ConnectedF: func(_ network.Network, c network.Conn) {
		if len(n.host.Network().ConnsToPeer(c.RemotePeer())) < 2 {
			return
		}
		chans.TrySend(came, c)
	}}
	n.host.Network().Notify(watch)
	defer n.host.Network().StopNotify(watch)
	var tests errgroup.Group
	defer tests.Wait()
	tests.SetLimit(aliveTests)
	for {
		select {
		case <-ctx.Done():
			return nil
		case c := <-came:
			tests.Go(func() error {
				n.closeDeadOlderConns(ctx, c)
				return nil
			})
		}
	}
}

// closeDeadOlderConns tests the peer's connections that are older than c, and closes those on which the peer
// does not answer.
func (n *Checker) closeDeadOlderConns(ctx context.Context, c network.Conn) {
	older := slices.DeleteFunc(n.host.Network().ConnsToPeer(c.RemotePeer()), func(o network.Conn) bool {
		return o == c || o.Stat().Opened.After(c.Stat().Opened)
	})
	maxWait := n.probeTimeout
	if netaddr.Relayed(c.RemoteMultiaddr()) && c.Stat().Direction == network.DirInbound {
		maxWait = func(network.Conn) time.Duration { return aliveRelayWait }
	}
	n.CheckConns(ctx, older, maxWait)
}

// unidentifiedWait is how long a connection stays open after the identify protocol has failed on it, so that
// a command that has just opened the connection can still send its request.
const unidentifiedWait = 2 * time.Second

// WatchUnidentified returns a function that runs until its ctx ends. That function closes connections on which libp2p's
// identify protocol has failed. libp2p does not repeat the protocol. Without its result, the DHTs don't know whether
// the peer is a server, and AutoRelay doesn't know whether it is a relay. The bootstrap loop and the next
// request dial the peer again.
//
// Call WatchUnidentified before the first dial, because it misses earlier failures. Always call the returned
// function, which ends the subscription.
func (n *Checker) WatchUnidentified() (run func(context.Context) error, err error) {
	sub, err := n.host.EventBus().Subscribe(new(event.EvtPeerIdentificationFailed))
	if err != nil {
		return nil, fmt.Errorf("watch failed identifies: %w", err)
	}
	return func(ctx context.Context) error {
		defer sub.Close()
		var ends sync.WaitGroup // at most one goroutine for each connection
		defer ends.Wait()
		for {
			select {
			case <-ctx.Done():
				return nil
			case e := <-sub.Out():
				failed := e.(event.EvtPeerIdentificationFailed)
				if !errors.As(failed.Reason, new(multistream.ErrNotSupported[protocol.ID])) { // identify may work on a new connection, unless the peer does not support it
					ends.Go(func() { n.closeUnidentifiedConns(ctx, failed.Peer) })
				}
			}
		}
	}, nil
}

// closeUnidentifiedConns closes the connections to p after unidentifiedWait, unless the protocols of p are known by
// then. A connection that moves content is closed later, when it no longer does.
func (n *Checker) closeUnidentifiedConns(ctx context.Context, p peer.ID) {
	for n.host.Network().Connectedness(p) != network.NotConnected {
		if lifecycle.Sleep(ctx, unidentifiedWait) != nil {
			return
		}
		if spoken, err := n.host.Peerstore().GetProtocols(p); err != nil || len(spoken) > 0 {
			return
		}
		for _, c := range n.host.Network().ConnsToPeer(p) {
			if !n.movesContent(c) {
				n.log.Debug("a connection is closed because its identify has failed", "peer", p, "addr", c.RemoteMultiaddr())
				c.Close()
			}
		}
	}
}

// idleLook is the time between two checks for idle connections. A connection is closed if two checks in a row
// find it idle.
const idleLook = 3 * time.Minute

// NoteUse records that a request is sent or answered over c. Most requests are so short that CloseIdle would not
// find their streams.
func (n *Checker) NoteUse(c network.Conn) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.used != nil {
		n.used[c] = true
	}
}

// takeUsedConns returns the connections that had a request since the last call.
func (n *Checker) takeUsedConns() map[network.Conn]bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	used := n.used
	n.used = map[network.Conn]bool{}
	return used
}

// CloseIdle closes unused connections until ctx ends. DHT lookups connect nearly all peers in a network with
// each other, and each connection costs a packet every seven seconds. A peer that needs a closed connection
// dials again.
//
// The function keep reports whether the connections to a peer must stay open even if they are idle.
func (n *Checker) CloseIdle(ctx context.Context, keep func(peer.ID) bool) error {
	var before []network.Conn
	n.takeUsedConns()
	for lifecycle.Sleep(ctx, idleLook) == nil {
		used := n.takeUsedConns()
		idle := slices.DeleteFunc(n.host.Network().Conns(), func(c network.Conn) bool {
			return used[c] || n.isInUse(c) || keep(c.RemotePeer())
		})
		for _, c := range idle {
			if slices.Contains(before, c) {
				c.Close()
			}
		}
		before = idle
	}
	return nil
}

// isInUse reports whether c is in use: it has a stream of a p2pshare protocol outside the DHTs, or the
// connection manager protects its peer, for example as a relay.
func (n *Checker) isInUse(c network.Conn) bool {
	known := n.host.ConnManager().GetTagInfo(c.RemotePeer())
	if (known != nil && known.Value > 0) || n.host.ConnManager().IsProtected(c.RemotePeer(), "") {
		return true
	}
	return slices.ContainsFunc(c.GetStreams(), func(s network.Stream) bool {
		return strings.HasPrefix(string(s.Protocol()), string(kademlia.ProtocolPrefix)+"/") && !slices.Contains(kademlia.Protocols, s.Protocol())
	})
}

// Package membership keeps outsiders out of a closed network, whose members share a secret Key. It decides which
// protocols a connected peer may use. The handlers of the protocols that are open to outsiders decide what these get.
//
// Anyone can connect to a member, so that codes and shares for one person keep working. On each new connection, both
// sides prove that they have the key. cli/manual/protocols-discovery.md describes this handshake.
//
// Begin with Gate in gate.go. streams.go applies its result to every stream, and identify.go hides the addresses of other
// members. libp2p's own private networks do not fit, because they exclude QUIC and admit no outsider at all.
package membership

import (
	"cmp"
	"context"
	"crypto/hmac"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/internal/streams/serving"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// Protocol is the handshake. Only members of closed networks support it.
const Protocol protocol.ID = "/p2pshare/network/1"

// handshakeMax limits one handshake, which needs a single round trip.
const handshakeMax = 10 * time.Second

// Standing is what the handshake has found out about a peer.
type Standing int

const (
	Unknown  Standing = iota // the peer is not connected, or has not completed a handshake
	Member                   // it has this peer's key
	OtherKey                 // it belongs to another closed network
	NoKey                    // it belongs to no closed network
)

// Gate knows which of the connected peers are members. Its methods are safe for concurrent use.
type Gate struct {
	key      Key
	handlers *serving.Handlers
	host     host.Host // set by Attach

	mu        sync.Mutex
	standings map[peer.ID]Standing // guarded by mu: connected peers for which a handshake has ended
	admitted  map[protocol.ID]bool // guarded by mu: the protocols that outsiders may use
	changed   chans.Bell           // rings when standings has changed
}

// New returns the gate of a peer whose key is not zero. Give its host the resource manager of GuardStreams, and call Attach
// before the host listens or dials.
func New(key Key, handlers *serving.Handlers) *Gate {
	g := &Gate{key: key, handlers: handlers, standings: map[peer.ID]Standing{}, admitted: map[protocol.ID]bool{}}
	g.AdmitOutsiders(harmlessProtocols...)
	return g
}

// Attach makes the gate check each new connection of h.
func (g *Gate) Attach(h host.Host) error {
	g.host = h
	h.SetStreamHandler(Protocol, func(s network.Stream) {
		g.handlers.Serve(s, func(context.Context) error { return g.answerHandshake(s) })
	})
	h.Network().Notify(&network.NotifyBundle{
		ConnectedF: func(_ network.Network, c network.Conn) {
			g.handlers.Spawn(func(ctx context.Context) { g.checkConn(ctx, c) })
		},
		DisconnectedF: func(_ network.Network, c network.Conn) { g.forgetIfDisconnected(c.RemotePeer()) },
	})
	return g.guardIdentify()
}

// AwaitStanding returns the standing of p. If p has just connected, it waits for the handshake.
func (g *Gate) AwaitStanding(ctx context.Context, p peer.ID) Standing {
	for {
		g.mu.Lock()
		standing, ended := g.standings[p]
		changed := g.changed.Next()
		g.mu.Unlock()
		if ended || !g.isConnected(p) || chans.Await(ctx, changed) != nil {
			return standing
		}
	}
}

// IsMember is AwaitStanding for callers without a context. It waits at most as long as a handshake may take.
func (g *Gate) IsMember(p peer.ID) bool {
	if g.Standing(p) == Member {
		return true
	}
	ctx, cancel := patience.WithTimeout(context.Background(), handshakeMax)
	defer cancel()
	return g.AwaitStanding(ctx, p) == Member
}

// Standing is like AwaitStanding, but does not wait.
func (g *Gate) Standing(p peer.ID) Standing {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.standings[p]
}

func (g *Gate) isConnected(p peer.ID) bool { return len(g.host.Network().ConnsToPeer(p)) > 0 }

// recordStanding stores the result of a handshake. Unknown does not replace an earlier result.
func (g *Gate) recordStanding(p peer.ID, found Standing) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.isConnected(p) {
		g.standings[p] = cmp.Or(found, g.standings[p])
		g.changed.Ring()
	}
}

func (g *Gate) forgetIfDisconnected(p peer.ID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.isConnected(p) {
		delete(g.standings, p)
		g.changed.Ring()
	}
}

// checkConn runs the handshake on a new connection. If the peer does not answer in time, it closes the connection, so that
// a member on a busy machine dials again and is not taken for an outsider.
func (g *Gate) checkConn(ctx context.Context, c network.Conn) {
	ctx, cancel := patience.WithTimeout(ctx, handshakeMax)
	defer cancel()
	found := g.startHandshake(ctx, c)
	if found == Unknown && ctx.Err() != nil && g.Standing(c.RemotePeer()) == Unknown {
		c.Close()
	}
	if found != Unknown || !c.IsClosed() { // the handshake on another connection may still succeed
		g.recordStanding(c.RemotePeer(), found)
	}
}

func (g *Gate) startHandshake(ctx context.Context, c network.Conn) Standing {
	s, err := c.NewStream(network.WithAllowLimitedConn(ctx, "network key"))
	if err != nil {
		return Unknown
	}
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if s.SetProtocol(Protocol) != nil {
		return Unknown
	}
	if err := multistream.SelectProtoOrFail(Protocol, s); errors.As(err, new(multistream.ErrNotSupported[protocol.ID])) {
		return NoKey
	} else if err != nil {
		return Unknown
	}
	found, _ := g.exchangeProofs(s, c) // after an error, found is Unknown
	return found
}

func (g *Gate) answerHandshake(s network.Stream) error {
	if err := s.SetDeadline(time.Now().Add(handshakeMax)); err != nil {
		return err
	}
	found, err := g.exchangeProofs(s, s.Conn())
	if err == nil {
		g.recordStanding(s.Conn().RemotePeer(), found)
	}
	return err
}

// exchangeProofs is the handshake, which is the same on both sides.
func (g *Gate) exchangeProofs(s io.ReadWriter, c network.Conn) (Standing, error) {
	if _, err := s.Write(g.key.computeProof(c.LocalPeer(), c.RemotePeer())); err != nil {
		return Unknown, err
	}
	proof := make([]byte, proofLen)
	if _, err := io.ReadFull(s, proof); err != nil {
		return Unknown, err
	}
	if !hmac.Equal(proof, g.key.computeProof(c.RemotePeer(), c.LocalPeer())) {
		return OtherKey, nil
	}
	return Member, nil
}

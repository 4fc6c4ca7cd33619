package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/internal/reach/punch"
	"github.com/p2pshare/p2pshare/node/internal/reach/relay"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// opener opens libp2p streams, and chooses the connection that content uses; see way.go. It owns the hole punches. Its methods
// are safe for concurrent use.
type opener struct {
	host    host.Host
	life    *Lifetime
	keys    *keyChecker
	losses  *lossTracker
	punch   *punch.Puncher
	noRelay bool // see Config.NoRelay
	log     *slog.Logger
}

// open implements Node.Open.
func (w *opener) open(ctx context.Context, p peer.ID, proto protocol.ID, o OpenOptions) (_ network.Stream, err error) {
	ctx, end, err := w.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)

	if err := w.keys.checkProtocolAllowed(p, proto); err != nil {
		return nil, err
	}

	conns := w.host.Network().ConnsToPeer(p)
	defer func() { err = w.losses.markLoss(p, judgeAttempt(err, conns), err) }()
	if o.Redial {
		ctx = network.WithForceDirectDial(ctx, "redial")
	}
	if o.Relay {
		return w.losses.watchOpened(w.host.NewStream(network.WithAllowLimitedConn(ctx, "metadata"), p, proto))
	}

	if w.host.Network().Connectedness(p) == network.Limited {
		err := w.punch.AwaitDirect(ctx, p)
		if errors.Is(err, ErrRelayOnly) {
			return nil, fmt.Errorf("no connection between the two networks: %w", err)
		}
		if err != nil {
			return nil, Errorf("open %s to %s: %w", proto, p, err)
		}
	}

	return w.losses.watchOpened(w.host.NewStream(ctx, p, proto))
}

// openContent implements Node.OpenContent.
func (w *opener) openContent(ctx context.Context, p peer.ID, proto protocol.ID, o OpenOptions) (_ network.Stream, err error) {
	ctx, end, err := w.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)

	for tries := 1; ; tries++ {
		s, err := w.tryOpenContent(ctx, p, proto, o)
		if LossOf(err) != ErrBroken || ctx.Err() != nil || tries == openTries {
			return s, w.addRelayRefusal(p, err)
		}
	}
}

func (w *opener) tryOpenContent(ctx context.Context, p peer.ID, proto protocol.ID, o OpenOptions) (network.Stream, error) {
	c := w.bestContentConn(p)
	if c == nil {
		s, err := w.open(ctx, p, proto, OpenOptions{})
		if err == nil {
			return s, nil
		}
		c = w.bestContentConn(p)
		if c == nil && errors.Is(err, ErrRelayOnly) {
			c = w.switchToContentRelay(ctx, p)
		}
		if c == nil {
			return nil, err
		}
		o.Relay = true // all other routes have failed
	}

	mayGetDirect := time.Since(c.Stat().Opened) < punchesFailedAfter
	if netaddr.ViaConn(c) == ViaRelay && !o.Relay && mayGetDirect {
		wait := relayAfter
		if !w.punch.KnowsOwnAddr() {
			wait = relayAfterGuess + max(0, relayAfterGuess-time.Since(c.Stat().Opened)) // on a new connection, the other side begins
		}

		punching, cancel := patience.WithTimeout(ctx, wait)
		s, err := w.open(punching, p, proto, OpenOptions{})
		cancel()
		if err == nil {
			return s, nil
		}
		c = w.bestContentConn(p)
		if c == nil || ctx.Err() != nil {
			return nil, cmp.Or(ctx.Err(), err)
		}
	}

	s, err := w.losses.watchOpened(w.openStreamOn(ctx, c, proto))
	return s, w.losses.markLoss(p, judgeAttempt(err, []network.Conn{c}), err)
}

// bestContentConn returns the connection to p with the best route (see routeRank), or the oldest of several. It returns
// nil if no connection to p may carry content.
func (w *opener) bestContentConn(p peer.ID) network.Conn {
	conns := slices.DeleteFunc(w.host.Network().ConnsToPeer(p), func(c network.Conn) bool {
		return c.IsClosed() || !w.allowsFileTransfer(c)
	})
	if len(conns) == 0 {
		return nil
	}
	return slices.MinFunc(conns, func(a, b network.Conn) int {
		return cmp.Compare(routeRank(netaddr.ViaConn(a)), routeRank(netaddr.ViaConn(b)))
	})
}

// allowsFileTransfer reports whether content may be transferred over the connection c.
func (w *opener) allowsFileTransfer(c network.Conn) bool {
	limit, _ := c.Stat().Extra[client.StatLimitData].(uint64) // announced by the relay, in bytes for each direction
	return !netaddr.Relayed(c.RemoteMultiaddr()) || (!w.noRelay && limit >= CarriedMin)
}

// routeRank returns the rank of a route; 0 is the best.
func routeRank(v Via) int {
	return slices.Index([]Via{ViaLAN, ViaDirect, ViaRelay}, v)
}

func (w *opener) openStreamOn(ctx context.Context, c network.Conn, proto protocol.ID) (network.Stream, error) {
	ctx = network.WithAllowLimitedConn(ctx, "content")
	if len(w.host.Network().ConnsToPeer(c.RemotePeer())) == 1 {
		return w.host.NewStream(ctx, c.RemotePeer(), proto) // c is the only connection that libp2p can choose, and this call saves a round trip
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
func (w *opener) switchToContentRelay(ctx context.Context, p peer.ID) network.Conn {
	if w.noRelay || w.host.Network().Connectedness(p) != network.Limited {
		return nil
	}

	known := w.host.Peerstore().Addrs(p)
	defer w.host.Peerstore().AddAddrs(p, known, peerstore.TempAddrTTL)
	others := groupByRelay(known)
	for _, c := range w.host.Network().ConnsToPeer(p) {
		delete(others, netaddr.RelayOf(c.RemoteMultiaddr()).ID)
	}

	tried := 0
	for _, addrs := range others {
		tried++
		if tried > otherRelaysMax || ctx.Err() != nil {
			break
		}

		w.host.Peerstore().ClearAddrs(p)
		w.host.Network().ClosePeer(p)
		dialling, cancel := patience.WithTimeout(ctx, otherRelayWait)
		err := w.host.Connect(dialling, peer.AddrInfo{ID: p, Addrs: addrs})
		cancel()
		if err != nil {
			w.log.Debug("no way through another relay", "peer", p, "err", err)
			continue
		}

		if c := w.bestContentConn(p); c != nil {
			return c
		}
	}
	return nil
}

// addRelayRefusal adds the reason of the relay to an ErrRelayOnly.
func (w *opener) addRelayRefusal(p peer.ID, err error) error {
	if !errors.Is(err, ErrRelayOnly) {
		return err
	}

	for _, c := range w.host.Network().ConnsToPeer(p) {
		limit, _ := c.Stat().Extra[client.StatLimitData].(uint64)
		if refusal := relay.RefusalOf(limit); refusal != nil {
			return fmt.Errorf("%w, and %w", err, refusal)
		}
	}
	return err
}

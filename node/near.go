package node

import (
	"context"
	"errors"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/internal/streams/serving"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
)

// A peer that is connected over the internet may appear on the local network, because one of the two machines
// has moved there. libp2p keeps the existing connection and does not dial a better one, but bulk connections
// can use the local network.

// ErrNoBulk is returned by OpenBulk and OpenNear if no bulk connection to the peer is possible. Use a libp2p
// stream instead.
var ErrNoBulk = transports.ErrNoBulk

var errOnlyForMembers = errors.New("this protocol is only for the members of a closed network")

// OpenNear opens a bulk connection over the local network to a peer that is connected over the internet. It
// returns ErrNoBulk if p was not heard on the local network since the last failed attempt, or is already
// connected over the local network. If p has no direct connection, OpenNear opens a libp2p connection
// instead, and also returns ErrNoBulk.
func (n *Node) OpenNear(ctx context.Context, p peer.ID, proto protocol.ID) (_ Stream, err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)
	addr := n.lan.findDialAddr(p)
	if addr == nil || !n.bulk.Available() {
		return nil, ErrNoBulk
	}
	if !netaddr.ConnectedDirectly(n.host.Network(), p) { // open a direct libp2p connection first, because p requires one for bulk connections
		ctx, cancel := context.WithTimeout(ctx, transports.BulkDialTimeout)
		defer cancel()
		if err := n.host.Connect(network.WithForceDirectDial(ctx, "near"), peer.AddrInfo{ID: p, Addrs: []ma.Multiaddr{addr}}); err != nil {
			n.lan.network().NoteUnreachable(p)
			return nil, err
		}
		return nil, ErrNoBulk
	}
	c, err := n.bulk.Dial(ctx, p, proto, addr)
	if err != nil {
		n.lan.network().NoteUnreachable(p)
		return nil, err
	}
	return watchedBulk{c, n.losses}, nil
}

// HandleBulk serves a protocol with fn over libp2p streams, like Handle, and over bulk connections, with
// separate limits. If there are too many bulk connections, an idle one is closed, or the new one if none is
// idle. One peer can have at most 24 inbound connections in total. Streams through a relay are refused,
// unless the relay carries content. Call HandleBulk before Run.
func (n *Node) HandleBulk(proto protocol.ID, streams, bulk HandlerConfig, fn func(context.Context, Stream) error) {
	n.Handle(proto, streams, func(ctx context.Context, s network.Stream) error {
		if !n.opener.allowsFileTransfer(s.Conn()) {
			return ErrRelayOnly
		}
		return fn(ctx, StreamOf(s))
	})
	n.bulk.Handle(proto, serving.HandlerConfig(bulk), func(ctx context.Context, c *transports.BulkConn) error {
		if !n.keys.allowsCaller(c.Peer(), proto) {
			return errOnlyForMembers
		}
		return fn(ctx, watchedBulk{c, n.losses})
	})
}

// OpenBulk opens a bulk connection to a peer that is already connected over libp2p, over TCP or else over QUIC. It takes at
// most five seconds. Only the first read shows whether the other side has accepted the connection. OpenBulk returns
// ErrNoBulk if no suitable address of p is known. The caller closes or resets the Stream.
func (n *Node) OpenBulk(ctx context.Context, p peer.ID, proto protocol.ID) (_ Stream, err error) {
	ctx, end, err := n.life.Use(ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)
	var c *transports.BulkConn
	if near := n.lan.findDialAddr(p); near != nil && netaddr.ConnectedDirectly(n.host.Network(), p) {
		c, err = n.bulk.Dial(ctx, p, proto, near)
	} else {
		c, err = n.bulk.Open(ctx, p, proto)
	}
	if err != nil {
		return nil, err
	}
	return watchedBulk{c, n.losses}, nil
}

// IsBulkOverQUIC reports whether a result of OpenBulk runs over QUIC, and not over TCP.
func IsBulkOverQUIC(s Stream) bool {
	c, isBulk := s.(watchedBulk)
	return isBulk && c.IsQUIC()
}

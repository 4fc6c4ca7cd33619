package node

import (
	"bufio"
	"context"
	"io"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify/pb"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/patience"
	"google.golang.org/protobuf/encoding/protodelim"
)

// identityBytesMax limits the answer to libp2p's identify protocol, which has a few KiB.
const identityBytesMax = 16 << 10

// connectAndIdentify connects to p, and makes sure that Speaks knows its protocols. libp2p asks for them only once on each
// connection, and gives up after five seconds. So a connection that has outlasted an interruption may lack them.
func (d *dialer) connectAndIdentify(ctx context.Context, p peer.AddrInfo) error {
	if err := d.host.Connect(ctx, p); err != nil || speaks(d.host, p.ID, identify.ID) {
		return err
	}

	ctx, cancel := patience.WithTimeout(ctx, dialTimeout)
	defer cancel()
	h, identifies := d.host.(interface{ IDService() identify.IDService })
	conns := d.host.Network().ConnsToPeer(p.ID)
	if !identifies || len(conns) == 0 {
		return nil
	}

	chans.Await(ctx, h.IDService().IdentifyWait(conns[0]))
	if speaks(d.host, p.ID, identify.ID) || d.askForProtocols(ctx, conns[0]) == nil {
		return nil
	}
	return ctx.Err() // nil if p has refused, because a peer need not support the protocol
}

func (d *dialer) askForProtocols(ctx context.Context, c network.Conn) error {
	s, err := c.NewStream(network.WithAllowLimitedConn(ctx, "identify"))
	if err != nil {
		return err
	}
	defer s.Reset()
	defer context.AfterFunc(ctx, func() { s.Reset() })()
	if err := multistream.SelectProtoOrFail(identify.ID, s); err != nil {
		return err
	}

	var answer pb.Identify
	if err := protodelim.UnmarshalFrom(bufio.NewReader(io.LimitReader(s, identityBytesMax)), &answer); err != nil {
		return err
	}
	return d.host.Peerstore().AddProtocols(c.RemotePeer(), protocol.ConvertFromStrings(answer.Protocols)...)
}

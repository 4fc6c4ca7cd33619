package punch

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/util"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify/pb"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// identifyMax is the size of the largest message in libp2p's identify protocol.
const identifyMax = 8 << 10

// askRelayForOwnAddr asks a relay for the address at which the relay sees this peer's listening port. transport is
// ma.P_TCP or ma.P_UDP. It opens its own connection from the listening port, because libp2p opens only one connection
// to a peer. This connection has a temporary identity. Otherwise the relay might use it to reach this peer.
func (s *observedAddrs) askRelayForOwnAddr(ctx context.Context, relay peer.AddrInfo, transport int) (ma.Multiaddr, error) {
	t, err := s.transports.NewTemporaryTransport(transport)
	if err != nil {
		return nil, err
	}
	c, err := t.Dial(ctx, relay.Addrs[0], relay.ID)
	if err != nil {
		return nil, fmt.Errorf("dial %s: %w", relay.Addrs[0], err)
	}
	var refusing sync.WaitGroup
	defer refusing.Wait()
	defer c.Close()
	refusing.Go(func() { // a relay in a closed network answers only after its handshake has failed
		for s, err := c.AcceptStream(); err == nil; s, err = c.AcceptStream() {
			s.Reset()
		}
	})
	if !s.usesListenPort(c.LocalMultiaddr()) {
		return nil, errors.New("the listener's port could not be dialled from")
	}
	stream, err := c.OpenStream(ctx)
	if err != nil {
		return nil, err
	}
	defer stream.Reset()
	if end, ok := ctx.Deadline(); ok {
		stream.SetDeadline(end)
	}
	defer context.AfterFunc(ctx, func() { stream.Reset() })()
	if err := multistream.SelectProtoOrFail[protocol.ID](identify.ID, stream); err != nil {
		return nil, err
	}
	in := util.NewDelimitedReader(stream, identifyMax)
	defer in.Close()
	var m pb.Identify
	if err := in.ReadMsg(&m); err != nil {
		return nil, err
	}
	at, err := ma.NewMultiaddrBytes(m.GetObservedAddr())
	if err != nil {
		return nil, err
	}
	if kind, _ := netaddr.PortOf(at); kind != transport || !netaddr.Punchable(at) {
		return nil, fmt.Errorf("it sees this device at %s", at)
	}
	return at, nil
}

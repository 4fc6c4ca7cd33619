package node

import (
	"context"
	"errors"
	"log/slog"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/p2pshare/p2pshare/node/internal/reach/liveness"
)

// dialer makes the connections of a host, and repeats the dials that have failed by chance. It owns the IDs that it has learnt
// for addresses. Its methods are safe for concurrent use.
type dialer struct {
	host      host.Host
	key       crypto.PrivKey
	checker   *liveness.Checker
	dialPlain dialFunc
	findPeer  func(context.Context, peer.ID) peer.AddrInfo // asks the DHTs; the result may have no addresses
	isOffline bool
	log       *slog.Logger

	learnt learntPeers
}

// dialWithDHTFallback dials p at its known addresses or, if these fail and askDHT is set, at those in the DHTs.
func (d *dialer) dialWithDHTFallback(ctx context.Context, p peer.AddrInfo, askDHT bool, dial func(context.Context, peer.AddrInfo) error) error {
	err := dial(ctx, p)
	if haveDialsCrossed(err) && pauseAfterCrossedDials(ctx) == nil {
		err = dial(ctx, p)
	}

	if s, ok := d.host.Network().(*swarm.Swarm); ok && errors.Is(err, swarm.ErrDialBackoff) && !d.checker.SlowRecently(p.ID) {
		// libp2p refuses to dial p for some seconds after a failed dial. That dial may have failed at once,
		// because p was just starting, or was made by a DHT lookup with a short timeout. So p may answer now.
		s.Backoff().Clear(p.ID)
		err = dial(ctx, p)
	}

	if err == nil || ctx.Err() != nil || !askDHT {
		return err
	}
	if found := d.findPeer(ctx, p.ID); len(found.Addrs) > 0 {
		return dial(ctx, found)
	}
	return err
}

// connectWithoutIdentify is libp2p's host.Connect, except that it does not wait until p has listed its protocols.
func (d *dialer) connectWithoutIdentify(ctx context.Context, p peer.AddrInfo) error {
	d.host.Peerstore().AddAddrs(p.ID, p.Addrs, peerstore.TempAddrTTL)
	_, err := d.host.Network().DialPeer(ctx, p.ID)
	return err
}

package transports

import (
	"context"
	"net"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// An address that the proxy covers is dialled only over TCP, through the proxy. QUIC and hole punches would bypass it.

// CanDial implements transport.Transport.
func (t *quicTransport) CanDial(a ma.Multiaddr) bool {
	return t.Transport.CanDial(a) && !t.proxy.CoversAddr(a)
}

// CanDial implements transport.Transport.
func (t *sharedTCP) CanDial(a ma.Multiaddr) bool {
	return t.TcpTransport.CanDial(a) || t.leavesNameToProxy(a)
}

// SkipResolve implements transport.SkipResolver. In a strict network, only the proxy can look up public names.
func (t *sharedTCP) SkipResolve(_ context.Context, a ma.Multiaddr) bool {
	return t.leavesNameToProxy(a)
}

func (t *sharedTCP) leavesNameToProxy(a ma.Multiaddr) bool {
	return len(a) == 2 && isTCP(a) && netaddr.HasHostName(a) && t.proxy.CoversAddr(a)
}

func (t *sharedTCP) dialThroughProxy(ctx context.Context, a ma.Multiaddr, p peer.ID) (_ transport.CapableConn, err error) {
	if punch, _, _ := network.GetSimultaneousConnect(ctx); punch {
		return nil, errNotPunched
	}
	scope, err := t.resources.OpenConnection(network.DirOutbound, true, a)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			scope.Done()
		}
	}()
	if err := scope.SetPeer(p); err != nil {
		return nil, err
	}
	c, err := t.proxy.DialAddr(ctx, &net.Dialer{KeepAlive: probesAfter}, a)
	if err != nil {
		return nil, err
	}
	return t.upgrader.Upgrade(ctx, t, c, network.DirOutbound, p, scope)
}

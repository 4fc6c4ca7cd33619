package transports

import (
	"context"
	"net"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/quic-go/quic-go"
	"go.uber.org/fx"
)

// QUICSocketsConstructor returns the argument of libp2p.QUICReuse with which listen opens the UDP sockets. That option
// drops libp2p's own guards against floods, so they are set here again. metrics may be nil.
func QUICSocketsConstructor(listen func(string, *net.UDPAddr) (net.PacketConn, error), metrics prometheus.Registerer) any {
	return func(reset quic.StatelessResetKey, token quic.TokenGeneratorKey, resources network.ResourceManager, life fx.Lifecycle) (*quicreuse.ConnManager, error) {
		options := guardSockets(listen, resources)
		if metrics != nil {
			options = append(options, quicreuse.EnableMetrics(metrics))
		}
		conns, err := quicreuse.NewConnManager(reset, token, options...)
		if err == nil {
			life.Append(fx.StopHook(conns.Close))
		}
		return conns, err
	}
}

func guardSockets(listen func(string, *net.UDPAddr) (net.PacketConn, error), resources network.ResourceManager) []quicreuse.Option {
	return []quicreuse.Option{
		quicreuse.OverrideListenUDP(listen),
		quicreuse.VerifySourceAddress(resources.VerifySourceAddress),
		quicreuse.ConnContext(func(ctx context.Context, caller *quic.ClientInfo) (context.Context, error) {
			return admitCaller(ctx, resources, caller.RemoteAddr)
		}),
	}
}

// admitCaller counts a connection against the limits before its handshake, and until ctx ends.
func admitCaller(ctx context.Context, resources network.ResourceManager, from net.Addr) (context.Context, error) {
	addr, _ := quicreuse.ToQuicMultiaddr(from, quic.Version1) // the limits for all addresses also apply to nil
	scope, err := resources.OpenConnection(network.DirInbound, false, addr)
	if err != nil {
		return ctx, err
	}
	context.AfterFunc(ctx, scope.Done)
	return network.WithConnManagementScope(ctx, scope), nil
}

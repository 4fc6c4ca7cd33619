package transports

import (
	"context"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// simulatedTCP is the only transport of a host on a simulated machine.
type simulatedTCP struct {
	machine   netaddr.Machine
	upgrader  transport.Upgrader
	resources network.ResourceManager

	mu     sync.Mutex
	listen []ma.Multiaddr // guarded by mu
}

// SimulatedConstructor returns the argument of libp2p.Transport that creates the TCP transport on a simulated machine.
func (s *Set) SimulatedConstructor(m netaddr.Machine) any {
	s.simulated = &simulatedTCP{machine: m}
	return func(u transport.Upgrader, rm network.ResourceManager) *simulatedTCP {
		s.upgrader = u
		s.simulated.upgrader = u
		s.simulated.resources = rm
		return s.simulated
	}
}

// SimulatedListenAddrs returns the listen addresses on a simulated machine. It also works while the host is being created.
func (s *Set) SimulatedListenAddrs() []ma.Multiaddr {
	s.simulated.mu.Lock()
	defer s.simulated.mu.Unlock()
	return slices.Clone(s.simulated.listen)
}

func (t *simulatedTCP) Protocols() []int { return []int{ma.P_TCP} }
func (t *simulatedTCP) Proxy() bool      { return false }

func (t *simulatedTCP) CanDial(a ma.Multiaddr) bool {
	return len(a) == 2 && a[0].Code() == ma.P_IP4 && isTCP(a)
}

func (t *simulatedTCP) Dial(ctx context.Context, a ma.Multiaddr, p peer.ID) (_ transport.CapableConn, err error) {
	kind, address, err := manet.DialArgs(a)
	if err != nil {
		return nil, err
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
	plain, err := t.machine.Dial(ctx, kind, address)
	if err != nil {
		return nil, err
	}
	c, err := manet.WrapNetConn(plain)
	if err != nil {
		return nil, err
	}
	return t.upgrader.Upgrade(ctx, t, c, network.DirOutbound, p, scope)
}

func (t *simulatedTCP) Listen(a ma.Multiaddr) (transport.Listener, error) {
	kind, address, err := manet.DialArgs(a)
	if err != nil {
		return nil, err
	}
	plain, err := t.machine.Listen(kind, address)
	if err != nil {
		return nil, err
	}
	l, err := manet.WrapNetListener(plain)
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.listen = append(t.listen, l.Multiaddr())
	return t.upgrader.UpgradeGatedMaListener(t, t.upgrader.GateMaListener(l)), nil
}

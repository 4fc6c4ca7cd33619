package transports

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/net/conngater"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/quic-go/quic-go"
)

// pathPair is a host with a path to another one.
type pathPair struct {
	strict, other host.Host
	set, otherSet *Set
	addr          ma.Multiaddr // of the path's socket
	closed        chan struct{}
}

type watchedSocket struct {
	*net.UDPConn
	closed chan struct{}
}

func (s watchedSocket) Close() error {
	err := s.UDPConn.Close()
	if err == nil {
		close(s.closed)
	}
	return err
}

func newQUICHost(t *testing.T, options ...libp2p.Option) (host.Host, *Set) {
	key, _, _ := crypto.GenerateEd25519Key(nil)
	set := New(key, nil)
	h, err := libp2p.New(append(options, libp2p.Identity(key), libp2p.Transport(QUICConstructor(set)), libp2p.DisableRelay(),
		libp2p.ListenAddrStrings("/ip4/127.0.0.1/udp/0/quic-v1"))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h, set
}

func newPathPair(t *testing.T, lingers time.Duration, options ...libp2p.Option) *pathPair {
	p := &pathPair{closed: make(chan struct{})}
	p.strict, p.set = newQUICHost(t, options...)
	p.other, p.otherSet = newQUICHost(t)
	socket, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	p.addr, _ = quicreuse.ToQuicMultiaddr(socket.LocalAddr(), quic.Version1)
	remote, _, _ := quicreuse.FromQuicMultiaddr(p.other.Addrs()[0])
	p.set.paths.lingers = lingers
	if err := p.set.AddPath(watchedSocket{socket, p.closed}, remote.AddrPort()); err != nil {
		t.Fatal(err)
	}
	return p
}

// ping opens one more connection from a host to the path, and reports whether the host behind that answers on it.
func (p *pathPair) ping(t *testing.T, from host.Host) error {
	c, err := from.Network().(*swarm.Swarm).TransportForDialing(p.addr).Dial(t.Context(), p.addr, p.strict.ID())
	if err != nil {
		return err
	}
	t.Cleanup(func() { c.Close() })
	_, err = c.AcceptStream() // a host identifies each connection that it has admitted
	return err
}

func TestAPathCarriesConnectionsInBothDirections(t *testing.T) {
	p := newPathPair(t, time.Hour)
	for range 2 { // the second time, after the connections were lost
		if err := p.strict.Connect(t.Context(), peer.AddrInfo{ID: p.other.ID(), Addrs: p.other.Addrs()}); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(p.ping(t, p.other), p.ping(t, p.other)); err != nil {
			t.Fatal(err)
		}
		conns := p.strict.Network().ConnsToPeer(p.other.ID())
		for _, c := range conns {
			if len(conns) != 3 || !c.LocalMultiaddr().Equal(p.addr) {
				t.Errorf("one of %d connections is at %s, want three at %s", len(conns), c.LocalMultiaddr(), p.addr)
			}
			c.Close()
		}
	}
	if ma.Contains(p.strict.Network().ListenAddresses(), p.addr) {
		t.Error("the host lists the path as a listener")
	}
	p.strict.Close()
	<-p.closed
}

func TestAPathEndsOnlyAfterItsLastConnection(t *testing.T) {
	p := newPathPair(t, time.Hour)
	if err := p.ping(t, p.other); err != nil {
		t.Fatal(err)
	}
	path := p.set.paths.find(p.other.Addrs()[0])
	measureAfterAnHour := func() time.Duration {
		path.mu.Lock()
		path.lastUsed = time.Now().Add(-time.Hour)
		path.mu.Unlock()
		return path.measureIdleTime()
	}
	if measureAfterAnHour() >= time.Hour {
		t.Error("a path with a connection is idle")
	}
	p.strict.Network().ClosePeer(p.other.ID())
	path.measureIdleTime() // notices the end
	if measureAfterAnHour() < time.Hour {
		t.Error("a path without connections is in use")
	}
	<-newPathPair(t, time.Millisecond).closed
}

type fullResources struct {
	network.NullResourceManager
	isFull atomic.Bool
}

func (r *fullResources) OpenConnection(network.Direction, bool, ma.Multiaddr) (network.ConnManagementScope, error) {
	if r.isFull.Load() {
		return nil, network.ErrResourceLimitExceeded
	}
	return &network.NullScope{}, nil
}

func TestAPathHasTheGuardsOfItsHost(t *testing.T) {
	gater, _ := conngater.NewBasicConnectionGater(nil)
	resources := &fullResources{}
	p := newPathPair(t, time.Hour, libp2p.ConnectionGater(gater), libp2p.ResourceManager(resources))
	stranger, _ := newQUICHost(t)
	if p.ping(t, stranger) == nil {
		t.Error("a connection from another address was admitted")
	}
	gater.BlockPeer(p.other.ID())
	if p.ping(t, p.other) == nil {
		t.Error("the gater was not asked")
	}
	gater.UnblockPeer(p.other.ID())
	resources.isFull.Store(true)
	if p.ping(t, p.other) == nil {
		t.Error("the resource manager was not asked")
	}
	resources.isFull.Store(false)
	if err := p.ping(t, p.other); err != nil {
		t.Error(err)
	}
}

package transports

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/quic-go/quic-go"
)

// A path is a further UDP socket that alone reaches one remote address, because only it has a hole in a strict NAT. It
// has a QUIC transport of its own, with the host's key and guards. The host dials that address through it, and accepts
// its connections, but does not list it as a listener, because it is of no use to any other peer.

// pathLingers is how long a path outlives its last connection. The routers remember it for about so long, and a lost
// connection can come back meanwhile.
const pathLingers = time.Minute

// paths has the paths of one host.
type paths struct {
	// newTransport returns a transport that has only this socket. The closer closes that too.
	newTransport func(net.PacketConn) (transport.Transport, bulkSockets, io.Closer, error)
	lingers      time.Duration
	accepted     chan transport.CapableConn // the host's QUIC listeners take them
	running      sync.WaitGroup

	mu       sync.Mutex // guards the fields below
	open     []*path    // the newest last
	isClosed bool
}

type path struct {
	transport.Transport
	udp    bulkSockets
	remote ma.Multiaddr
	end    context.CancelFunc

	mu       sync.Mutex // guards the fields below
	conns    []pathConn
	lastUsed time.Time
}

// pathConn is a libp2p connection or a bulk connection.
type pathConn interface{ IsClosed() bool }

func (s *Set) newPaths(key crypto.PrivKey, gater connmgr.ConnectionGater, resources network.ResourceManager) *paths {
	newTransport := func(socket net.PacketConn) (transport.Transport, bulkSockets, io.Closer, error) {
		var reset quic.StatelessResetKey
		var token quic.TokenGeneratorKey
		rand.Read(reset[:])
		rand.Read(token[:])
		conns, err := quicreuse.NewConnManager(reset, token, guardSockets(listenOnce(socket), resources)...)
		if err != nil {
			return nil, nil, nil, err
		}
		t, err := newQUICTransport(key, conns, nil, gater, resources)
		if err != nil {
			conns.Close()
		}
		return t, sharedUDP{conns, s}, conns, err
	}
	return &paths{newTransport: newTransport, lingers: pathLingers, accepted: make(chan transport.CapableConn)}
}

func listenOnce(socket net.PacketConn) func(string, *net.UDPAddr) (net.PacketConn, error) {
	var isTaken atomic.Bool
	return func(string, *net.UDPAddr) (net.PacketConn, error) {
		if isTaken.Swap(true) {
			return nil, errors.New("a path has only one socket")
		}
		return socket, nil
	}
}

// AddPath makes the host use socket for all QUIC connections with remote, in both directions. It closes the socket a
// minute after the last of them, or with the host. After an error, the caller closes it.
func (s *Set) AddPath(socket net.PacketConn, remote netip.AddrPort) error {
	if s.paths == nil {
		return errors.New("this peer has a host of its own")
	}
	return s.paths.add(socket, remote)
}

func (ps *paths) add(socket net.PacketConn, remote netip.AddrPort) error {
	here, errHere := quicreuse.ToQuicMultiaddr(socket.LocalAddr(), quic.Version1)
	there, errThere := quicreuse.ToQuicMultiaddr(net.UDPAddrFromAddrPort(remote), quic.Version1)
	if err := errors.Join(errHere, errThere); err != nil {
		return err
	}
	t, udp, closer, err := ps.newTransport(socket)
	if err != nil {
		return err
	}
	p := &path{Transport: t, udp: udp, remote: there, lastUsed: time.Now()}
	listener, err := p.listen(here)
	if err != nil {
		return errors.Join(err, closer.Close())
	}
	ctx, end := context.WithCancel(context.Background()) // ends at the latest in close
	p.end = end
	serve := func() {
		defer closer.Close()
		defer ps.remove(p)
		ps.serve(ctx, p, listener)
	}
	if !ps.startUnlessClosed(p, serve) {
		end()
		return errors.Join(net.ErrClosed, listener.Close(), closer.Close())
	}
	return nil
}

func (ps *paths) startUnlessClosed(p *path, serve func()) (hasStarted bool) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if !ps.isClosed {
		ps.open = append(ps.open, p)
		ps.running.Go(serve)
	}
	return !ps.isClosed
}

func (ps *paths) remove(p *path) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.open = slices.DeleteFunc(ps.open, func(other *path) bool { return other == p })
}

// serve accepts the connections of a path until that is unused, or until ctx ends.
func (ps *paths) serve(ctx context.Context, p *path, listener transport.Listener) {
	var accepting sync.WaitGroup
	accepting.Go(func() { ps.acceptConns(ctx, p, listener) })
	look := time.Tick(ps.lingers / 10)
	for ctx.Err() == nil && p.measureIdleTime() < ps.lingers {
		chans.Await(ctx, look)
	}
	p.end()
	listener.Close()
	accepting.Wait()
}

func (ps *paths) acceptConns(ctx context.Context, p *path, listener transport.Listener) {
	for {
		c, err := listener.Accept()
		if err != nil {
			return
		}
		if !p.admit(c, c.RemoteMultiaddr()) {
			c.Close()
			continue
		}
		select {
		case ps.accepted <- c:
		case <-ctx.Done():
			c.Close()
		}
	}
}

// find returns the newest path to an address, or nil.
func (ps *paths) find(remote ma.Multiaddr) *path {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range slices.Backward(ps.open) {
		if p.remote.Equal(remote) {
			return p
		}
	}
	return nil
}

func (ps *paths) close() {
	ps.mu.Lock()
	ps.isClosed = true
	for _, p := range ps.open {
		p.end()
	}
	ps.mu.Unlock()
	ps.running.Wait()
}

func (p *path) listen(at ma.Multiaddr) (transport.Listener, error) {
	return listenWithBulk(p.Transport, p.udp, at, func(c quicCaller) bool { return p.admit(c, c.remoteAddr()) })
}

// admit tracks an inbound connection, unless it is from another address than the path's.
func (p *path) admit(c pathConn, from ma.Multiaddr) (isAdmitted bool) {
	if !from.Equal(p.remote) {
		return false
	}
	p.trackConn(c)
	return true
}

func (p *path) Dial(ctx context.Context, a ma.Multiaddr, id peer.ID) (transport.CapableConn, error) {
	c, err := p.Transport.Dial(ctx, a, id)
	if err == nil {
		p.trackConn(c)
	}
	return c, err
}

func (p *path) trackConn(c pathConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = append(p.conns, c)
}

// measureIdleTime returns for how long its calls have found no connection.
func (p *path) measureIdleTime() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.conns) > 0 {
		p.lastUsed = time.Now()
	}
	p.conns = slices.DeleteFunc(p.conns, pathConn.IsClosed)
	return time.Since(p.lastUsed)
}

// pathListener is a QUIC listener of the host that also returns the connections of the paths.
type pathListener struct {
	transport.Listener
	paths *paths
	own   chan acceptResult // of the running call of Listener.Accept; nil: there is none
}

type acceptResult struct {
	conn transport.CapableConn
	err  error
}

// Accept relies on libp2p, which calls it from one goroutine until it returns an error.
func (l *pathListener) Accept() (transport.CapableConn, error) {
	if l.own == nil {
		own := make(chan acceptResult, 1)
		l.own = own
		go func() { // ends when the listener is closed
			c, err := l.Listener.Accept()
			own <- acceptResult{c, err}
		}()
	}
	select {
	case r := <-l.own:
		l.own = nil
		return r.conn, r.err
	case c := <-l.paths.accepted:
		return c, nil
	}
}

// Package transports adapts libp2p's TCP and QUIC transports: it adds the certificates, buffers and limits
// that p2pshare needs. It also has bulk connections, which move content without a multiplexer. It does not
// choose addresses or peers.
//
// Start with Set in transports.go, which creates the transports, and Bulk in bulk*.go. The layers of a TCP
// connection are in tls.go, record.go and muxer.go. The dials of a hole punch are in punch.go, and those
// through a proxy in proxied.go. quic_paths.go has the further sockets of a peer behind a strict NAT.
package transports

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/pnet"
	"github.com/libp2p/go-libp2p/core/sec"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/net/upgrader"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/libp2p/go-libp2p/p2p/transport/tcp"
	"github.com/libp2p/go-libp2p/p2p/transport/tcpreuse"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/p2pshare/p2pshare/node/internal/streams/proxy"
)

// Set creates the TCP and QUIC transports of one libp2p host. It stays empty if node.Config.Host is set.
type Set struct {
	key   crypto.PrivKey
	proxy *proxy.Proxy
	tcp   *sharedTCP
	// simulated replaces all other transports on a simulated machine.
	simulated *simulatedTCP
	// newQUIC returns another transport on the host's UDP sockets. A field or method with a *quicreuse.ConnManager
	// would make each package that uses a node.Node compile the generic types of quic-go again.
	newQUIC func(crypto.PrivKey) (transport.Transport, error)
	paths   *paths

	udp          bulkSockets // of the host's listeners
	quicCallers  chan quicCaller
	bulkIdentity func() (tlsIdentity, error)

	upgrader transport.Upgrader
}

// New returns an empty Set. through is nil if there is no proxy.
func New(key crypto.PrivKey, through *proxy.Proxy) *Set {
	identity := sync.OnceValues(func() (tlsIdentity, error) { return newTLSIdentity(key) })
	return &Set{key: key, proxy: through, quicCallers: make(chan quicCaller), bulkIdentity: identity}
}

// NewTCP creates the TCP transport. It is an argument of libp2p.Transport.
func (s *Set) NewTCP(u transport.Upgrader, rm network.ResourceManager, shared *tcpreuse.ConnMgr) (*sharedTCP, error) {
	if shared != nil { // this is the main host; AutoNAT creates a second one, which does not listen
		s.upgrader, u = u, patientUpgrader{u}
		shared = tcpreuse.NewConnMgr(tcpreuse.EnvReuseportVal, u)
	}
	plain, err := tcp.NewTCPTransport(u, rm, shared)
	t := &sharedTCP{TcpTransport: plain, upgrader: u, resources: rm, proxy: s.proxy, shared: shared, listeners: map[string]*tcpreuse.ConnMgr{}}
	if shared != nil {
		s.tcp = t
	}
	return t, err
}

// Upgrader returns the host's upgrader, which further transports need.
func (s *Set) Upgrader() transport.Upgrader { return s.upgrader }

// QUICConstructor returns the argument of libp2p.Transport that creates the QUIC transport of s.
func QUICConstructor(s *Set) any {
	return func(key crypto.PrivKey, m *quicreuse.ConnManager, psk pnet.PSK, g connmgr.ConnectionGater, rm network.ResourceManager) (*quicTransport, error) {
		paths := s.newPaths(key, g, rm)
		udp := sharedUDP{m, s}
		if key.Equals(s.key) { // this is the main host; AutoNAT's second host has another key
			s.paths = paths
			s.udp = udp
			s.newQUIC = func(key crypto.PrivKey) (transport.Transport, error) { return newQUICTransport(key, m, nil, nil, rm) }
		}
		t, err := newQUICTransport(key, m, psk, g, rm)
		return &quicTransport{t, s.proxy, paths, udp}, err
	}
}

// listenForBulkConns returns a listener for bulk connections to one of the host's listen addresses, or nil if that
// address is not for TCP. libp2p connections use the same port, but do not begin with a TLS handshake.
func (s *Set) listenForBulkConns(a ma.Multiaddr) (transport.GatedMaListener, error) {
	if s.tcp == nil {
		return nil, nil
	}
	s.tcp.mu.Lock()
	shared := s.tcp.listeners[a.String()]
	s.tcp.mu.Unlock()
	if shared == nil {
		return nil, nil
	}
	return shared.DemultiplexedListen(a, tcpreuse.DemultiplexedConnType_TLS)
}

// sharedTCP is libp2p's TCP transport. Its listeners also accept bulk connections.
type sharedTCP struct {
	*tcp.TcpTransport
	upgrader  transport.Upgrader
	resources network.ResourceManager
	proxy     *proxy.Proxy
	shared    *tcpreuse.ConnMgr

	mu        sync.Mutex
	listeners map[string]*tcpreuse.ConnMgr // guarded by mu; the keys are listen addresses
}

func (t *sharedTCP) Listen(a ma.Multiaddr) (transport.Listener, error) {
	shared := t.shared
	l, err := t.TcpTransport.Listen(a)
	if port, _ := a.ValueForProtocol(ma.P_TCP); port == "0" && errors.Is(err, tcpreuse.ErrListenerExists) {
		// A ConnMgr allows only one listener with port 0 for each IP address, so create another ConnMgr.
		shared = tcpreuse.NewConnMgr(tcpreuse.EnvReuseportVal, t.upgrader)
		other, otherErr := tcp.NewTCPTransport(t.upgrader, t.resources, shared)
		if otherErr != nil {
			return nil, otherErr
		}
		l, err = other.Listen(a)
	}
	if err == nil && shared != nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.listeners[l.Multiaddr().String()] = shared
	}
	return l, err
}

// NewTemporaryTransport returns a transport that dials from the listeners' ports, but with a new temporary identity. code
// is ma.P_TCP or ma.P_UDP.
func (s *Set) NewTemporaryTransport(code int) (transport.Transport, error) {
	if s.newQUIC == nil || s.tcp == nil {
		return nil, errors.New("this peer has a host of its own")
	}
	if s.proxy != nil {
		return nil, errors.New("a dial from a listener's port would bypass the proxy")
	}
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		return nil, err
	}
	if code == ma.P_UDP {
		return s.newQUIC(key)
	}
	muxers := []upgrader.StreamMuxer{{ID: yamux.ID, Muxer: NewMuxer()}}
	security, err := NewTLS(libp2ptls.ID, key, muxers)
	if err != nil {
		return nil, err
	}
	up, err := upgrader.New([]sec.SecureTransport{security}, muxers, nil, s.tcp.resources, nil)
	if err != nil {
		return nil, err
	}
	return tcp.NewTCPTransport(up, s.tcp.resources, s.tcp.shared)
}

// ForgetInterfaces makes libp2p read the list of network interfaces again when it next needs it. Otherwise
// libp2p uses an old list for up to a minute. During this time it ignores the new addresses at which other
// peers see this one, and hole punches fail.
func ForgetInterfaces(h host.Host) {
	if s, ok := h.Network().(*swarm.Swarm); ok {
		s.ListenClose() // without arguments, ListenClose only clears the cached list
	}
}

const (
	// AcceptAgain is how long a listener pauses when the system has no resources for a connection.
	AcceptAgain = 100 * time.Millisecond
	// unheardMax is the maximum number of a listener's connections that have sent nothing yet. libp2p waits
	// for the first bytes of up to 64 connections, for up to 5 s each. With 64 such connections, it would
	// accept no others.
	unheardMax = 48
)

// patientUpgrader sends fewer TCP probes than libp2p. It also keeps libp2p's listeners running when the system has no
// resources for another connection, for example because this process has too many open files. Otherwise the
// shared listeners of libp2p 0.51 (tcpreuse) would end, and this peer would be unreachable over TCP until its
// next start.
type patientUpgrader struct{ transport.Upgrader }

func (u patientUpgrader) GateMaListener(l manet.Listener) transport.GatedMaListener {
	return u.Upgrader.GateMaListener(&patientListener{Listener: l})
}

// Upgrade is called for outbound connections. callerConn does the same for inbound ones.
func (u patientUpgrader) Upgrade(ctx context.Context, t transport.Transport, c manet.Conn, dir network.Direction, p peer.ID, scope network.ConnManagementScope) (transport.CapableConn, error) {
	if c, ok := c.(interface{ SetKeepAlivePeriod(time.Duration) error }); ok {
		c.SetKeepAlivePeriod(probesAfter) // ignore the error, because Upgrade reports a closed connection
	}
	return u.Upgrader.Upgrade(ctx, t, c, dir, p, scope)
}

type patientListener struct {
	manet.Listener

	mu     sync.Mutex
	silent []*callerConn // guarded by mu: connections that have sent nothing yet, the oldest first
}

// Accept only returns an error once the listener is closed.
func (l *patientListener) Accept() (manet.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err == nil {
			return l.trackSilentConnEvictingOldest(c), nil
		}
		if errors.Is(err, net.ErrClosed) {
			return nil, err
		}
		time.Sleep(AcceptAgain)
	}
}

// trackSilentConnEvictingOldest adds c to the connections that have sent nothing yet. If there are too many, it closes
// the oldest one, because a working peer sends its first bytes at once.
func (l *patientListener) trackSilentConnEvictingOldest(c manet.Conn) manet.Conn {
	plain, ok := c.(tcpConn)
	if !ok {
		return c
	}
	caller := &callerConn{tcpConn: plain, listener: l}
	l.mu.Lock()
	var oldest *callerConn
	if len(l.silent) >= unheardMax {
		oldest = l.silent[0]
	}
	l.silent = append(l.silent, caller)
	l.mu.Unlock()
	if oldest != nil {
		oldest.Close()
	}
	return caller
}

func (l *patientListener) untrackSilentConn(c *callerConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.silent = slices.DeleteFunc(l.silent, func(o *callerConn) bool { return o == c })
}

// tcpConn has the methods of a TCP connection that tcpreuse needs.
type tcpConn interface {
	manet.Conn
	syscall.Conn
	io.ReaderFrom
	io.WriterTo
	CloseRead() error
	CloseWrite() error
	SetLinger(sec int) error
	SetKeepAlive(keepalive bool) error
	SetKeepAlivePeriod(d time.Duration) error
	SetNoDelay(noDelay bool) error
	MultipathTCP() (bool, error)
}

// callerConn is an accepted connection. The listener counts it as silent until its first bytes arrive, or
// until it is closed.
type callerConn struct {
	tcpConn
	listener *patientListener
	heard    sync.Once
}

func (c *callerConn) Read(p []byte) (int, error) {
	n, err := c.tcpConn.Read(p)
	c.heard.Do(func() { c.listener.untrackSilentConn(c) })
	return n, err
}

// SetKeepAlivePeriod sets probesAfter instead of the 30 s that libp2p requests.
func (c *callerConn) SetKeepAlivePeriod(time.Duration) error {
	return c.tcpConn.SetKeepAlivePeriod(probesAfter)
}

func (c *callerConn) Close() error {
	c.heard.Do(func() { c.listener.untrackSilentConn(c) })
	return c.tcpConn.Close()
}

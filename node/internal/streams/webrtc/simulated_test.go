package webrtc

import (
	"bytes"
	"context"
	"crypto/rand"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/pion/dtls/v3"
	"github.com/pion/sctp"
)

// internet connects simulated UDP sockets. With testing/synctest, its speed does not depend on this machine.
type internet struct {
	delay time.Duration // in one direction
	rate  int           // bytes per second that each socket can send; 0: no limit
	queue int           // how many bytes wait when a socket sends faster; further packets are lost

	mu      sync.Mutex
	sockets map[string]*socket // guarded by mu
}

// socket is a net.PacketConn.
type socket struct {
	net    *internet
	addr   *net.UDPAddr
	in     chan datagram
	closed chan struct{}

	mu   sync.Mutex
	late chan struct{} // guarded by mu: closed if the read deadline has passed
	free time.Time     // guarded by mu: when the line has sent all packets
}

type datagram struct {
	data []byte
	from net.Addr
}

func (n *internet) listen(addr string) *socket {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.sockets == nil {
		n.sockets = map[string]*socket{}
	}
	s := &socket{net: n, addr: net.UDPAddrFromAddrPort(netip.MustParseAddrPort(addr)), in: make(chan datagram, 1<<12), closed: make(chan struct{}), late: make(chan struct{})}
	n.sockets[addr] = s
	return s
}

func (s *socket) ReadFrom(p []byte) (int, net.Addr, error) {
	s.mu.Lock()
	late := s.late
	s.mu.Unlock()
	select {
	case d := <-s.in:
		return copy(p, d.data), d.from, nil
	case <-late:
		return 0, nil, os.ErrDeadlineExceeded
	case <-s.closed:
		return 0, nil, net.ErrClosed
	}
}

func (s *socket) WriteTo(p []byte, to net.Addr) (int, error) {
	s.net.mu.Lock()
	other := s.net.sockets[to.String()]
	s.net.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if s.free.Before(now) {
		s.free = now
	}
	s.free = s.free.Add(time.Microsecond) // so that packets arrive in their order
	if s.net.rate > 0 {
		if s.free.Sub(now).Seconds()*float64(s.net.rate) > float64(s.net.queue) {
			return len(p), nil
		}
		s.free = s.free.Add(time.Duration(float64(len(p)) / float64(s.net.rate) * float64(time.Second)))
	}
	if other != nil {
		d := datagram{bytes.Clone(p), s.addr}
		time.AfterFunc(s.free.Add(s.net.delay).Sub(now), func() {
			select {
			case other.in <- d:
			default:
			}
		})
	}
	return len(p), nil
}

func (s *socket) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.closed:
	default:
		close(s.closed)
	}
	return nil
}

func (s *socket) LocalAddr() net.Addr { return s.addr }

func (s *socket) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	select {
	case <-s.late:
		s.late = make(chan struct{})
	default:
	}
	if !t.IsZero() {
		close(s.late)
	}
	return nil
}

func (s *socket) SetWriteDeadline(time.Time) error { return nil }
func (s *socket) SetDeadline(t time.Time) error    { return s.SetReadDeadline(t) }

// next returns the next packet that arrives within two seconds, or nil.
func (s *socket) next() []byte {
	select {
	case d := <-s.in:
		return d.data
	case <-time.After(2 * time.Second):
		return nil
	}
}

const serverAddr = "192.0.2.1:4001"

func newTransport(t *testing.T) *Transport {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	own, err := New(key, &network.NullResourceManager{}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return own
}

func (n *internet) server(t *testing.T) *listener {
	t.Helper()
	return newListener(newTransport(t), n.listen(serverAddr), ma.StringCast("/ip4/192.0.2.1/udp/4001"))
}

// dial connects to the listener like a web page, but without ICE.
func (n *internet) dial(t *testing.T, from string, to *listener) (*conn, error) {
	t.Helper()
	own := newTransport(t)
	s := n.listen(from)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	secure, err := dtls.ClientWithOptions(s, to.Addr(), dtls.WithCertificates(own.certificate), dtls.WithInsecureSkipVerify(true), dtls.WithLoggerFactory(silent))
	if err != nil {
		return nil, err
	}
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	a, err := sctp.ClientContext(ctx, sctp.WithNetConn(secure), sctp.WithMaxReceiveBufferSize(5<<20), sctp.WithMTU(segmentMax), sctp.WithLoggerFactory(silent)) // Chromium's buffer
	if err != nil {
		return nil, err
	}
	c := &conn{transport: own, session: &session{closed: make(chan struct{})}, association: a, scope: &network.NullScope{},
		incoming: make(chan *stream), closed: make(chan struct{}), streams: map[uint16]bool{}, next: 2}
	mine, _ := fingerprint(own.certificate.Certificate[0])
	theirs, _ := fingerprint(to.transport.certificate.Certificate[0])
	prologue := slices.Concat([]byte("libp2p-webrtc-noise:"), mine, theirs)
	identify, err := own.noise.WithSessionOptions(noise.Prologue(prologue), noise.DisablePeerIDCheck())
	if err != nil {
		return nil, err
	}
	first, err := a.OpenStream(firstStream, sctp.PayloadTypeWebRTCBinary)
	if err != nil {
		return nil, err
	}
	_, err = identify.SecureInbound(ctx, noiseConn{c.startInboundStream(first)}, "")
	return c, err
}

package webrtc

import (
	"encoding/binary"
	"net"
	"net/netip"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

// packetsMax is how many received packets wait for DTLS. Further ones are dropped, and SCTP sends them again.
// One layer below, quic-go queues only 32 packets for listener.readPackets, so that method must never block.
const packetsMax = 256

// earlyMax is how many bytes a page can send until it has proved its peer ID. It needs about 5 KB. pion/dtls
// keeps all messages of the handshake in memory.
const earlyMax = 32 << 10

// session has the packets of one page. It is the net.PacketConn below DTLS. A page may send from several
// addresses, for example because its machine has two interfaces.
type session struct {
	listener *listener
	network  netip.Prefix
	name     string // the ICE user name, or empty if it is not known yet; guarded by listener.mu
	packets  chan []byte
	page     atomic.Pointer[net.UDPAddr] // where the page has sent its last packet from
	heard    atomic.Int64                // when the page has sent its last packet, in Unix nanoseconds
	answers  atomic.Bool                 // the page has returned the cookie of DTLS, so its address is not forged
	proved   atomic.Bool                 // the page has proved its peer ID
	early    int                         // how many bytes have arrived before the page proved its peer ID; only used by receivePacket
	addrs    int                         // how many addresses the page has added; guarded by listener.mu

	closing sync.Once
	closed  chan struct{}

	mu   sync.Mutex
	late chan struct{} // guarded by mu: closed if the read deadline has passed
}

func newSession(l *listener, from netip.AddrPort, name string) *session {
	s := &session{listener: l, network: netaddr.NetworkOfIP(from.Addr()), name: name, packets: make(chan []byte, packetsMax),
		closed: make(chan struct{}), late: make(chan struct{})}
	s.page.Store(net.UDPAddrFromAddrPort(from))
	s.heard.Store(time.Now().UnixNano())
	return s
}

// receivePacket takes a packet that has come from one of the page's addresses. Only listener.readPackets calls it.
func (s *session) receivePacket(p []byte, from netip.AddrPort) {
	if s.proved.Load() {
		if !isEncrypted(p) {
			return
		}
	} else {
		s.early += len(p)
		if s.early > earlyMax {
			return
		}
	}
	s.heard.Store(time.Now().UnixNano())
	if now := s.page.Load(); now.Port != int(from.Port()) || !now.IP.Equal(from.Addr().AsSlice()) {
		s.page.Store(net.UDPAddrFromAddrPort(from))
	}
	chans.TrySend(s.packets, p)
}

// isEncrypted reports whether a datagram only has encrypted data and alerts. pion/dtls also accepts unencrypted
// records after the handshake, so anyone who forges the page's address could end the connection.
func isEncrypted(p []byte) bool {
	const alert, data, header = 21, 23, 13
	for len(p) > 0 {
		if len(p) < header || (p[0] != alert && p[0] != data) {
			return false
		}
		epoch := binary.BigEndian.Uint16(p[3:])
		size := header + int(binary.BigEndian.Uint16(p[11:]))
		if epoch != 1 || size > len(p) {
			return false
		}
		p = p[size:]
	}
	return true
}

// timeSinceLastPacket returns for how long the page has sent nothing.
func (s *session) timeSinceLastPacket() time.Duration {
	return time.Since(time.Unix(0, s.heard.Load()))
}

func (s *session) ReadFrom(p []byte) (int, net.Addr, error) {
	s.mu.Lock()
	late := s.late
	s.mu.Unlock()
	select {
	case packet := <-s.packets:
		return copy(p, packet), s.page.Load(), nil
	case <-late:
		return 0, nil, os.ErrDeadlineExceeded
	case <-s.closed:
		return 0, nil, net.ErrClosed
	}
}

// WriteTo ignores the address, because DTLS only knows the first one of the page.
func (s *session) WriteTo(p []byte, _ net.Addr) (int, error) {
	if lifecycle.IsClosed(s.closed) {
		return 0, net.ErrClosed
	}
	return s.listener.socket.WriteTo(p, s.page.Load())
}

func (s *session) Close() error {
	s.closing.Do(func() { close(s.closed) })
	return nil
}

func (s *session) LocalAddr() net.Addr { return s.listener.Addr() }

// SetReadDeadline is only called by pion/dtls, with the zero time or a time in the past.
func (s *session) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch passed := lifecycle.IsClosed(s.late); {
	case passed && t.IsZero():
		s.late = make(chan struct{})
	case !passed && !t.IsZero():
		close(s.late)
	}
	return nil
}

// SetWriteDeadline does nothing, because WriteTo does not wait.
func (s *session) SetWriteDeadline(time.Time) error { return nil }

func (s *session) SetDeadline(t time.Time) error { return s.SetReadDeadline(t) }

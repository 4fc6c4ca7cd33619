package webrtc

import (
	"bytes"
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/transport"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
	"github.com/p2pshare/p2pshare/node/kit/lifecycle"
)

const (
	// handshakesMax is the maximum number of sessions whose peer has not proved its ID yet. Each needs about
	// 50 KB. If there are more, one is ended. Sessions whose address may be forged are chosen first, and then those of
	// the network with the most sessions. Among equals the oldest is chosen, because an honest page needs less
	// than a second. handshakesPerNetwork is the maximum for one network.
	handshakesMax        = 128
	handshakesPerNetwork = 48
	// packetMax is the size of the largest UDP packet that is read. Browsers send at most 1,200 bytes.
	packetMax = 1500
	// addrsMax limits how many addresses are remembered that have sent a check, but have no session yet.
	addrsMax = 4096
)

// listener accepts web pages on one UDP socket.
type listener struct {
	transport *Transport
	socket    net.PacketConn
	addr      ma.Multiaddr // IP address and UDP port
	accepted  chan transport.CapableConn
	life      lifecycle.Lifetime

	mu       sync.Mutex
	sessions map[netip.AddrPort]*session // guarded by mu: by each address of the page
	names    map[string]*session         // guarded by mu: by ICE user name; see ice.go
	callers  map[netip.AddrPort]caller   // guarded by mu: addresses without a session
	shaking  []*session                  // guarded by mu: sessions whose peer has not proved its ID yet, the oldest first
	reports  stunCounter                 // guarded by mu
}

// caller is an address that has sent a check, but has no session.
type caller struct {
	name string // the ICE user name in the check
	lost bool   // it uses a session that this peer does not know, so its checks are not answered
}

func newListener(t *Transport, socket net.PacketConn, addr ma.Multiaddr) *listener {
	l := &listener{transport: t, socket: socket, addr: addr, accepted: make(chan transport.CapableConn),
		sessions: map[netip.AddrPort]*session{}, names: map[string]*session{}, callers: map[netip.AddrPort]caller{}}
	_, end, _ := l.life.Use(context.Background())
	go func() {
		defer end(new(error))
		l.readPackets()
	}()
	return l
}

// readPackets handles the packets that are not for QUIC, until the socket is closed.
func (l *listener) readPackets() {
	for buf := make([]byte, packetMax); ; {
		n, from, err := l.socket.ReadFrom(buf)
		if err != nil {
			return
		}
		udp, ok := from.(*net.UDPAddr)
		if !ok || n == 0 {
			continue
		}
		at := udp.AddrPort()
		at = netip.AddrPortFrom(at.Addr().Unmap(), at.Port())
		switch p := buf[:n]; {
		case p[0] < 4: // the ranges are from RFC 9443
			l.dispatchSTUNPacket(p, at)
		case 20 <= p[0] && p[0] < 64:
			if s := l.findOrStartSession(p, at); s != nil {
				s.receivePacket(bytes.Clone(p), at)
			}
		}
	}
}

// findOrStartSession returns the session for a DTLS packet, or nil if the packet must be ignored. A ClientHello begins
// a new session.
func (l *listener) findOrStartSession(p []byte, from netip.AddrPort) *session {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.sessions[from]; s != nil {
		return s
	}
	c := l.callers[from]
	if l.names[c.name] != nil {
		return nil // the page's next check adds the address to its session
	}
	const handshake, clientHello, typeAt = 22, 1, 13
	if p[0] != handshake || len(p) <= typeAt || p[typeAt] != clientHello {
		if c.name != "" {
			c.lost = true
			l.callers[from] = c
		}
		return nil
	}
	ctx, end, err := l.life.Use(context.Background())
	if err != nil {
		return nil
	}
	l.evictHandshakeIfFull(netaddr.NetworkOfIP(from.Addr()))
	s := newSession(l, from, c.name)
	delete(l.callers, from)
	l.sessions[from] = s
	if s.name != "" {
		l.names[s.name] = s
	}
	l.shaking = append(l.shaking, s)
	go func() {
		defer end(new(error))
		l.serveSession(ctx, s)
	}()
	return s
}

// evictHandshakeIfFull ends a handshake if there are too many for another one from the given network. The caller holds
// l.mu.
func (l *listener) evictHandshakeIfFull(network netip.Prefix) {
	by := map[netip.Prefix]int{}
	for _, s := range l.shaking {
		by[s.network]++
	}
	crowded := by[network] >= handshakesPerNetwork
	if !crowded && len(l.shaking) < handshakesMax {
		return
	}
	rank := func(s *session) int {
		switch {
		case crowded && s.network != network:
			return 0
		case s.answers.Load():
			return by[s.network]
		default:
			return handshakesMax + by[s.network]
		}
	}
	worst := slices.MaxFunc(l.shaking, func(a, b *session) int { return cmp.Compare(rank(a), rank(b)) })
	worst.Close()
	l.shaking = slices.DeleteFunc(l.shaking, func(s *session) bool { return s == worst })
}

// untrackHandshake removes a session from those whose peer has not proved its ID yet.
func (l *listener) untrackHandshake(s *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.shaking = slices.DeleteFunc(l.shaking, func(o *session) bool { return o == s })
}

// removeSession forgets a session that has ended.
func (l *listener) removeSession(s *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for at, o := range l.sessions {
		if o == s {
			delete(l.sessions, at)
			if s.name != "" {
				l.recordSessionlessAddr(at, caller{s.name, true})
			}
		}
	}
	if l.names[s.name] == s {
		delete(l.names, s.name)
	}
}

func (l *listener) Accept() (transport.CapableConn, error) {
	ctx, done := l.life.Within(context.Background())
	defer done()
	select {
	case c := <-l.accepted:
		return c, nil
	case <-ctx.Done():
		return nil, transport.ErrListenerClosed
	}
}

func (l *listener) Close() error {
	l.socket.Close() // ends readPackets
	return l.life.Close(func() error {
		l.transport.removeListener(l)
		return nil
	})
}

func (l *listener) Addr() net.Addr { return l.socket.LocalAddr() }

var quicV1 = ma.StringCast("/quic-v1")

// Multiaddr returns the address of the QUIC listener on the same port. So libp2p treats both as one: it does
// not announce the addresses for web pages, and does not test whether they are reachable.
func (l *listener) Multiaddr() ma.Multiaddr { return ma.Join(l.addr, quicV1) }

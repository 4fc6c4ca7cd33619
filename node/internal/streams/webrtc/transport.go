// Package webrtc accepts connections from web pages. Browsers can't open TCP or QUIC connections, so a page
// uses the data channels of WebRTC: libp2p's webrtc-direct (specs, webrtc/webrtc-direct.md). This package
// does not know what the streams carry.
//
// The layers, from below:
//
//	UDP      the socket of QUIC receives the packets of both protocols (listener.go)
//	ICE      the browser checks whether the address answers (ice.go)
//	DTLS     encryption, by pion/dtls (session.go)
//	SCTP     several streams in one association, by pion/sctp (conn.go, stream.go)
//	Noise    proves the peer IDs once, in the first stream (handshake.go)
//
// libp2p's own WebRTC transport is not used. It sends at most 32 KiB per stream and round trip, which is 0.4
// MB/s at 50 ms. It prepares a complete WebRTC connection for each check, before the other side has proved
// anything, and each of them listens for multicast DNS.
//
// Start with Transport in this file.
package webrtc

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/transport"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Sockets lends the UDP sockets of QUIC. *quicreuse.ConnManager implements it.
type Sockets interface {
	SharedNonQUICPacketConn(network string, addr *net.UDPAddr) (net.PacketConn, error)
}

// Transport listens for web pages on the UDP ports of QUIC. It never dials, because pages do not listen.
type Transport struct {
	// AnswersSTUN makes the listeners answer each STUN request with the address of its sender. Pages need this
	// for hole punching. Set it before Listen.
	AnswersSTUN bool

	local       peer.ID
	resources   network.ResourceManager
	sockets     Sockets
	noise       *noise.Transport
	certificate tls.Certificate
	certhash    ma.Multiaddr // /certhash/…
	secret      [32]byte     // see transactionID

	mu        sync.Mutex
	listeners []*listener // guarded by mu
}

// New returns the transport of a libp2p host. sockets has the UDP sockets of its QUIC transport.
func New(key crypto.PrivKey, rm network.ResourceManager, sockets Sockets) (*Transport, error) {
	t := &Transport{resources: rm, sockets: sockets}
	rand.Read(t.secret[:])
	var err error
	t.local, err = peer.IDFromPrivateKey(key)
	if err != nil {
		return nil, err
	}
	t.noise, err = noise.New(noise.ID, key, nil)
	if err != nil {
		return nil, err
	}
	t.certificate, err = newCertificate(key)
	if err != nil {
		return nil, fmt.Errorf("create the certificate for web pages: %w", err)
	}
	t.certhash, err = certhashComponent(t.certificate.Certificate[0])
	return t, err
}

var webrtcDirect = ma.StringCast("/webrtc-direct")

// ListenAddr returns the address to pass to Listen for a QUIC listener.
func ListenAddr(quic ma.Multiaddr) ma.Multiaddr { return ma.Join(quic[:2], webrtcDirect) }

// Certhash returns the last component of the addresses for web pages, /certhash/…. It identifies the
// certificate of this peer, and never changes.
func (t *Transport) Certhash() ma.Multiaddr { return t.certhash }

// AddrsFor converts a peer's QUIC addresses into its addresses for web pages. certhash identifies that peer's
// certificate. Addresses that are not for QUIC, or lead through a relay, are skipped.
func AddrsFor(addrs []ma.Multiaddr, certhash ma.Multiaddr) (pages []ma.Multiaddr) {
	for _, a := range addrs {
		if IsQUIC(a) {
			pages = append(pages, ma.Join(ListenAddr(a), certhash))
		}
	}
	return pages
}

// IsQUIC reports whether a is a direct address for QUIC.
func IsQUIC(a ma.Multiaddr) bool { return len(a) == 3 && a[2].Protocol().Code == ma.P_QUIC_V1 }

// Listen accepts web pages on the UDP port of a QUIC listener, which must exist. See ListenAddr.
func (t *Transport) Listen(a ma.Multiaddr) (transport.Listener, error) {
	kind, at, err := manet.DialArgs(a)
	if err != nil {
		return nil, err
	}
	addr, err := net.ResolveUDPAddr(kind, at)
	if err != nil {
		return nil, err
	}
	socket, err := t.sockets.SharedNonQUICPacketConn(kind, addr)
	if err != nil {
		return nil, err
	}
	l := newListener(t, socket, a[:2])
	t.mu.Lock()
	defer t.mu.Unlock()
	t.listeners = append(t.listeners, l)
	return l, nil
}

func (t *Transport) removeListener(l *listener) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.listeners = slices.DeleteFunc(t.listeners, func(o *listener) bool { return o == l })
}

// Punch sends a small datagram to a page behind a NAT, from each listening port. It makes this peer's own NAT
// accept the packets of the page.
func (t *Transport) Punch(page netip.AddrPort) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, l := range t.listeners {
		if page.Addr().Is4() == (l.addr[0].Protocol().Code == ma.P_IP4) {
			l.socket.WriteTo(newSTUNIndication(), net.UDPAddrFromAddrPort(page))
		}
	}
}

// CanDial returns false, so that libp2p ignores the addresses of web pages.
func (t *Transport) CanDial(ma.Multiaddr) bool { return false }

func (t *Transport) Dial(context.Context, ma.Multiaddr, peer.ID) (transport.CapableConn, error) {
	return nil, errors.New("a web page can't be dialled")
}

func (t *Transport) Protocols() []int { return []int{ma.P_WEBRTC_DIRECT} }

func (t *Transport) Proxy() bool { return false }

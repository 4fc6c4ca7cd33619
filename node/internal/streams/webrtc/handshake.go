package webrtc

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/pion/dtls/v3"
	"github.com/pion/dtls/v3/pkg/protocol/handshake"
	"github.com/pion/logging"
	"github.com/pion/sctp"
)

const (
	// handshakeWait limits the time until the page has proved its peer ID. It takes about eight round trips.
	handshakeWait = 10 * time.Second
	// silenceMax is how long a connection stays open without any packet. Browsers send one every few seconds.
	silenceMax = 30 * time.Second
	// receiveBuffer is how many bytes a page can send before they are read.
	receiveBuffer = 1 << 20
	// receiveEntries is how many packets of one stream may wait to be read. If there are more, the connection
	// ends, because even a packet of one byte takes hundreds of bytes of memory. receiveBuffer holds half as
	// many full packets.
	receiveEntries = 2048
	// segmentMax is the size of the largest SCTP packet. With the headers of DTLS, the UDP packet has at most
	// 1,200 bytes, as in QUIC.
	segmentMax = 1160
	// windowMin is the smallest congestion window. windowStep is how much the window grows in each round trip,
	// unless packets are lost. With pion's values, a line of 5 MB/s with a round trip of 80 ms is used to 50 %
	// instead of 65 % (see TestDownloadUsesTheLine).
	windowMin  = 14 * segmentMax
	windowStep = 8 * segmentMax
	// resendMin is the shortest time after which a packet is sent again, as in TCP on Linux. pion's value is a
	// second.
	resendMin = 200 * time.Millisecond
)

// serveSession handles a session until it ends.
func (l *listener) serveSession(ctx context.Context, s *session) {
	defer l.removeSession(s)
	defer s.Close()
	defer context.AfterFunc(ctx, func() { s.Close() })()
	c, err := l.transport.shakeHands(ctx, s)
	l.untrackHandshake(s)
	if err != nil {
		return
	}
	s.proved.Store(true)
	defer c.secure.Close() // pion/sctp does not close it after an error
	defer c.running.Wait()
	defer c.Close()
	select {
	case l.accepted <- c:
		c.run()
	case <-ctx.Done():
	}
}

// shakeHands opens the layers above a session, and returns a connection to a page that has proved its peer ID.
func (t *Transport) shakeHands(ctx context.Context, s *session) (*conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeWait)
	defer cancel()
	defer context.AfterFunc(ctx, func() { s.Close() })()
	secure, err := t.openDTLS(s)
	if err != nil {
		return nil, err
	}
	var c *conn
	if err = secure.HandshakeContext(ctx); err == nil {
		c, err = t.openSCTPAndAuthenticate(ctx, s, secure)
	}
	if err != nil {
		secure.Close()
	}
	return c, err
}

// silent is for the modules of pion, which would otherwise print errors.
var silent = &logging.DefaultLoggerFactory{Writer: io.Discard, DefaultLogLevel: logging.LogLevelDisabled}

func (t *Transport) openDTLS(s *session) (*dtls.Conn, error) {
	return dtls.ServerWithOptions(s, s.page.Load(), dtls.WithCertificates(t.certificate), dtls.WithLoggerFactory(silent),
		dtls.WithClientAuth(dtls.RequireAnyClientCert), // see runNoiseHandshake
		// Browsers offer these profiles for audio and video, and pion refuses them if it supports none.
		dtls.WithSRTPProtectionProfiles(dtls.SRTP_AEAD_AES_256_GCM, dtls.SRTP_AEAD_AES_128_GCM, dtls.SRTP_AES128_CM_HMAC_SHA1_80),
		dtls.WithServerHelloMessageHook(func(m handshake.MessageServerHello) handshake.Message {
			s.answers.Store(true) // this message is the answer to the cookie
			return &m
		}))
}

// openSCTPAndAuthenticate opens SCTP, and identifies the page. Only now does the connection count towards the
// limit of the page's address. Before the DTLS handshake, an attacker could forge that address and use up its limit.
func (t *Transport) openSCTPAndAuthenticate(ctx context.Context, s *session, secure *dtls.Conn) (*conn, error) {
	from, err := manet.FromNetAddr(s.page.Load())
	if err != nil {
		return nil, err
	}
	scope, err := t.resources.OpenConnection(network.DirInbound, false, from)
	if err != nil {
		return nil, err
	}
	association, err := sctp.ClientContext(ctx, sctp.WithNetConn(secure), sctp.WithLoggerFactory(silent), sctp.WithMaxReceiveBufferSize(receiveBuffer), sctp.WithMaxReassemblyQueueEntries(receiveEntries),
		sctp.WithMTU(segmentMax), sctp.WithMinCwnd(windowMin), sctp.WithCwndCAStep(windowStep), sctp.WithRTOMin(float64(resendMin/time.Millisecond)))
	if err != nil {
		scope.Done()
		return nil, err
	}
	c := &conn{transport: t, session: s, secure: secure, association: association, scope: scope, local: ma.Join(s.listener.addr, webrtcDirect), from: from,
		incoming: make(chan *stream), closed: make(chan struct{}), streams: map[uint16]bool{}, next: 1}
	if err = c.runNoiseHandshake(ctx); err == nil {
		err = scope.SetPeer(c.remote)
	}
	if err == nil {
		err = scope.ReserveMemory(receiveBuffer, network.ReservationPriorityMedium)
	}
	if err != nil {
		c.Close()
		c.running.Wait()
	}
	return c, err
}

// runNoiseHandshake runs the Noise handshake in the first stream. The handshake binds the peer IDs to the
// certificates of both sides, so that a man in the middle can't substitute other certificates.
func (c *conn) runNoiseHandshake(ctx context.Context) error {
	state, ok := c.secure.ConnectionState()
	if !ok || len(state.PeerCertificates) == 0 {
		return errors.New("the page has no certificate")
	}
	page, err := fingerprint(state.PeerCertificates[0])
	if err != nil {
		return err
	}
	own, err := fingerprint(c.transport.certificate.Certificate[0])
	if err != nil {
		return err
	}
	prologue := slices.Concat([]byte("libp2p-webrtc-noise:"), page, own)
	session, err := c.transport.noise.WithSessionOptions(noise.Prologue(prologue), noise.DisablePeerIDCheck())
	if err != nil {
		return err
	}
	first, err := c.association.OpenStream(firstStream, sctp.PayloadTypeWebRTCBinary)
	if err != nil {
		return err
	}
	s := c.startInboundStream(first)
	if s == nil {
		return errStreams
	}
	proved, err := session.SecureOutbound(ctx, noiseConn{s}, "") // the listener begins, by the specification
	if err != nil {
		return err
	}
	c.key = proved.RemotePublicKey()
	c.remote, err = peer.IDFromPublicKey(c.key)
	return err
}

// noiseConn makes a stream a net.Conn.
type noiseConn struct{ *stream }

func (noiseConn) LocalAddr() net.Addr  { return nil }
func (noiseConn) RemoteAddr() net.Addr { return nil }

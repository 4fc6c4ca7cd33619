package transports

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"math/big"
	"net"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	"github.com/libp2p/go-libp2p/core/sec"
	tptu "github.com/libp2p/go-libp2p/p2p/net/upgrader"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
)

// Certificate returns the template for this peer's certificate. It is valid at any time, because it only
// proves a key, and the other side's clock may be wrong. libp2p's own certificates are valid from one hour
// before their creation, so a peer whose clock is further behind refuses them.
func Certificate() *x509.Certificate {
	serial := func() *big.Int {
		var b [8]byte
		rand.Read(b[:])
		return new(big.Int).SetBytes(b[:])
	}
	return &x509.Certificate{
		SerialNumber: serial(),
		Subject:      pkix.Name{SerialNumber: serial().String()}, // not empty, because it is also the issuer's name, which is required
		NotBefore:    time.Unix(0, 0).UTC(),
		NotAfter:     time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC), // no expiry: RFC 5280, 4.1.2.5
	}
}

// tlsIdentity is this peer's identity in TLS handshakes over TCP.
//
// Source: libp2p specs, tls/tls.md.
type tlsIdentity struct{ *libp2ptls.Identity }

func newTLSIdentity(key crypto.PrivKey) (tlsIdentity, error) {
	identity, err := libp2ptls.NewIdentity(key, libp2ptls.WithCertTemplate(Certificate()))
	return tlsIdentity{identity}, err
}

// ConfigForPeer returns the configuration for one handshake with p, or with any peer if p is empty. It
// accepts certificates that are expired or not valid yet, because the clock of the machine that created them
// may be wrong.
func (i tlsIdentity) ConfigForPeer(p peer.ID) (*tls.Config, <-chan crypto.PubKey) {
	config, _ := i.Identity.ConfigForPeer(p)
	proved := make(chan crypto.PubKey, 1)
	config.VerifyPeerCertificate = func(certificates [][]byte, _ [][]*x509.Certificate) error {
		defer close(proved)
		key, err := verifyCertsIgnoringDates(certificates)
		if err != nil {
			return err
		}
		if p != "" && !p.MatchesPublicKey(key) {
			actual, err := peer.IDFromPublicKey(key)
			if err != nil {
				return err
			}
			return sec.ErrPeerIDMismatch{Expected: p, Actual: actual}
		}
		proved <- key
		return nil
	}
	return config, proved
}

// verifyCertsIgnoringDates verifies the other side's certificates, except their dates, and returns the other
// side's libp2p key.
func verifyCertsIgnoringDates(certificates [][]byte) (crypto.PubKey, error) {
	var chain []*x509.Certificate
	for _, raw := range certificates {
		c, err := x509.ParseCertificate(raw)
		if err != nil {
			return nil, err
		}
		c.NotBefore, c.NotAfter = Certificate().NotBefore, Certificate().NotAfter
		chain = append(chain, c)
	}
	return libp2ptls.PubKeyFromCertChain(chain)
}

// shakeHands performs the TLS handshake and returns the other side's ID and public key. The argument proved is
// the channel that ConfigForPeer has returned.
func shakeHands(ctx context.Context, c *tls.Conn, proved <-chan crypto.PubKey) (peer.ID, crypto.PubKey, error) {
	if err := c.HandshakeContext(ctx); err != nil {
		return "", nil, err
	}
	key := <-proved // the handshake has sent the key, or closed the channel
	if key == nil {
		return "", nil, errors.New("peer has shown no key")
	}
	id, err := peer.IDFromPublicKey(key)
	return id, key, err
}

// tlsTransport is libp2p's TLS security protocol with tlsIdentity and recordConn.
type tlsTransport struct {
	id       protocol.ID
	identity tlsIdentity
	local    peer.ID
	protos   []string // for ALPN: the multiplexers, and "libp2p" for peers that choose a multiplexer after the handshake
}

func NewTLS(id protocol.ID, key crypto.PrivKey, muxers []tptu.StreamMuxer) (*tlsTransport, error) {
	identity, err := newTLSIdentity(key)
	if err != nil {
		return nil, err
	}
	local, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return nil, err
	}
	t := &tlsTransport{id: id, identity: identity, local: local}
	for _, m := range muxers {
		t.protos = append(t.protos, string(m.ID))
	}
	t.protos = append(t.protos, laterMuxer)
	return t, nil
}

const laterMuxer = "libp2p"

func (t *tlsTransport) ID() protocol.ID { return t.id }

func (t *tlsTransport) SecureInbound(ctx context.Context, insecure net.Conn, p peer.ID) (sec.SecureConn, error) {
	return t.secureConn(ctx, insecure, p, tls.Server)
}

func (t *tlsTransport) SecureOutbound(ctx context.Context, insecure net.Conn, p peer.ID) (sec.SecureConn, error) {
	return t.secureConn(ctx, insecure, p, tls.Client)
}

func (t *tlsTransport) secureConn(ctx context.Context, insecure net.Conn, p peer.ID, side func(net.Conn, *tls.Config) *tls.Conn) (sec.SecureConn, error) {
	config, proved := t.identity.ConfigForPeer(p)
	config.NextProtos = slices.Clone(t.protos)
	below := &recordConn{Conn: insecure}
	c := side(below, config)
	remote, key, err := shakeHands(ctx, c, proved)
	if err != nil {
		insecure.Close()
		return nil, err
	}
	muxer := c.ConnectionState().NegotiatedProtocol
	if muxer == laterMuxer {
		muxer = ""
	}
	return &secureConn{c, below, t.local, remote, key, protocol.ID(muxer)}, nil
}

type secureConn struct {
	*tls.Conn
	below  *recordConn
	local  peer.ID
	remote peer.ID
	key    crypto.PubKey
	muxer  protocol.ID
}

func (c *secureConn) Write(p []byte) (int, error)    { return c.below.writeBatched(c.Conn.Write, p) }
func (c *secureConn) LocalPeer() peer.ID             { return c.local }
func (c *secureConn) RemotePeer() peer.ID            { return c.remote }
func (c *secureConn) RemotePublicKey() crypto.PubKey { return c.key }

func (c *secureConn) ConnState() network.ConnectionState {
	return network.ConnectionState{StreamMultiplexer: c.muxer, UsedEarlyMuxerNegotiation: c.muxer != ""}
}

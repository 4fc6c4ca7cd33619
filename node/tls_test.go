package node

import (
	"crypto/rand"
	"crypto/tls"
	"net"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/protocol"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
	"github.com/multiformats/go-multistream"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/quic-go/quic-go"
)

// libp2pIdentity is a peer's of another program.
func libp2pIdentity(t *testing.T, options ...libp2ptls.IdentityOption) *libp2ptls.Identity {
	t.Helper()
	key, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	identity, err := libp2ptls.NewIdentity(key, options...)
	if err != nil {
		t.Fatal(err)
	}
	return identity
}

// TestCertificatesHoldByAnyClock looks at what a peer shows on each way to it, as others see it whose clocks
// are wrong.
func TestCertificatesHoldByAnyClock(t *testing.T) {
	n, err := New(t.Context(), Config{NoDHT: true, NoMulticast: true,
		Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0"), ma.StringCast("/ip4/127.0.0.1/udp/0/quic-v1")}})
	if err != nil {
		t.Fatal(err)
	}
	n.HandleBulk(echo, HandlerConfig{}, HandlerConfig{}, echoStream)
	run(t, n)
	stranger := libp2pIdentity(t)
	overTCP := func(t *testing.T, protos []string, before func(net.Conn) error) tls.ConnectionState {
		config, _ := stranger.ConfigForPeer(n.ID())
		config.NextProtos = protos
		c, err := net.Dial("tcp", addressOf(t, n, ma.P_TCP))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		if err := before(c); err != nil {
			t.Fatal(err)
		}
		secure := tls.Client(c, config)
		if err := secure.HandshakeContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		return secure.ConnectionState()
	}
	for way, shown := range map[string]func(*testing.T) tls.ConnectionState{
		"libp2p over TCP": func(t *testing.T) tls.ConnectionState {
			return overTCP(t, []string{"libp2p"}, func(c net.Conn) error {
				return multistream.SelectProtoOrFail[protocol.ID](libp2ptls.ID, c)
			})
		},
		"a bulk connection": func(t *testing.T) tls.ConnectionState {
			return overTCP(t, []string{string(echo)}, func(net.Conn) error { return nil })
		},
		"QUIC": func(t *testing.T) tls.ConnectionState {
			config, _ := stranger.ConfigForPeer(n.ID())
			c, err := quic.DialAddr(t.Context(), addressOf(t, n, ma.P_UDP), config, nil)
			if err != nil {
				t.Fatal(err)
			}
			defer c.CloseWithError(0, "")
			return c.ConnectionState().TLS
		},
	} {
		t.Run(way, func(t *testing.T) {
			certificate := shown(t).PeerCertificates[0]
			if first, last := time.Unix(0, 0), time.Now().AddDate(1000, 0, 0); certificate.NotBefore.After(first) || certificate.NotAfter.Before(last) {
				t.Errorf("it holds from %v to %v, want from %v to %v and longer", certificate.NotBefore, certificate.NotAfter, first, last)
			}
		})
	}
}

func addressOf(t *testing.T, n *Node, over int) string {
	t.Helper()
	for _, a := range n.Addrs() {
		if _, err := a.ValueForProtocol(over); err == nil {
			_, address, err := manet.DialArgs(a)
			if err != nil {
				t.Fatal(err)
			}
			return address
		}
	}
	t.Fatalf("no address over %s among %v", ma.ProtocolWithCode(over).Name, n.Addrs())
	return ""
}

// TestPeerOfALaterTimeIsTaken has a peer of another program show a certificate that begins an hour before its
// clock, which is a day ahead.
func TestPeerOfALaterTimeIsTaken(t *testing.T) {
	n := learner(t)
	later := transports.Certificate()
	later.NotBefore = time.Now().Add(23 * time.Hour)
	stranger := libp2pIdentity(t, libp2ptls.WithCertTemplate(later))
	p, err := n.Learn(t.Context(), listenWith(t, offering(libp2ptls.ID, func(c net.Conn) {
		config, _ := stranger.ConfigForPeer(n.ID())
		tls.Server(c, config).HandshakeContext(t.Context())
	})))
	if err != nil || p.ID == "" {
		t.Errorf("Learn = %v, %v, want the peer", p, err)
	}
}

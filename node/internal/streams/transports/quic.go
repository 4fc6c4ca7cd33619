package transports

import (
	"os"
	"reflect"

	"github.com/libp2p/go-libp2p/core/connmgr"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/pnet"
	"github.com/libp2p/go-libp2p/core/transport"
	libp2ptls "github.com/libp2p/go-libp2p/p2p/security/tls"
	libp2pquic "github.com/libp2p/go-libp2p/p2p/transport/quic"
	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/quic-go/quic-go"
)

// quicPacketSize is the size of a connection's first packets, and the smallest that QUIC allows. By default
// quic-go starts with 1,280 bytes. With the headers of UDP and IP, such packets are too large for VPNs and
// mobile networks with an MTU of 1,280. quic-go tries larger packets once the connection exists.
const quicPacketSize = 1200

// quicQuiet is the environment variable that prevents quic-go from printing a message about the size of the
// system's UDP buffers. quic-go has no other setting for it.
const quicQuiet = "QUIC_GO_DISABLE_RECEIVE_BUFFER_WARNING"

func newQUICTransport(key crypto.PrivKey, conns *quicreuse.ConnManager, psk pnet.PSK, gater connmgr.ConnectionGater, rm network.ResourceManager) (transport.Transport, error) {
	if _, chosen := os.LookupEnv(quicQuiet); !chosen {
		os.Setenv(quicQuiet, "true")
	}
	conns.ClientConfig().InitialPacketSize = quicPacketSize
	if server := serverConfig(conns); server != nil {
		server.InitialPacketSize = quicPacketSize
	}
	return libp2pquic.NewTransport(key, conns, psk, gater, rm,
		libp2pquic.WithTLSIdentityOption(libp2ptls.WithCertTemplate(Certificate())))
}

// serverConfig returns the configuration for inbound connections. libp2p has no way to change it, so it is
// read by reflection. It is nil if a later version of libp2p stores it elsewhere.
func serverConfig(conns *quicreuse.ConnManager) *quic.Config {
	field := reflect.ValueOf(conns).Elem().FieldByName("serverConfig")
	if !field.IsValid() || field.Type() != reflect.TypeFor[*quic.Config]() {
		return nil
	}
	return (*quic.Config)(field.UnsafePointer())
}

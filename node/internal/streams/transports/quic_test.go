package transports

import (
	"testing"

	"github.com/libp2p/go-libp2p/p2p/transport/quicreuse"
	"github.com/quic-go/quic-go"
)

// An update of libp2p may rename the private field. Inbound QUIC would then fail on lines with an MTU of 1,280.
func TestServerConfigOfQUICIsFound(t *testing.T) {
	conns, err := quicreuse.NewConnManager(quic.StatelessResetKey{}, quic.TokenGeneratorKey{})
	if err != nil {
		t.Fatal(err)
	}
	defer conns.Close()
	if serverConfig(conns) == nil {
		t.Error("serverConfig = nil")
	}
}

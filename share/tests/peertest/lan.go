package peertest

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
)

// StartLANLiar runs a node that claims to have everything, on the local network only.
func StartLANLiar(t *testing.T, port int, hs Handlers) *node.Node {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	n, err := NewNode(ctx, t, node.Config{Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/tcp/0")}, LANPort: port, NoDHT: true})
	if err != nil {
		t.Fatal(err)
	}
	for proto, h := range hs {
		n.Handle(proto, node.HandlerConfig{}, h)
	}
	n.HandleWant(func(peer.ID, []byte) bool { return true })
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	<-n.Listening()
	t.Cleanup(func() {
		cancel()
		if err := errors.Join(<-ended, n.Close()); err != nil {
			t.Errorf("stop: %v", err)
		}
	})
	return n
}

// Hang neither reads nor writes until the test ends.
func Hang(ctx context.Context, s network.Stream) error {
	<-ctx.Done()
	return nil
}

// StartLANLiars calls StartLANLiar count times.
func StartLANLiars(t *testing.T, count, port int, hs Handlers) {
	t.Helper()
	for range count {
		StartLANLiar(t, port, hs)
	}
}

// LANPort returns a random port for the local network of one test.
func LANPort(t *testing.T) int {
	t.Helper()
	c, err := net.ListenUDP("udp4", &net.UDPAddr{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).Port
}

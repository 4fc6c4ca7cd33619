package node

import (
	"crypto/rand"
	"io"
	"log/slog"
	"testing"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/protocol"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	ma "github.com/multiformats/go-multiaddr"
)

// mockHosts returns a host for each address, on a network in memory. They can dial each other, and are not connected.
func mockHosts(t *testing.T, addrs ...string) (hosts []host.Host) {
	t.Helper()
	mock := mocknet.New()
	t.Cleanup(func() { mock.Close() })

	for _, addr := range addrs {
		key, _, err := crypto.GenerateEd25519Key(rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		h, err := mock.AddPeer(key, ma.StringCast(addr))
		if err != nil {
			t.Fatal(err)
		}
		hosts = append(hosts, h)
	}

	if err := mock.LinkAll(); err != nil {
		t.Fatal(err)
	}
	return hosts
}

// connectedHosts returns two mock hosts on a private network. Ann has dialled Bob, and knows the protocols for which he
// sends back what he gets.
func connectedHosts(t *testing.T, protocolsOfBob ...protocol.ID) (ann, bob host.Host) {
	t.Helper()
	hosts := mockHosts(t, "/ip4/10.0.0.1/tcp/4001", "/ip4/10.0.0.2/tcp/4001")
	ann, bob = hosts[0], hosts[1]
	for _, proto := range protocolsOfBob {
		bob.SetStreamHandler(proto, func(s network.Stream) {
			io.Copy(s, s)
			s.Close()
		})
	}

	if err := ann.Connect(t.Context(), *host.InfoFromHost(bob)); err != nil {
		t.Fatal(err)
	}
	if err := ann.Peerstore().AddProtocols(bob.ID(), protocolsOfBob...); err != nil {
		t.Fatal(err)
	}
	return ann, bob
}

var silentLog = slog.New(slog.DiscardHandler)

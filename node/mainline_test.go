package node

import (
	"crypto/tls"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/discovery/mainline"
	"github.com/p2pshare/p2pshare/node/internal/streams/transports"
	"github.com/quic-go/quic-go"
)

// floodedResources demands a proof of each address, and then has no room.
type floodedResources struct {
	network.NullResourceManager
	hasVerified atomic.Bool
}

func (r *floodedResources) VerifySourceAddress(net.Addr) bool {
	r.hasVerified.Store(true)
	return true
}

func (*floodedResources) OpenConnection(network.Direction, bool, ma.Multiaddr) (network.ConnManagementScope, error) {
	return nil, network.ErrResourceLimitExceeded
}

func TestSharedSocketKeepsTheGuardsAgainstFloods(t *testing.T) {
	resources := &floodedResources{}
	h, err := libp2p.New(libp2p.ResourceManager(resources), libp2p.ListenAddrStrings("/ip4/0.0.0.0/udp/0/quic-v1"), libp2p.DisableRelay(),
		libp2p.QUICReuse(transports.QUICSocketsConstructor(new(mainline.Sockets).ListenUDP, nil)))
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	port, _ := h.Network().ListenAddresses()[0].ValueForProtocol(ma.P_UDP)
	_, err = quic.DialAddr(t.Context(), "127.0.0.1:"+port, &tls.Config{NextProtos: []string{"libp2p"}}, &quic.Config{HandshakeIdleTimeout: time.Minute})
	if refusal, ok := errors.AsType[*quic.TransportError](err); !ok || refusal.ErrorCode != quic.ConnectionRefused || !resources.hasVerified.Load() {
		t.Errorf("dial: %v; address verified: %t; want a refusal before the handshake", err, resources.hasVerified.Load())
	}
}

func TestMainlineStaysOffWhereItMust(t *testing.T) {
	for name, cfg := range map[string]Config{
		"network_key": {NetworkKey: NewNetworkKey()},
		"proxy":       {Proxy: ProxyFromEnv(func(string) string { return "" }, "http://127.0.0.1:1")},
		"no_dht":      {NoDHT: true},
		"ipfs_peer":   {IPFSPeers: []peer.AddrInfo{{Addrs: []ma.Multiaddr{ma.StringCast("/ip4/10.0.0.1/tcp/1")}}}},
		"":            {},
	} {
		cfg.Mainline = true
		n, err := New(t.Context(), cfg) // without Run, it sends nothing
		if err != nil {
			t.Fatal(err)
		}
		n.Close()
		if n.HasMainline() != (name == "") {
			t.Errorf("with %q, HasMainline = %t", name, n.HasMainline())
		}
		if got := n.SettingAgainstMainline(); got != name {
			t.Errorf("SettingAgainstMainline = %q, want %q", got, name)
		}
	}
}

func TestTheAddressOfALostConnectionIsKeptForAPeerOfMainline(t *testing.T) {
	cfg := Config{Mainline: true, MainlineNodes: []string{"127.0.0.1:1"}, Listen: []ma.Multiaddr{ma.StringCast("/ip4/127.0.0.1/udp/0/quic-v1")}}
	ann, _ := start(t, cfg)
	bob, _ := start(t, cfg)
	ann.meetings.recordCard(mainline.Card{AddrInfo: bob.AddrInfo()})
	if err := ann.Dial(t.Context(), bob.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	hole := ann.AddrOf(bob.ID())
	ann.host.Peerstore().ClearAddrs(bob.ID()) // as if he had not named it
	ann.host.Network().ClosePeer(bob.ID())
	eventually(t, "the address is known again", func() bool { return ma.Contains(ann.host.Peerstore().Addrs(bob.ID()), hole) })
}

package integration

import (
	"testing"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/host/autorelay"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
)

// Ann dials Cat through a relay. What remains after a hole punch is one direct connection, which Cat has opened.
func TestPeerFromARelayGetsNoShareOfThisNetworkOverADirectConnection(t *testing.T) {
	t.Parallel()
	relay := librarytest.StartRelay(t, node.RelayConfig{}, "/ip4/127.0.0.1/tcp/0").AddrInfo()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	through := []ma.Multiaddr{peertest.Circuit(relay)}
	startCaller := func(options ...libp2p.Option) host.Host {
		h, err := libp2p.New(append(options, libp2p.DisableMetrics(), libp2p.NoListenAddrs)...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { h.Close() })
		return h
	}
	bob := startCaller()
	cat := startCaller(libp2p.EnableRelay(), libp2p.ForceReachabilityPrivate(),
		libp2p.EnableAutoRelayWithStaticRelays([]peer.AddrInfo{relay}, autorelay.WithBootDelay(0)))
	peertest.AwaitSlot(t, relay, cat.ID())
	if err := ann.Node.Dial(t.Context(), peer.AddrInfo{ID: cat.ID(), Addrs: through}); err != nil {
		t.Fatal(err)
	}
	cat.Network().ClosePeer(ann.ID())
	for _, caller := range []host.Host{bob, cat} {
		if err := caller.Connect(t.Context(), ann.AddrInfo()); err != nil {
			t.Fatal(err)
		}
	}
	terms := access.NewTerms(access.Situation{}, nil, ann.Lib.GoesFar, ann.Node.LocalNetworks)
	rules := access.New(access.Config{Node: ann.Node, Terms: terms})
	near := catalog.Record{Own: true, Share: report.Share{Area: ann.Lib.AreaHere()}}
	if !rules.Asker(bob.ID(), node.ViaDirect).Allows(near) {
		t.Error("Bob, who was given the address, does not get the share")
	}
	if rules.Asker(cat.ID(), node.ViaDirect).Allows(near) {
		t.Error("Cat gets the share")
	}
}

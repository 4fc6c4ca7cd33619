package node

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/proto"
	"github.com/libp2p/go-libp2p/p2p/protocol/identify"
	ma "github.com/multiformats/go-multiaddr"
)

// TestARelayStopsThoughSomebodySleeps has a peer that can be reached through a relay not answer, as a laptop
// that was shut, while somebody calls it and the relay is to end.
func TestARelayStopsThoughSomebodySleeps(t *testing.T) {
	helper, stop := start(t, Config{Role: RoleHelper})
	plain := func(opts ...libp2p.Option) host.Host {
		h, err := libp2p.New(append(opts, libp2p.NoListenAddrs, libp2p.DisableMetrics())...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { h.Close() })
		if err := h.Connect(t.Context(), helper.AddrInfo()); err != nil {
			t.Fatal(err)
		}
		return h
	}
	asleep := plain(libp2p.DisableRelay())
	caller := plain(libp2p.EnableRelay())
	called := make(chan struct{})
	asleep.SetStreamHandler(proto.ProtoIDv2Stop, func(s network.Stream) {
		s.Read(make([]byte, 1)) // it is asked
		close(called)
	})
	if _, err := client.Reserve(t.Context(), asleep, helper.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	calling := make(chan struct{})
	go func() {
		defer close(calling)
		through := ma.StringCast("/p2p/" + helper.ID().String() + "/p2p-circuit")
		caller.Connect(t.Context(), peer.AddrInfo{ID: asleep.ID(), Addrs: []ma.Multiaddr{through}})
	}()
	<-called
	begun := time.Now()
	stop()
	if took := time.Since(begun); took > 20*time.Second { // the relay waits 30 s for an answer
		t.Errorf("it took %s to stop", took)
	}
	<-calling
}

// A peer that has just started may connect to a relay before all its protocols are registered. The relay must
// carry its content nevertheless.
func TestRelayWaitsForProtocolsOfANewPeer(t *testing.T) {
	relay, _ := start(t, Config{Role: RoleHelper})
	h, err := libp2p.New(libp2p.NoListenAddrs, libp2p.DisableMetrics())
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	if err := h.Connect(t.Context(), relay.AddrInfo()); err != nil {
		t.Fatal(err)
	}
	for _, c := range relay.host.Network().ConnsToPeer(h.ID()) {
		<-relay.host.(interface{ IDService() identify.IDService }).IDService().IdentifyWait(c)
	}
	h.SetStreamHandler("/p2pshare/meta/1", func(s network.Stream) { s.Reset() })
	if !awaitP2pshareProtocol(t.Context(), relay.host, h.ID()) {
		t.Error("the relay takes a peer of p2pshare for another program")
	}
}

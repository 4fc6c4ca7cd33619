package kademlia

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/peer"
	mocknet "github.com/libp2p/go-libp2p/p2p/net/mock"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

func TestWideDHTCarriesNoPrivateAddress(t *testing.T) {
	network, err := mocknet.WithNPeers(3)
	if err != nil {
		t.Fatal(err)
	}
	defer network.Close()
	self, entry, stranger := network.Hosts()[0], network.Hosts()[1].ID(), network.Hosts()[2].ID()
	r := &DHT{Config: Config{Host: self, IsEntry: func(p peer.ID) bool { return p == entry }}}
	via := func(relay peer.ID) string { return netaddr.CircuitVia(relay).String() }

	var told []ma.Multiaddr
	for _, a := range []string{
		"/ip4/11.1.1.1/tcp/1", // only parsed
		"/ip4/192.168.1.1/tcp/80",
		"/ip4/100.70.1.1/tcp/80",
		"/ip4/11.1.1.1/tcp/1" + via(stranger),
		"/ip4/192.168.1.1/tcp/80" + via(stranger),
		"/ip4/192.168.1.1/tcp/80" + via(entry),
		"/ip4/100.70.1.1/tcp/80" + via(entry),
		"/ip4/192.168.1.1/tcp/80" + via(self.ID()),
	} {
		told = append(told, ma.StringCast(a))
	}

	var got []string
	for _, a := range r.filterWideAddrs(told) {
		got = append(got, a.String())
	}
	want := []string{"/ip4/11.1.1.1/tcp/1", "/ip4/11.1.1.1/tcp/1" + via(stranger), via(entry), via(self.ID())}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("addresses (-want +got):\n%s", diff)
	}
}

// Package ipfstest runs servers of an IPFS DHT on loopback, for tests. Start with Servers.
package ipfstest

import (
	"context"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/peer"
	mh "github.com/multiformats/go-multihash"
)

// Servers runs several servers until the test ends. They enter the DHT through the first one.
func Servers(t *testing.T, count int) (servers []*dht.IpfsDHT) {
	t.Helper()
	for range count {
		h, err := libp2p.New(libp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"), libp2p.DisableMetrics(), libp2p.DisableRelay())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { h.Close() })
		d, err := dht.New(h, dht.ProtocolPrefix("/ipfs"), dht.Mode(dht.ModeServer))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { d.Close() })
		servers = append(servers, d)
		if len(servers) > 1 {
			if err := h.Connect(t.Context(), AddrInfo(servers[0])); err != nil {
				t.Fatal(err)
			}
		}
	}
	for i, d := range servers { // a lookup finds only those that the first one knows
		for d.RoutingTable().Size() == 0 || (i == 0 && d.RoutingTable().Size() < min(count-1, bucketSize)) {
			time.Sleep(time.Millisecond) // the routing table does not signal new entries
		}
	}
	return servers
}

func AddrInfo(d *dht.IpfsDHT) peer.AddrInfo {
	return peer.AddrInfo{ID: d.Host().ID(), Addrs: d.Host().Addrs()}
}

// AwaitRecord waits until a server has a provider record for k.
func AwaitRecord(t *testing.T, d *dht.IpfsDHT, k mh.Multihash) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for {
		found, err := d.ProviderStore().GetProviders(ctx, k)
		if err != nil {
			t.Fatalf("the server has received no record: %v", err)
		}
		if len(found) > 0 {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

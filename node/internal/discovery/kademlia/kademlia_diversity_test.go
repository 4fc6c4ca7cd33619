package kademlia

import (
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p-kbucket/peerdiversity"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

func TestOneNetworkDoesNotFillATable(t *testing.T) {
	at := map[peer.ID][]ma.Multiaddr{}
	d := newDiversityFilter(nil)
	d.connected = func(p peer.ID) []ma.Multiaddr { return at[p] }
	f, err := peerdiversity.NewFilter(d, "test", func(peer.ID) int { return 0 })
	if err != nil {
		t.Fatal(err)
	}
	enter := func(format string, count int) (entered []peer.ID) {
		for i := range count {
			p := peer.ID(fmt.Sprintf(format, i))
			at[p] = []ma.Multiaddr{ma.StringCast(string(p) + "/tcp/1"), ma.StringCast(string(p) + "/udp/1/quic-v1")}
			if f.TryAdd(p) {
				entered = append(entered, p)
			}
		}
		return entered
	}
	flood := enter("/ip4/44.5.6.%d", 200)
	if len(flood) != sameNetworkMax {
		t.Errorf("%d peers of one network are in a bucket, want %d", len(flood), sameNetworkMax)
	}
	if neighbors := enter("/ip4/44.5.%d.1", 6); len(neighbors) != 6 {
		t.Errorf("%d of 6 peers of other networks of the same provider entered", len(neighbors))
	}
	for _, p := range flood {
		delete(at, p) // it went
		f.Remove(p)
	}
	if again := enter("/ip4/44.5.6.%d", 20); len(again) != sameNetworkMax {
		t.Errorf("%d peers entered when others had left, want %d", len(again), sameNetworkMax)
	}
}

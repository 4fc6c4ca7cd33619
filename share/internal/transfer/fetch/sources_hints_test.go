package fetch

import (
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

func TestHintsAreLimited(t *testing.T) {
	type told struct {
		teller, peer peer.ID
		addrs        []string
		want         int // number of addresses
	}
	many := func(teller string, n int, want func(i int) int) (list []told) {
		for i := range n {
			list = append(list, told{peer.ID(teller), peer.ID(fmt.Sprint(teller, i)), []string{fmt.Sprintf("/ip4/8.%d.%d.1/tcp/1", teller[0], i)}, want(i)})
		}
		return list
	}
	upTo := func(n int) func(int) int {
		return func(i int) int {
			if i < n {
				return 1
			}
			return 0
		}
	}
	var five []told
	for _, teller := range []string{"a", "b", "c", "d"} {
		five = append(five, many(teller, HintsOfOneMax, upTo(HintsOfOneMax))...)
	}
	five = append(five, many("e", 1, upTo(0))...) // this reaches the limit of 32
	for name, list := range map[string][]told{
		"one at an address": {
			{"a", "p", []string{"/ip4/8.8.8.8/tcp/1"}, 1},
			{"b", "q", []string{"/ip4/8.8.8.8/tcp/2", "/ip4/8.8.8.8/udp/2/quic-v1"}, 0},
			{"b", "r", []string{"/ip4/8.8.8.8/tcp/2", "/ip4/8.8.4.4/tcp/2"}, 1},
			{"b", "p", []string{"/ip4/8.8.8.8/tcp/1", "/ip4/8.8.8.8/udp/1/quic-v1"}, 2}, // the same peer again
		},
		"one in an IPv6 network": {
			{"a", "p", []string{"/ip6/2606:4700:1:2::1/tcp/1"}, 1},
			{"b", "q", []string{"/ip6/2606:4700:1:2:ffff::9/tcp/1"}, 0},
			{"b", "q", []string{"/ip6/2606:4700:1:3::1/tcp/1"}, 1},
		},
		"an IPv4 address in IPv6": {
			{"a", "p", []string{"/ip4/8.8.8.8/tcp/1"}, 1},
			{"b", "q", []string{"/ip6/::ffff:8.8.8.8/tcp/1"}, 0},
		},
		"many on loopback": {
			{"a", "p", []string{"/ip4/127.0.0.1/tcp/1", "/ip6/::1/tcp/1"}, 2},
			{"a", "q", []string{"/ip4/127.0.0.1/tcp/2", "/ip6/::1/tcp/2"}, 2},
		},
		"two addresses of one peer": {
			{"a", "p", []string{"/ip4/8.8.8.8/tcp/1", "/ip4/8.8.4.4/tcp/1", "/ip4/1.1.1.1/tcp/1", "/ip4/8.8.4.4/udp/1/quic-v1"}, 3},
		},
		"few of a teller":   many("a", 3*HintsOfOneMax, upTo(HintsOfOneMax)),
		"few of all":        five,
		"nothing to dial":   {{"a", "p", nil, 0}, {"a", "q", []string{"/dns4/victim.example/tcp/1"}, 0}},
		"refused cost none": append([]told{{"a", "x", nil, 0}}, many("a", HintsOfOneMax, upTo(HintsOfOneMax))...),
	} {
		t.Run(name, func(t *testing.T) {
			var s hintCounter
			for _, p := range list {
				var addrs []ma.Multiaddr
				for _, a := range p.addrs {
					addrs = append(addrs, ma.StringCast(a))
				}
				if got := s.admitAddrs(p.teller, p.peer, addrs); len(got) != p.want {
					t.Errorf("hint from %s for %s at %v: admitted %v, want %d addresses", p.teller, p.peer, addrs, got, p.want)
				}
			}
		})
	}
}

package netaddr

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	ma "github.com/multiformats/go-multiaddr"
)

func TestLinkOrdersAddresses(t *testing.T) {
	want := []ma.Multiaddr{
		ma.StringCast("/ip4/192.0.2.1/tcp/1"),
		ma.StringCast("/ip6/2001:db8::1/tcp/2"),
		ma.StringCast("/ip4/192.0.2.1/udp/3/quic-v1"),
		ma.StringCast("/ip6/2001:db8::1/udp/4/quic-v1"),
		ma.StringCast("/ip4/192.0.2.1/tcp/1" + testRelay),
		ma.StringCast("/ip6/2001:db8::1/tcp/1" + testRelay),
		ma.StringCast("/ip4/192.0.2.1/udp/1/quic-v1" + testRelay),
	}
	for i := 1; i < len(want); i++ {
		for _, pair := range [][]ma.Multiaddr{{want[i-1], want[i]}, {want[i], want[i-1]}} {
			if got := (addrRoles{}).chooseAddrs(pair); !got[0].Equal(want[i-1]) {
				t.Errorf("%v is chosen of %v first", got, pair)
			}
		}
	}
}

func TestLinkHasTheWaysThatReachFarthest(t *testing.T) {
	home := addrRoles{source: netip.MustParseAddr("192.168.1.10"), containers: []netip.Addr{netip.MustParseAddr("172.17.0.1"), netip.MustParseAddr("172.18.0.1")}}
	private := []string{"/ip4/172.17.0.1/tcp/7", "/ip4/172.18.0.1/tcp/7", "/ip4/127.0.0.1/tcp/7", "/ip4/192.168.1.10/tcp/7", "/ip4/192.168.1.10/udp/7/quic-v1"}
	for _, c := range []struct {
		name     string
		has      []string
		want     []string
		anywhere bool
	}{
		{"a home", private, []string{"/ip4/192.168.1.10/tcp/7"}, false},
		{"a home with a relay", append([]string{"/ip4/44.0.0.10/udp/4001/quic-v1" + testRelay, "/ip4/44.0.0.10/tcp/4001" + testRelay}, private...),
			[]string{"/ip4/44.0.0.10/tcp/4001" + testRelay, "/ip4/192.168.1.10/tcp/7", "/ip4/44.0.0.10/udp/4001/quic-v1" + testRelay}, true},
		{"a home with IPv6", append([]string{"/ip6/2a0e:b4::1/tcp/7"}, private...), []string{"/ip6/2a0e:b4::1/tcp/7", "/ip4/192.168.1.10/tcp/7"}, false},
		{"a port opened by the router", append([]string{"/ip4/44.0.0.1/tcp/7"}, private...), []string{"/ip4/44.0.0.1/tcp/7", "/ip4/192.168.1.10/tcp/7"}, true},
		{"two networks, and no way to the internet", []string{"/ip4/10.8.0.6/tcp/7", "/ip4/10.8.0.6/udp/7/quic-v1", "/ip4/192.168.6.1/tcp/7", "/ip4/192.168.6.1/udp/7/quic-v1"},
			[]string{"/ip4/10.8.0.6/tcp/7", "/ip4/192.168.6.1/tcp/7"}, false},
		{"containers alone", private[:3], []string{"/ip4/172.17.0.1/tcp/7"}, false},
		{"one machine alone", private[2:3], private[2:3], false},
		{"a relay of a private network", []string{"/ip4/10.0.0.1/tcp/4001" + testRelay, private[3]}, []string{private[3], "/ip4/10.0.0.1/tcp/4001" + testRelay}, false},
	} {
		var has []ma.Multiaddr
		for _, a := range c.has {
			has = append(has, ma.StringCast(a))
		}
		got := home.chooseAddrs(has)
		var texts []string
		for _, a := range got {
			texts = append(texts, a.String())
		}
		if !slices.Equal(texts, c.want) || Anywhere(got) != c.anywhere {
			t.Errorf("%s: %q, anywhere %v, want %q, %v", c.name, texts, Anywhere(got), c.want, c.anywhere)
		}
	}
}

func TestLinkHasOtherVersionsAndPortsOfARelay(t *testing.T) {
	const home = "/ip4/192.168.1.10/tcp/7"
	all := []ma.Multiaddr{ma.StringCast(home)}
	for _, port := range []string{"/tcp/4001", "/tcp/80", "/tcp/8080", "/tcp/443", "/tcp/443/tls/ws", "/udp/4001/quic-v1"} {
		for _, ip := range []string{"/ip4/44.0.0.10", "/ip6/2a0e:b4::1"} {
			all = append(all, ma.StringCast(ip+port+testRelay))
		}
	}
	var got []string
	for _, a := range addRelayAlternatives(addrRoles{}.chooseAddrs(all), all) {
		got = append(got, strings.TrimSuffix(a.String(), testRelay))
	}
	want := []string{"/ip4/44.0.0.10/tcp/4001", "/ip4/44.0.0.10/udp/4001/quic-v1", "/ip6/2a0e:b4::1/tcp/443", "/ip4/44.0.0.10/tcp/443", "/ip6/2a0e:b4::1/tcp/4001", home}
	if !slices.Equal(got, want) {
		t.Errorf("the link has %q, want %q", got, want)
	}
}

func TestLinkAndCardHaveTheIPv6AddressFromWhichPacketsLeave(t *testing.T) {
	all := []ma.Multiaddr{ma.StringCast("/ip4/44.0.0.1/tcp/7")}
	for _, ip := range []string{"2a0e:b4::1", "2a0e:b4::2", "2a0e:b4::3"} {
		all = append(all, ma.StringCast("/ip6/"+ip+"/tcp/7"), ma.StringCast("/ip6/"+ip+"/udp/7/quic-v1"))
	}
	for _, c := range []struct {
		source    string
		announced []ma.Multiaddr
		want      string
	}{
		{"2a0e:b4::2", nil, "2a0e:b4::2"},
		{"2a0e:b4::3", nil, "2a0e:b4::3"},
		{"fd00::1", nil, "2a0e:b4::1"},
		{"2a0e:b4::2", all[5:], "2a0e:b4::3"},
	} {
		k := LinkChooser{of: addrRoles{source6: netip.MustParseAddr(c.source), announced: c.announced}, till: time.Now().Add(time.Hour)}
		link := "/ip4/44.0.0.1/tcp/7 /ip6/" + c.want + "/tcp/7"
		want := fmt.Sprintf("[%s] [%[1]s /ip6/%s/udp/7/quic-v1]", link, c.want)
		if got := fmt.Sprint(k.Choose(all), k.ChooseForCard(all)); got != want {
			t.Errorf("link and card: %s, want %s", got, want)
		}
	}
}

package node

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	ma "github.com/multiformats/go-multiaddr"
)

func TestAHelperTellsTheAddressAtWhichItIsCalled(t *testing.T) {
	in := func(texts ...string) (addrs []ma.Multiaddr) {
		for _, s := range texts {
			addrs = append(addrs, ma.StringCast(s))
		}
		return addrs
	}
	known := in("/ip4/127.0.0.1/tcp/4001", "/ip4/172.31.0.5/tcp/4001", "/ip4/172.31.0.5/udp/4001/quic-v1")
	var o externalAddrs
	if got := o.addExternalAddrs(known); !slices.EqualFunc(got, known, ma.Multiaddr.Equal) {
		t.Errorf("before anybody called: %v", got)
	}
	public, lie := netip.MustParseAddr("44.0.0.1"), netip.MustParseAddr("44.9.9.9")
	o.recordObservedAddr(lie, netip.MustParsePrefix("44.8.0.0/24"))
	for i := range 2 {
		o.recordObservedAddr(public, netip.MustParsePrefix(fmt.Sprintf("44.7.%d.0/24", i)))
	}
	for range 100 { // one network counts once
		o.recordObservedAddr(lie, netip.MustParsePrefix("44.8.0.0/24"))
	}
	want := append(slices.Clone(known), in("/ip4/44.0.0.1/tcp/4001", "/ip4/44.0.0.1/udp/4001/quic-v1")...)
	if got := o.addExternalAddrs(known); !slices.EqualFunc(got, want, ma.Multiaddr.Equal) {
		t.Errorf("addresses = %v, want %v", got, want)
	}
	o.announced = in("/dns4/hub.example.org/tcp/4001")
	onPublic := in("/ip4/44.5.5.5/tcp/4001")
	if got, want := o.addExternalAddrs(onPublic), append(o.announced, onPublic...); !slices.EqualFunc(got, want, ma.Multiaddr.Equal) {
		t.Errorf("with a public address of its own: %v, want %v", got, want)
	}
	for i := range 10 * seenMax {
		o.recordObservedAddr(netip.AddrFrom4([4]byte{44, 1, byte(i >> 8), byte(i)}), netip.MustParsePrefix("44.8.0.0/24"))
	}
	if len(o.seen) > seenMax || o.mostObservedPublicIP(false) != public {
		t.Errorf("%d addresses are kept, want at most %d; the public one is %s", len(o.seen), seenMax, o.mostObservedPublicIP(false))
	}
}

func TestServerLearnsItsNewPublicAddress(t *testing.T) {
	t.Parallel()
	var o externalAddrs
	old, now := netip.MustParseAddr("44.0.0.1"), netip.MustParseAddr("44.0.0.9")
	for i := range 3 {
		o.recordObservedAddr(old, netip.MustParsePrefix(fmt.Sprintf("44.7.%d.0/24", i)))
	}
	o.recordObservedAddr(now, netip.MustParsePrefix("44.7.0.0/24"))
	for _, want := range []netip.Addr{old, now} {
		o.dropOutdatedVotes(now, func(netip.Prefix) bool { return want == old })
		if got := o.mostObservedPublicIP(false); got != want {
			t.Errorf("the other voters are connected: %v; the address is %s, want %s", want == old, got, want)
		}
	}
}

package netaddr

import (
	"net/netip"
	"testing"
	"time"

	ma "github.com/multiformats/go-multiaddr"
)

func TestViaAddr(t *testing.T) {
	ownNetworks.mu.Lock()
	ownNetworks.all = []netip.Prefix{netip.MustParsePrefix("100.64.7.1/24")}
	ownNetworks.until = time.Now().Add(time.Minute)
	ownNetworks.mu.Unlock()
	defer func() {
		ownNetworks.mu.Lock()
		defer ownNetworks.mu.Unlock()
		ownNetworks.until = time.Time{}
	}()
	for addr, want := range map[string]Via{
		"/ip4/192.168.1.2/tcp/1": ViaLAN, "/ip4/127.0.0.1/tcp/1": ViaLAN, "/ip6/fd00::1/tcp/1": ViaLAN,
		"/ip4/100.64.7.2/tcp/1": ViaLAN, "/ip4/100.64.8.2/tcp/1": ViaDirect, "/ip4/100.127.255.254/udp/1/quic-v1": ViaDirect,
		"/ip4/44.0.0.1/tcp/1": ViaDirect, "/ip4/192.168.1.2/tcp/1" + testRelay: ViaRelay,
	} {
		if got := ViaAddr(ma.StringCast(addr)); got != want {
			t.Errorf("viaAddr(%s) = %s, want %s", addr, got, want)
		}
	}
}

const testRelay = "/p2p/12D3KooWKnDdG3iXw9eTFijk3EWSunZcFi54Zka4wmtqtt6rPxc8/p2p-circuit"

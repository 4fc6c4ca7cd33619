package netaddr

import (
	"net"
	"net/netip"
	"testing"
)

// TestHomeAddrIsWhatAPhoneReaches checks that addresses of containers and tunnels are not used, even if they
// come first or the tunnel takes all traffic.
func TestHomeAddrIsWhatAPhoneReaches(t *testing.T) {
	at := func(name string, flags net.Flags, addr string) interfaceAddr {
		return interfaceAddr{name, net.FlagUp | flags, netip.MustParseAddr(addr)}
	}
	loopback := at("lo", net.FlagLoopback, "127.0.0.1")
	docker := at("docker0", net.FlagBroadcast, "172.17.0.1")
	bridge := at("br-5f1c2d", net.FlagBroadcast, "172.18.0.1")
	cable := at("enp3s0", net.FlagBroadcast, "192.168.1.7")
	wifi := at("wlp2s0", net.FlagBroadcast, "192.168.1.8")
	tunnel := at("tun0", net.FlagPointToPoint, "10.8.0.2")
	public := at("eth0", net.FlagBroadcast, "203.0.113.9")
	v6 := at("enp3s0", net.FlagBroadcast, "fd00::7")
	for _, c := range []struct {
		name   string
		all    []interfaceAddr
		source interfaceAddr
		want   string
	}{
		{"containers come first", []interfaceAddr{loopback, docker, bridge, v6, cable}, cable, "192.168.1.7"},
		{"cable and Wi-Fi", []interfaceAddr{loopback, cable, wifi}, wifi, "192.168.1.8"},
		{"a tunnel takes all traffic", []interfaceAddr{loopback, tunnel, docker, wifi}, tunnel, "192.168.1.8"},
		{"no way to the internet", []interfaceAddr{loopback, docker, cable}, interfaceAddr{}, "192.168.1.7"},
		{"nothing but containers", []interfaceAddr{loopback, docker}, interfaceAddr{}, "172.17.0.1"},
		{"a server in a data centre", []interfaceAddr{loopback, public}, public, "invalid IP"},
	} {
		if got := chooseHomeNetworkAddr(c.all, c.source.addr); got.String() != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

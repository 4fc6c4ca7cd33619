package localnet

import (
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

func routeRow(device, gateway, mask string) string {
	return fmt.Sprintf("%s\t00000000\t%08X\t0003\t0\t0\t100\t%s\t0\t0\t0\n", device, binary.NativeEndian.Uint32(net.ParseIP(gateway).To4()), mask)
}

func neighborRow(addr, flags, hardware, device string) string {
	return fmt.Sprintf("%-16s 0x1  %s  %s  *  %s\n", addr, flags, hardware, device)
}

func TestNetworksAreKnownByTheirRouters(t *testing.T) {
	wifi := link(2, "wlan0", lan, "fe80::1/64 2001:db8::7/64 2001:db8::8/64 2001:db8::9/128 192.168.1.7/24")
	route := routeRow("wlan0", "192.168.1.1", "00000000")
	answer := neighborRow("192.168.1.1", "0x2", "3c:a6:2f:01:02:03", "wlan0")
	const known, unknown = "3c:a6:2f:01:02:03 [192.168.1.0/24 2001:db8::/64]", "[192.168.1.0/24 2001:db8::/64]"
	for name, c := range map[string]struct {
		interfaces              []netaddr.Interface
		routes, neighbors, want string
	}{
		"a home":                     {[]netaddr.Interface{wifi}, route, answer, known},
		"only a router for IPv6":     {[]netaddr.Interface{wifi}, "", "", unknown},
		"an outdated answer":         {[]netaddr.Interface{wifi}, route, strings.Replace(answer, "0x2", "0x0", 1), unknown + " silent pending"},
		"another interface's answer": {[]netaddr.Interface{wifi}, route, strings.Replace(answer, "wlan0", "eth0", 1), unknown + " silent pending"},
		"a router of VRRP":           {[]netaddr.Interface{wifi}, route, neighborRow("192.168.1.1", "0x2", "00:00:5e:00:01:01", "wlan0"), unknown},
		"a second gateway":           {[]netaddr.Interface{wifi}, routeRow("wlan0", "192.168.1.2", "00FFFFFF") + route, answer, known},
		"a VPN has the default route": {[]netaddr.Interface{wifi, link(3, "tun0", lan|net.FlagPointToPoint, "10.8.0.2/24")},
			routeRow("tun0", "10.8.0.1", "00000000") + routeRow("wlan0", "192.168.1.1", "FFFFFFFF"), answer, known},
		"containers, and an unplugged cable": {[]netaddr.Interface{wifi, link(3, "docker0", lan, "172.17.0.1/16"), link(4, "eth0", lan&^net.FlagRunning, "10.0.0.2/8")},
			route, answer, known},
		"inside a container": {[]netaddr.Interface{link(2, "eth0", lan, "172.17.0.2/16")},
			routeRow("eth0", "172.17.0.1", "00000000"), neighborRow("172.17.0.1", "0x2", "02:42:9a:01:02:03", "eth0"), "[172.17.0.0/16]"},
	} {
		routers := parseRouters(c.interfaces, "Iface Destination Gateway Flags RefCnt Use Metric Mask\n"+c.routes, c.neighbors)
		if got := lookAt(new(Finder), 0, system{routers: routers}, c.interfaces...); got != c.want {
			t.Errorf("%s: the networks are %v, want %s", name, got, c.want)
		}
	}
}

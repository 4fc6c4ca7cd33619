package localnet

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
)

func TestTapDevicesAndMobileDataAreNoLocalNetworks(t *testing.T) {
	const both, first, second = "[192.168.1.0/24] [10.8.0.0/24]", "[192.168.1.0/24]", "[10.8.0.0/24]"
	atFirst, atSecond := []router{{index: 1}}, []router{{index: 2}}
	for name, c := range map[string]struct {
		sys               system
		first, second     string
		flags             net.Flags // of the second interface
		networks, tunnels string
	}{
		"a tap device beside a router":    {system{routers: atFirst}, "eth0", "tap0", lan, first, second},
		"one that its driver reveals":     {system{routers: atFirst, taps: []string{"zt0"}}, "eth0", "zt0", lan, first, second},
		"one without a carrier":           {system{routers: atFirst}, "eth0", "tap0", lan &^ net.FlagRunning, first, "[]"},
		"a tunnel with such a name":       {system{routers: atFirst}, "eth0", "OpenVPN Wintun", net.FlagUp, first, second},
		"a tap device beside mobile data": {system{}, "wwan0", "tap0", lan, "", second},
		"one with the only router":        {system{routers: atSecond}, "eth0", "tap0", lan, both, "[]"},
		"one on a machine with no router": {system{}, "eth0", "tap0", lan, both, "[]"},
		"a second cable":                  {system{routers: atFirst}, "eth0", "eth1", lan, both, "[]"},
		"mobile data on Android":          {system{}, "wlan0", "rmnet_data0", net.FlagUp, first, "[]"},
		"its translation to IPv4":         {system{}, "wlan0", "v4-ccmni1", lan | net.FlagPointToPoint, first, "[]"},
		"a modem that imitates Ethernet":  {system{routers: atSecond}, "wlan0", "wwp0s20u4", lan, first, "[]"},
		"a modem on Windows":              {system{modems: []string{"Mobilfunk"}}, "WLAN", "Mobilfunk", net.FlagUp, first, "[]"},
	} {
		var f Finder
		lookAt(&f, 0, c.sys, link(1, c.first, lan, "192.168.1.2/24"), link(2, c.second, c.flags, "10.8.0.2/24"))

		var networks [][]netip.Prefix
		for _, n := range f.networks {
			networks = append(networks, n.Subnets)
		}
		if fmt.Sprint(networks) != "["+c.networks+"]" || fmt.Sprint(f.tunnels) != c.tunnels {
			t.Errorf("%s: the networks are %v, and the tunnels %v; want [%s] and %s", name, networks, f.tunnels, c.networks, c.tunnels)
		}
	}
}

func TestConnectionLeavesByTheInterfaceThatWasCalled(t *testing.T) {
	const wifi, mobile, tunnel, newTap = "192.168.1.2", "100.70.0.2", "10.8.0.2", "10.9.0.2"
	var f Finder
	lookAt(&f, 0, system{},
		link(1, "wlan0", lan, wifi+"/24"),
		link(2, "rmnet0", net.FlagUp, mobile+"/32"),
		link(3, "tun0", lan|net.FlagPointToPoint, tunnel+"/24"),
		link(4, "tap0", lan&^net.FlagRunning, newTap+"/24"))

	for name, c := range map[string]struct{ from, called, usualSource, want string }{
		"the carrier, without Wi-Fi":          {"100.70.0.9", "0.0.0.0", mobile, "mobile"},
		"the carrier, beside Wi-Fi":           {"10.90.0.2", mobile, wifi, "mobile"},
		"an office behind the tunnel":         {"10.20.0.5", tunnel, wifi, "routed in 10.8.0.0/24"},
		"a tap device that has just come up":  {"10.9.0.1", newTap, newTap, "on link in 10.9.0.0/24"},
		"an office behind the router":         {"10.20.0.5", wifi, wifi, "routed"},
		"the called address is unknown":       {"10.20.0.5", "0.0.0.0", wifi, "routed"},
		"a housemate at the tunnel's address": {"192.168.1.7", tunnel, wifi, "on link"},
	} {
		from := netip.MustParseAddr(c.from)
		usual := f.describeRoute(from, netip.MustParseAddr(c.usualSource))
		if got := formatRoute(f.correctRoute(usual, netip.MustParseAddr(c.called), from)); got != c.want {
			t.Errorf("%s: the route is %q, want %q", name, got, c.want)
		}
	}
}

package localnet

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

func TestTunnelsAreKnownByTheirFlags(t *testing.T) {
	got := fmt.Sprint(listTunnels([]netaddr.Interface{
		link(1, "lo", net.FlagUp|net.FlagLoopback, "127.0.0.1/8"),
		link(2, "eth0", lan, "10.2.0.2/24"),
		link(3, "tun0", lan|net.FlagPointToPoint, "10.3.0.2/24"),
		link(4, "Wintun", net.FlagUp, "10.4.0.2/32"),
		link(5, "down", net.FlagPointToPoint, "10.5.0.2/24"),
		link(6, "utun0", lan|net.FlagPointToPoint, "fe80::1/64"),
	}))
	if want := "[10.3.0.0/24 10.4.0.2/32]"; got != want {
		t.Errorf("the tunnels are %s, want %s", got, want)
	}
}

func TestRouteFollowsTheSourceAddress(t *testing.T) {
	const own = "192.168.1.2"
	for name, c := range map[string]struct{ tunnel, to, source, want string }{
		"a housemate":                     {"10.8.0.2/24", "192.168.1.7", own, "on link"},
		"this machine":                    {"10.8.0.2/24", "127.0.0.1", "", "on link"},
		"this machine, at the tunnel":     {"10.8.0.2/24", "10.8.0.2", "10.8.0.2", "on link"},
		"a routed subnet":                 {"10.8.0.2/24", "10.20.0.5", own, "routed"},
		"the other end":                   {"10.8.0.2/24", "10.8.0.1", "10.8.0.2", "on link in 10.8.0.0/24"},
		"an office behind the tunnel":     {"10.8.0.2/24", "10.20.0.5", "10.8.0.2", "routed in 10.8.0.0/24"},
		"a single IPv4 address":           {"10.8.0.2/32", "10.8.0.1", "10.8.0.2", "routed in 10.8.0.2/32"},
		"an IPv6 subnet":                  {"10.8.0.2/24 fd08::2/64", "fd08::1", "fd08::2", "on link in fd08::/64"},
		"a single IPv6 address":           {"fe80::2/64 fd08::2/128", "fd08::1", "fd08::2", "routed in fd08::2/128"},
		"a single one beside a subnet":    {"10.8.0.2/24 fd08::2/128", "fd08::1", "fd08::2", "routed in 10.8.0.0/24"},
		"a link-local address":            {"10.8.0.2/24 fe80::2/64", "fe80::1%tun0", "fe80::2%tun0", "routed in 10.8.0.0/24"},
		"only a link-local address":       {"fe80::2/64", "fe80::1%tun0", "fe80::2%tun0", "unknown"},
		"a tailnet by IPv6":               {"fd7a:115c:a1e0::2/48 100.90.0.2/32", "fd7a:115c:a1e0::1", "fd7a:115c:a1e0::2", "routed in 100.90.0.2/32"},
		"a housemate, and a wide tunnel":  {"192.168.9.2/16", "192.168.1.7", own, "on link"},
		"a tunnel with the home's subnet": {"192.168.1.99/24", "192.168.1.7", own, "on link in 192.168.1.0/24"},
		"a tunnel with the same address":  {own + "/32", "10.8.0.1", own, "routed in 192.168.1.2/32"},
		"the lookup fails":                {"10.8.0.2/24", "192.168.1.7", "", "unknown"},
		"an interface that is too new":    {"10.8.0.2/24", "10.9.0.1", "10.9.0.2", "unknown"},
	} {
		var f Finder
		lookAt(&f, 0, system{}, link(1, "eth0", lan, own+"/24"), link(2, "tun0", lan|net.FlagPointToPoint, c.tunnel))
		source, _ := netip.ParseAddr(c.source) // zero if the lookup fails

		if got := formatRoute(f.describeRoute(netip.MustParseAddr(c.to), source)); got != c.want {
			t.Errorf("%s: the route is %q, want %q", name, got, c.want)
		}
	}
}

func formatRoute(r Route) string {
	text := "routed"
	switch {
	case !r.IsKnown:
		return "unknown"
	case r.IsMobile:
		return "mobile"
	case r.IsOnLink:
		text = "on link"
	}

	if r.Tunnel.IsValid() {
		text += " in " + r.Tunnel.String()
	}
	return text
}

// countingMachine is on a tunnel, and counts the looks at its interface.
type countingMachine struct {
	netaddr.Machine
	looks int
	addr  string
}

func (m *countingMachine) Interface() (net.Interface, netip.Prefix) {
	m.looks++
	return net.Interface{Index: 1, Flags: net.FlagUp}, netip.MustParsePrefix(m.addr)
}

func (*countingMachine) Router() (netip.Addr, net.HardwareAddr) { return netip.Addr{}, nil }

func TestRouteIsAskedOfTheMachineOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &countingMachine{addr: "10.8.0.2/24"}
		f := Finder{Machine: m}
		addr := netip.MustParseAddr("10.8.0.1")
		if got, want := formatRoute(f.RouteTo(addr)), "on link in 10.8.0.0/24"; got != want {
			t.Errorf("the route is %q, want %q", got, want)
		}

		first := m.looks
		f.RouteTo(addr)
		second := m.looks
		time.Sleep(cacheFor)
		f.RouteTo(addr)
		if second != first || m.looks != 2*first {
			t.Errorf("the machine has had %d, %d and %d looks, want new ones only after a second", first, second, m.looks)
		}
	})
}

func TestTunnelIsNoticedAtItsFirstCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &countingMachine{addr: "10.8.0.2/24"}
		f := Finder{Machine: m}
		f.Tunnels()

		m.addr = "10.9.0.2/24"
		if got, want := formatRoute(f.RouteTo(netip.MustParseAddr("10.9.0.1"))), "on link in 10.9.0.0/24"; got != want {
			t.Errorf("the route is %q, want %q", got, want)
		}
	})
}

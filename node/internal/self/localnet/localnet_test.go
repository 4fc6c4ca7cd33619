package localnet

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

const lan = net.FlagUp | net.FlagRunning | net.FlagMulticast

func link(index int, name string, flags net.Flags, addrs string) netaddr.Interface {
	i := netaddr.Interface{Index: index, Name: name, Flags: flags}
	for addr := range strings.FieldsSeq(addrs) {
		i.Prefixes = append(i.Prefixes, netip.MustParsePrefix(addr))
	}
	return i
}

// lookAt describes the networks that f finds in some second.
func lookAt(f *Finder, second int64, sys system, interfaces ...netaddr.Interface) (text string) {
	f.recordLook(interfaces, sys, time.Unix(second, 0))
	for _, n := range f.networks {
		text += fmt.Sprintf(" %s %v", n.Router, n.Subnets)
		for i, isSet := range []bool{n.IsDirect, n.IsSilent, n.IsPending} {
			if isSet {
				text += []string{" direct", " silent", " pending"}[i]
			}
		}
	}
	return strings.TrimSpace(text)
}

func routedBy(hardware ...byte) []router { return []router{{index: 2, hardware: hardware}} }

func TestOnlyCablesAndBridgesOfContainersAreDirect(t *testing.T) {
	eth0 := []string{"eth0"}
	for name, c := range map[string]struct {
		sys        system
		name, addr string
		want       bool
	}{
		"a cable":                      {system{}, "eth0", "169.254.3.4/16 fe80::1/64", true},
		"a cable with fixed addresses": {system{}, "eth0", "10.0.0.2/24", true},
		"a network with only IPv6":     {system{}, "eth0", "2001:db8::7/64", false},
		"hidden routers":               {system{hidesRouters: true}, "wlan0", "10.0.0.2/24", false},
		"hidden routers, and a cable":  {system{hidesRouters: true}, "eth0", "169.254.3.4/16", true},
		"a VPN, by its driver":         {system{taps: eth0}, "eth0", "10.0.0.2/24", false},
		"a VPN, by its name":           {system{}, "ZeroTier One", "10.0.0.2/24", false},
		"a container's bridge":         {system{routers: routedBy(0x7a), uplinks: eth0}, "eth0", "172.28.5.2/24", true},
		"a container at a real router": {system{routers: routedBy(0x3c), uplinks: eth0}, "eth0", "172.28.5.2/24", false},
		"a phone's hotspot":            {system{routers: routedBy(0x7a)}, "eth0", "172.20.10.2/28", false},
	} {
		if n, _ := c.sys.describeNetwork(link(2, c.name, lan, c.addr)); n.IsDirect != c.want {
			t.Errorf("%s: IsDirect = %v", name, n.IsDirect)
		}
	}
}

func TestQuietRouterIsAwaitedAndThenRemembered(t *testing.T) {
	var f Finder
	for _, step := range []struct {
		second  int64
		flags   net.Flags
		routers []router
		want    string
	}{
		{0, lan, nil, "[10.0.0.0/24] direct"},
		{1, lan, routedBy(0x3c), "3c [10.0.0.0/24]"},
		{2, lan, routedBy(), "[10.0.0.0/24] silent pending"},
		{5, lan, routedBy(), "3c [10.0.0.0/24]"},
		{6, lan, nil, "3c [10.0.0.0/24]"},
		{7, lan &^ net.FlagRunning, nil, ""},
		{8, lan, nil, "[10.0.0.0/24] direct pending"},
		{9, lan, routedBy(), "[10.0.0.0/24] silent pending"},
		{12, lan, routedBy(), "[10.0.0.0/24] silent"},
		{13, lan, routedBy(0x74), "74 [10.0.0.0/24]"},
	} {
		if got := lookAt(&f, step.second, system{routers: step.routers}, link(2, "eth0", step.flags, "10.0.0.2/24")); got != step.want {
			t.Errorf("second %d: the network is %q, want %q", step.second, got, step.want)
		}
	}
}

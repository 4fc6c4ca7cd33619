package e2e

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/p2pshare/p2pshare/cli/tests/e2e/lab"
)

// backbone is a router that connects places. Each place has a subnet of its own, so multicast leads nowhere.
type backbone struct {
	*lab.Network
	router string
	places int
}

// addrFamily is the format of the addresses on a backbone, with the number of a place and that of a host.
type addrFamily string

const (
	public4       addrFamily = "44.%d.0.%d/24"
	public6       addrFamily = "2a0e:%d::%d/64"
	uniqueLocal   addrFamily = "fd00:%d::%d/64"
	yggdrasil     addrFamily = "200:%d::%d/64"
	intranet      addrFamily = "10.%d.0.%d/24"
	carrier       addrFamily = "100.70.%d.%d/24"
	benchmarking  addrFamily = "198.18.%d.%d/24"
	documentation addrFamily = "2001:db8:%d::%d/64"
)

// place is a machine, and the address at which the backbone reaches it or its router.
type place struct {
	netns   string
	outside netip.Addr
	inside  netip.Addr // zero without a router
	router  string
	hub     string // the network behind the router
}

func newBackbone(t *testing.T) *backbone {
	lab.NeedNFT(t)
	b := &backbone{Network: lab.NewNetwork(t)}
	b.router = b.Host("core")
	b.forward(b.router)
	return b
}

func (b *backbone) forward(router string) {
	b.RunIn(router, "sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")
}

// link gives a machine an address and a default route on a new subnet of a router.
func (b *backbone) link(router, machine string, gateway, own netip.Prefix) (hub string) {
	b.places++
	hub = b.Hub(fmt.Sprint("hub", b.places))
	b.AddInterface(router, fmt.Sprint("down", b.places), gateway.String(), hub)
	b.AddInterface(machine, "eth0", own.String(), hub)
	b.RunIn(machine, "ip", "route", "add", "default", "via", gateway.Addr().String())
	return hub
}

// nextAddrs returns the addresses of the gateway and of a host in the next subnet.
func (b *backbone) nextAddrs(f addrFamily) (gateway, host netip.Prefix) {
	return netip.MustParsePrefix(fmt.Sprintf(string(f), b.places+1, 1)), netip.MustParsePrefix(fmt.Sprintf(string(f), b.places+1, 2))
}

// routed adds a machine that everybody can dial.
func (b *backbone) routed(name string, f addrFamily) place {
	gateway, own := b.nextAddrs(f)
	p := place{netns: b.Host(name), outside: own.Addr()}
	b.link(b.router, p.netns, gateway, own)
	return p
}

// behindNAT adds a machine behind an ordinary router.
func (b *backbone) behindNAT(name string, f addrFamily) place {
	router := b.routed(name+"-nat", f)
	b.forward(router.netns)
	b.RunIn(router.netns, "nft", `table inet nat {
		chain enter { type nat hook prerouting priority -100; }
		chain leave { type nat hook postrouting priority 100; oifname "eth0" masquerade; }
		chain own { type filter hook input priority 0; iifname "eth0" meta l4proto { tcp, udp } ct state new drop; }
		chain through { type filter hook forward priority 0; policy drop;
			ct state established,related accept; iifname != "eth0" accept; ct status dnat accept; }
	}`)

	home := addrFamily("192.168.%d.%d/24")
	if router.outside.Is6() {
		home = "fdaa:%d::%d/64"
	}
	gateway, own := b.nextAddrs(home)
	p := place{netns: b.Host(name), outside: router.outside, inside: own.Addr(), router: router.netns}
	p.hub = b.link(p.router, p.netns, gateway, own)
	return p
}

// beside adds a second machine behind the router of another.
func (b *backbone) beside(name string, other place) place {
	p := other
	p.netns = b.Host(name)
	p.inside = other.inside.Next()
	b.AddInterface(p.netns, "eth0", p.inside.String()+"/24", p.hub)
	b.RunIn(p.netns, "ip", "route", "add", "default", "via", other.inside.Prev().String())
	return p
}

// forwardPort lets the router of p forward a port to the port 4001 of p, and returns the address outside.
func (b *backbone) forwardPort(p place, port uint16) string {
	rule := fmt.Sprintf(`add rule inet nat enter iifname "eth0" meta l4proto { tcp, udp } th dport %d dnat ip to %s:4001`, port, p.inside)
	b.RunIn(p.router, "nft", rule)
	return netip.AddrPortFrom(p.outside, port).String()
}

// joinVPN connects machines as Tailscale does, each with a /32 and without multicast. The first is 100.80.0.1.
func (b *backbone) joinVPN(places ...place) {
	hub := b.Hub("vpn")
	for i, p := range places {
		b.AddInterface(p.netns, "tailscale0", fmt.Sprintf("100.%d.0.1/32", 80+i), hub)
		b.RunIn(p.netns, "ip", "link", "set", "tailscale0", "multicast", "off")
		b.RunIn(p.netns, "ip", "route", "add", "100.64.0.0/10", "dev", "tailscale0")
	}
}

// at4001 returns the address of a bootstrap peer.
func at4001(ip netip.Addr) string { return netip.AddrPortFrom(ip, 4001).String() }

package lab

import (
	"cmp"
	"fmt"
)

// Internet is a network of hosts with public addresses, which is not connected to anything else.
type Internet struct {
	*Network
	hub   string
	homes int
}

// Internet creates an internet without hosts.
func (nw *Network) Internet() *Internet {
	nw.T.Helper()
	return &Internet{Network: nw, hub: nw.Hub("inet")}
}

// PublicHost creates a host with an address in 44.0.0.0/8. Home networks have 44.101.0.1 and so on, each in its
// own /16.
func (n *Internet) PublicHost(name, address string) string {
	n.T.Helper()
	ns := n.Host(name)
	n.AddInterface(ns, "eth0", address+"/8", n.hub)
	n.Run("ip", "-n", ns, "route", "add", "default", "dev", "eth0") // leads nowhere
	return ns
}

// StartBootstrap starts a p2pshare bootstrap peer at 44.0.0.10, and returns its address.
func (n *Internet) StartBootstrap(flags ...string) string {
	n.T.Helper()
	boot := NewPeer(n.T, append([]string{"--no-lan"}, flags...)...)
	boot.Netns = n.PublicHost("boot", "44.0.0.10")
	return boot.Serve(n.T, "bootstrap").Addr(n.T)
}

// Mapping is the method by which a router assigns external ports to the hosts of a home.
type Mapping string

const (
	// PortRestricted uses the same port for all destinations, and accepts packets only from these.
	PortRestricted Mapping = ""
	// FullCone accepts packets from everyone at a port that was used for sending, also for TCP.
	FullCone Mapping = "full cone"
	// Symmetric uses another port for each destination.
	Symmetric Mapping = "symmetric"
)

// Router describes the behavior of a home's router. The zero value is the most common one.
type Router struct {
	Mapping Mapping
	Refuses bool // reject unexpected packets instead of dropping them, so that an early punch closes the hole
	NoUDP   bool
}

func (r Router) String() string {
	name := cmp.Or(string(r.Mapping), "port-restricted")
	if r.Refuses {
		name += ", refuses"
	}
	if r.NoUDP {
		name += ", no UDP"
	}
	return name
}

// Rules returns the router's packet filter. It also counts what hosts of the home send to the internet, even
// if it does not arrive.
func (r Router) Rules() string {
	unasked := "drop"
	masquerade := "masquerade"
	enter := ""
	learn := ""
	udp := ""
	if r.Refuses {
		unasked = "accept" // nothing is listening there, so the kernel rejects them
	}
	switch r.Mapping {
	case FullCone:
		learn = `iifname "br0" meta l4proto tcp update @tcpPorts { tcp sport : ip saddr };
			iifname "br0" meta l4proto udp update @udpPorts { udp sport : ip saddr };`
		enter = `iifname "wan0" meta l4proto tcp dnat to tcp dport map @tcpPorts;
			iifname "wan0" meta l4proto udp dnat to udp dport map @udpPorts;`
	case Symmetric:
		masquerade = "masquerade fully-random"
	}
	if r.NoUDP {
		udp = "meta l4proto udp drop;"
	}
	return fmt.Sprintf(`table ip nat {
		map tcpPorts { type inet_service : ipv4_addr; flags dynamic,timeout; timeout 5m; size 65535; }
		map udpPorts { type inet_service : ipv4_addr; flags dynamic,timeout; timeout 5m; size 65535; }
		chain enter { type nat hook prerouting priority -100; %s }
		chain leave { type nat hook postrouting priority 100; oifname "wan0" %s; }
		chain own { type filter hook input priority 0; ct state established,related accept; iifname "wan0" %s; }
		chain through { type filter hook forward priority 0; policy drop; %s %s
			ct state established,related accept; iifname "br0" accept; ct status dnat accept; }
	}
	table inet beyond {
		counter sent {}
		set to4 { type ipv4_addr; flags dynamic; size 1024; }
		set to6 { type ipv6_addr; flags dynamic; size 1024; }
		chain through { type filter hook forward priority -10; oifname != "wan0" return
			counter name sent
			add @to4 { ip daddr }
			add @to6 { ip6 daddr }
		}
	}`, enter, masquerade, unasked, udp, learn)
}

// Home is a network behind a router.
type Home struct {
	*Network
	Router string // namespace of the router
	number int    // its addresses begin with 192.168.number, modulo 256
	hosts  int
}

// Home creates a home network, whose router is connected to this internet.
func (n *Internet) Home(name string, r Router) *Home {
	n.T.Helper()
	n.homes++
	h := &Home{Network: n.Network, number: n.homes}
	h.Router = n.Host("nat-" + name)
	n.AddInterface(h.Router, "wan0", fmt.Sprintf("44.%d.0.1/8", 100+n.homes), n.hub)
	n.Run("ip", "-n", h.Router, "route", "add", "default", "dev", "wan0") // leads nowhere
	h.startRouter(r)
	return h
}

func (h *Home) startRouter(r Router) {
	h.bridge(h.Router)
	h.Run("ip", "-n", h.Router, "addr", "add", h.Address(1)+"/24", "dev", "br0")
	h.RunIn(h.Router, "sysctl", "-qw", "net.ipv4.ip_forward=1")
	h.RunIn(h.Router, "nft", r.Rules())
}

// Address returns the address of the host with this number. The router has the number 1.
func (h *Home) Address(host int) string { return fmt.Sprintf("192.168.%d.%d", h.number%256, host) }

// Host creates a host in the home network, with an address from 192.168.N.10.
func (h *Home) Host(name string) string {
	h.T.Helper()
	ns := h.Network.Host(name)
	h.AddInterface(ns, "eth0", h.Address(10+h.hosts)+"/24", h.Router)
	h.Run("ip", "-n", ns, "route", "add", "default", "via", h.Address(1))
	h.hosts++
	return ns
}

// DualStack also gives hosts of the home public IPv6 addresses. The router counts and drops what they send
// there.
func (h *Home) DualStack(hosts ...string) {
	h.T.Helper()
	net := h.prefix6()
	h.RunIn(h.Router, "sysctl", "-qw", "net.ipv6.conf.all.forwarding=1")
	h.Run("ip", "-n", h.Router, "addr", "add", net+"1/64", "dev", "br0")
	h.Run("ip", "-n", h.Router, "-6", "route", "add", "default", "dev", "wan0")
	for i, ns := range hosts {
		h.Run("ip", "-n", ns, "addr", "add", fmt.Sprintf("%s%d/64", net, 10+i), "dev", "eth0")
		h.Run("ip", "-n", ns, "-6", "route", "add", "default", "via", net+"1")
	}
}

func (h *Home) prefix6() string { return fmt.Sprintf("2a0e:b4:%d::", h.number) }

// guardIPv6 lets the router drop the IPv6 packets that no host of the home has asked for.
func (h *Home) guardIPv6() {
	h.T.Helper()
	h.RunIn(h.Router, "nft", `table ip6 firewall { chain through { type filter hook forward priority 0; policy drop;
		ct state established,related accept; iifname "br0" accept
	}
}`)
}

// addTemporaryAddress gives the first host of DualStack a temporary address (RFC 8981), from which it then sends.
func (h *Home) addTemporaryAddress(ns string) {
	h.T.Helper()
	h.RunIn(ns, "sysctl", "-qw", "net.ipv6.conf.eth0.use_tempaddr=2")
	h.Run("ip", "-n", ns, "addr", "change", h.prefix6()+"10/64", "dev", "eth0", "mngtmpaddr")
	if h.Run("ip", "-n", ns, "-6", "addr", "show", "temporary") == "" {
		h.T.Fatal("the host got no temporary address")
	}
}

// addInnerRouter connects an ordinary router to the home, and returns the network behind it.
func (h *Home) addInnerRouter(name string) *Home {
	h.T.Helper()
	inner := &Home{Network: h.Network, number: h.number + 128, Router: h.Network.Host("inner-" + name)}
	h.AddInterface(inner.Router, "wan0", h.Address(2)+"/24", h.Router)
	h.Run("ip", "-n", inner.Router, "route", "add", "default", "via", h.Address(1))
	inner.startRouter(Router{})
	return inner
}

// lengthenWayOut takes as much from the TTL of each packet that leaves the home as so many further routers would. A packet
// that would end at one of them ends at the next real one.
func (h *Home) lengthenWayOut(routers int) {
	h.T.Helper()
	const usualTTL = 64
	rules := `table inet way { chain leave { type filter hook postrouting priority 200; oifname != "wan0" return;`
	for ttl := 2; ttl <= usualTTL; ttl++ { // nft can neither subtract, nor take a TTL from a map
		rules += fmt.Sprintf("ip ttl %[1]d ip ttl set %[2]d; ip6 hoplimit %[1]d ip6 hoplimit set %[2]d;", ttl, max(1, ttl-routers))
	}
	h.RunIn(h.Router, "nft", rules+"}; }")
}

// SentPackets returns the packets that the hosts of the home sent to the internet, and their destinations as
// listed by nft.
func (h *Home) SentPackets() (sent PacketCount, to string) {
	h.T.Helper()
	return h.Counters(h.Router)["sent"], h.RunIn(h.Router, "nft", "list", "table", "inet", "beyond")
}

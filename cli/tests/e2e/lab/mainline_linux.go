package lab

import (
	_ "embed"
	"fmt"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

//go:embed mainline.py
var mainlineScript string

const (
	mainlineTrip = 80 * time.Millisecond
	// MainlineEntry is the first node of a Mainline.
	MainlineEntry = "44.10.0.1"
)

// Mainline is an internet with a DHT of real libtorrent nodes, of which a third does not answer the homes. A router
// lies between any two homes, and each round trip from a home takes 80 ms. There is no IPFS and no relay.
type Mainline struct {
	*Network
	core  string // namespace of that router
	homes *atomic.Int32
}

// StartMainline starts the nodes at 44.10.0.1, 44.11.0.1 and so on, because libtorrent accepts only one of a subnet.
func (nw *Network) StartMainline() *Mainline {
	nw.T.Helper()
	NeedLibtorrent(nw.T)
	NeedNFT(nw.T)
	count := testset.Count(21, 21, 60)
	m := &Mainline{Network: nw, core: nw.Host("core"), homes: new(atomic.Int32)}
	nodes := nw.Host("nodes")
	m.connectToCore(nodes, "nodes", MainlineEntry, "44.0.0.0/8", 0)
	args := []string{"netns", "exec", nodes, Python, "-c", mainlineScript}
	for i := range count {
		args = append(args, fmt.Sprintf("44.%d.0.1", 10+i))
		nw.Run("ip", "-n", nodes, "addr", "replace", args[len(args)-1]+"/8", "dev", "wan0")
	}
	nw.RunIn(m.core, "sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")
	// libtorrent lists a writer as a node. In so small a DHT, one home would ask the other, and open its NAT by luck.
	nw.RunIn(m.core, "nft", fmt.Sprintf(`table ip lab { chain through { type filter hook forward priority 0;
		ip daddr 44.%d.0.0-44.255.0.0 drop
		ip saddr 45.0.0.0/8 ip daddr 45.0.0.0/8 meta l4proto udp @th,64,32 0x64313a61 drop
	}
}`, 10+count*2/3))
	StartProcess(nw.T, exec.CommandContext(nw.T.Context(), "ip", args...)).AwaitLine(nw.T, 0, CommandMax, "ready")
	return m
}

func (m *Mainline) connectToCore(ns, dev, address, routed string, loss float64) {
	m.connectTunnels(m.tunnel(ns, "wan0", address+"/8", "1500"), m.tunnel(m.core, dev, "46.0.0.1/32", "1500"), mainlineTrip/4, 0, loss)
	m.Run("ip", "-n", ns, "route", "add", "default", "dev", "wan0")
	m.Run("ip", "-n", m.core, "route", "add", routed, "dev", dev)
}

// Silence makes a node stop answering the homes.
func (m *Mainline) Silence(address string) {
	m.RunIn(m.core, "nft", "add rule ip lab through ip daddr "+address+" drop")
}

// DropProbes lets every guess of a port miss.
func (m *Mainline) DropProbes() {
	m.RunIn(m.core, "nft", "add rule ip lab through meta l4proto udp @th,64,32 0x64313a67 drop") // they begin with d1:g
}

// Within lets a subtest use this internet. Its homes are removed when it ends. Such subtests may run side by side.
func (m *Mainline) Within(t testing.TB) *Mainline {
	return &Mainline{Network: &Network{T: t, prefix: m.prefix}, core: m.core, homes: m.homes}
}

// Access describes how a computer is connected to a Mainline.
type Access struct {
	Router      Router // the one with the outside address
	InnerRouter bool   // an ordinary router lies between that one and the computer
	IPv6        bool   // behind a firewall, and with a temporary address; not with InnerRouter
	Distance    int    // number of routers that packets pass between Router and that of another home; 0: 1
	Line        Line   // only its rate, queue and loss count; zero: it has no limits
}

// Settle returns a peer in a new home, which has an outside address in 45.1.0.0/16.
func (m *Mainline) Settle(r Router, flags ...string) (*Peer, *Home) {
	m.T.Helper()
	return m.SettleWith(Access{Router: r}, flags...)
}

// SettleWith is like Settle, for more kinds of homes.
func (m *Mainline) SettleWith(a Access, flags ...string) (*Peer, *Home) {
	m.T.Helper()
	h := &Home{Network: m.Network, number: int(m.homes.Add(1))}
	name := h.lineName()
	outside := h.outsideAddress(1)
	h.Router = m.Host("nat-" + name)
	m.connectToCore(h.Router, name, outside, outside, a.Line.Loss)
	h.startRouter(a.Router)
	if a.Distance > 1 {
		h.lengthenWayOut(a.Distance - 1)
	}
	const absentIPFS = "/ip4/44.200.0.1/tcp/4001/p2p/12D3KooWGao1MmQGD67A1z3MZaVSuWeHeCZvw4gxmRHKkXhj76C5"
	p := NewPeer(m.T, append(flags, "--mainline-nodes", MainlineEntry+":6881", "--ipfs-peer", absentIPFS)...)
	innermost := h
	if a.InnerRouter {
		innermost = h.addInnerRouter(name)
	}
	p.Netns = innermost.Host(name)
	if a.Line.Megabits > 0 {
		m.limitRate(h.Router, "wan0", a.Line)
		m.useCUBIC(p.Netns, innermost.Address(1))
	}
	if a.IPv6 {
		h.guardIPv6()
		h.DualStack(p.Netns)
		h.addTemporaryAddress(p.Netns)
		m.Run("ip", "-n", m.core, "route", "add", h.prefix6()+"/64", "dev", name)
	}
	return p, h
}

// StartBootstrap starts a p2pshare bootstrap peer with a public address, and returns that.
func (m *Mainline) StartBootstrap() string {
	m.T.Helper()
	const address = "47.0.0.10"
	boot := NewPeer(m.T, "--no-lan")
	boot.Netns = m.Host("boot")
	m.connectToCore(boot.Netns, "boot", address, address, 0)
	return boot.Serve(m.T, "bootstrap").Addr(m.T)
}

// ForwardTCP forwards a port to the first host of a home, and returns the home's outside address.
func (m *Mainline) ForwardTCP(h *Home, port int) string {
	m.T.Helper()
	m.RunIn(h.Router, "nft", fmt.Sprintf(`add rule ip nat enter iifname "wan0" tcp dport %d dnat to %s`, port, h.Address(10)))
	return h.outsideAddress(1)
}

// CountArrived returns the bytes of the IP packets that have reached a host of a home.
func (m *Mainline) CountArrived(ns string) int64 { return m.countArrived(ns) }

// lineName returns the name of the core's interface towards a home.
func (h *Home) lineName() string { return fmt.Sprint("home", h.number) }

// outsideAddress returns the home's address in 45.block.0.0/16. The homes fill one /24 after the other, because libtorrent
// lists a writer as a node, but only one of a /24. Hundreds of homes that have left would otherwise hide the real nodes.
func (h *Home) outsideAddress(block int) string {
	return fmt.Sprintf("45.%d.%d.%d", block, h.number/250, 1+h.number%250)
}

// Renumber gives a home another outside address, as providers do at night.
func (m *Mainline) Renumber(h *Home) {
	outside := h.outsideAddress(2)
	m.Run("ip", "-n", m.core, "route", "add", outside, "dev", h.lineName())
	m.Run("ip", "-n", h.Router, "addr", "flush", "dev", "wan0")
	m.Run("ip", "-n", h.Router, "addr", "add", outside+"/8", "dev", "wan0")
	m.Run("ip", "-n", h.Router, "route", "replace", "default", "dev", "wan0")
}

package lab

import (
	_ "embed"
	"fmt"
	"os/exec"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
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
	homes int
}

// StartMainline starts the nodes at 44.10.0.1, 44.11.0.1 and so on, because libtorrent accepts only one of a subnet.
func (nw *Network) StartMainline() *Mainline {
	nw.T.Helper()
	NeedLibtorrent(nw.T)
	NeedNFT(nw.T)
	count := testset.Count(21, 21, 60)
	m := &Mainline{Network: nw, core: nw.Host("core")}
	nodes := nw.Host("nodes")
	m.connectToCore(nodes, "nodes", MainlineEntry, "44.0.0.0/8")
	args := []string{"netns", "exec", nodes, Python, "-c", mainlineScript}
	for i := range count {
		args = append(args, fmt.Sprintf("44.%d.0.1", 10+i))
		nw.Run("ip", "-n", nodes, "addr", "replace", args[len(args)-1]+"/8", "dev", "wan0")
	}
	nw.RunIn(m.core, "sysctl", "-qw", "net.ipv4.ip_forward=1")
	// libtorrent lists a writer as a node. In so small a DHT, one home would ask the other, and open its NAT by luck.
	nw.RunIn(m.core, "nft", fmt.Sprintf(`table ip lab { chain through { type filter hook forward priority 0;
		ip daddr 44.%d.0.0-44.255.0.0 drop
		ip saddr 45.0.0.0/8 ip daddr 45.0.0.0/8 meta l4proto udp @th,64,32 0x64313a61 drop
	}
}`, 10+count*2/3))
	StartProcess(nw.T, exec.CommandContext(nw.T.Context(), "ip", args...)).AwaitLine(nw.T, 0, CommandMax, "ready")
	return m
}

func (m *Mainline) connectToCore(ns, dev, address, routed string) {
	m.connectTunnels(m.tunnel(ns, "wan0", address+"/8", "1500"), m.tunnel(m.core, dev, "46.0.0.1/32", "1500"), mainlineTrip/4, 0, 0)
	m.Run("ip", "-n", ns, "route", "add", "default", "dev", "wan0")
	m.Run("ip", "-n", m.core, "route", "add", routed, "dev", dev)
}

// Silence makes a node stop answering the homes.
func (m *Mainline) Silence(address string) {
	m.RunIn(m.core, "nft", "add rule ip lab through ip daddr "+address+" drop")
}

// Settle returns a peer in a new home, which has the outside address 45.N.0.1.
func (m *Mainline) Settle(r Router, flags ...string) (*Peer, *Home) {
	m.T.Helper()
	m.homes++
	name := fmt.Sprint("home", m.homes)
	h := &Home{Network: m.Network, number: m.homes, Router: m.Host("nat-" + name)}
	m.connectToCore(h.Router, name, fmt.Sprintf("45.%d.0.1", h.number), fmt.Sprintf("45.%d.0.0/16", h.number))
	h.startRouter(r)
	const absentIPFS = "/ip4/44.200.0.1/tcp/4001/p2p/12D3KooWGao1MmQGD67A1z3MZaVSuWeHeCZvw4gxmRHKkXhj76C5"
	p := NewPeer(m.T, append(flags, "--mainline-nodes", MainlineEntry+":6881", "--ipfs-peer", absentIPFS)...)
	p.Netns = h.Host(name)
	return p, h
}

// Renumber gives a home another outside address, as providers do at night.
func (m *Mainline) Renumber(h *Home) {
	m.Run("ip", "-n", h.Router, "addr", "flush", "dev", "wan0")
	m.Run("ip", "-n", h.Router, "addr", "add", fmt.Sprintf("45.%d.7.7/8", h.number), "dev", "wan0")
	m.Run("ip", "-n", h.Router, "route", "replace", "default", "dev", "wan0")
}

package lab

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// ForwardedPort is the TCP port that the routers of SeparateHomes forward. It is BitTorrent's, and p2pshare does not use it.
const ForwardedPort = "6881"

// Topology is a network for one sharer and its receivers.
type Topology struct {
	Sharer    Machine
	Receivers []Machine
	Bootstrap *Machine // the machine for a bootstrap peer; nil on a local network
}

// Machine is a host with one interface.
type Machine struct {
	Netns   string
	Address string // its router's outside address in SeparateHomes; empty in an office
	dev     string
	network *Network
}

// LimitUplink sets the rate at which the machine can send.
func (m Machine) LimitUplink(megabits int) {
	m.network.T.Helper()
	rate := fmt.Sprint(megabits, "mbit")
	m.network.RunIn(m.Netns, "tc", "qdisc", "replace", "dev", m.dev, "root", "tbf", "rate", rate, "burst", "128k", "latency", "50ms")
}

// CountSent returns the bytes of all packets that have left the machine. Unlike Network.Sent, it leaves out those that the
// uplink's queue has dropped.
func (m Machine) CountSent() int64 {
	m.network.T.Helper()
	text := m.network.RunIn(m.Netns, "cat", "/sys/class/net/"+m.dev+"/statistics/tx_bytes")
	bytes, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	NoError(m.network.T, err)
	return bytes
}

// Classroom puts all machines on one local network.
func (nw *Network) Classroom(receivers int) Topology {
	nw.T.Helper()
	var all []Machine
	for i, ns := range nw.LAN(1 + receivers) {
		nw.Run("ip", "-n", ns, "route", "add", "default", "dev", "eth0") // leads nowhere, but libtorrent needs one
		all = append(all, Machine{ns, fmt.Sprint("10.77.0.", i+1), "eth0", nw})
	}
	return Topology{Sharer: all[0], Receivers: all[1:]}
}

// GuestNetwork is like Classroom, but each receiver reaches only the sharer.
func (nw *Network) GuestNetwork(receivers int) Topology {
	nw.T.Helper()
	room := nw.Classroom(receivers)
	for i := range receivers {
		port := fmt.Sprint("p", nw.links-i) // the receivers were connected last
		nw.Run("ip", "-n", nw.prefix+"sw", "link", "set", port, "type", "bridge_slave", "isolated", "on")
	}
	return room
}

// WiFi returns a Classroom in which all packets from and to the receivers share one rate. So a packet between two of them takes twice
// as much of it. The sharer has a cable, unless it is on the air too.
func WiFi(megabits int, isSharerOnAir bool) func(*Network, int) Topology {
	return func(nw *Network, receivers int) Topology {
		nw.T.Helper()
		room := nw.Classroom(receivers)
		accessPoint := nw.prefix + "sw"
		nw.Run("ip", "-n", accessPoint, "link", "add", "air", "up", "type", "ifb")
		nw.RunIn(accessPoint, "tc", "qdisc", "add", "dev", "air", "root", "tbf", "rate", fmt.Sprint(megabits, "mbit"), "burst", "32k", "latency", "100ms")

		onAir := receivers
		if isSharerOnAir {
			onAir++
		}
		for i := range onAir {
			port := fmt.Sprint("p", nw.links-i) // the receivers were connected last
			nw.RunIn(accessPoint, "tc", "qdisc", "add", "dev", port, "clsact")
			for _, way := range []string{"ingress", "egress"} {
				nw.RunIn(accessPoint, "tc", "filter", "add", "dev", port, way, "protocol", "all", "u32", "match", "u32", "0", "0",
					"action", "mirred", "egress", "redirect", "dev", "air")
			}
		}
		return room
	}
}

// DistantMachines gives each pair of machines a round trip of 40 ms.
func (nw *Network) DistantMachines(receivers int) Topology {
	nw.T.Helper()
	var all []Machine
	for i, ns := range nw.FarApart(2+receivers, 40*time.Millisecond, 0) {
		dev := fmt.Sprint("tun", i+1)
		nw.Run("ip", "-n", ns, "route", "add", "default", "dev", dev) // as in Classroom
		all = append(all, Machine{ns, fmt.Sprint("10.78.0.", i+1), dev, nw})
	}
	return Topology{Bootstrap: &all[0], Sharer: all[1], Receivers: all[2:]}
}

// SeparateHomes puts the sharer and each receiver behind a router of its own.
func (nw *Network) SeparateHomes(receivers int) Topology {
	nw.T.Helper()
	NeedNFT(nw.T)
	inet := nw.Internet()
	boot := inet.addPublicMachine("boot", "44.0.0.10")
	var all []Machine
	for i := range 1 + receivers {
		name := fmt.Sprint("home", i)
		home := inet.Home(name, Router{})
		nw.RunIn(home.Router, "nft", fmt.Sprintf(`add rule ip nat enter iifname "wan0" tcp dport %s dnat to %s`, ForwardedPort, home.Address(10)))
		all = append(all, Machine{home.Host(name), fmt.Sprintf("44.%d.0.1", 100+home.number), "eth0", nw})
	}
	return Topology{Bootstrap: &boot, Sharer: all[0], Receivers: all[1:]}
}

// Office puts all receivers behind one router, and gives the sharer a public address.
func (nw *Network) Office(receivers int) Topology {
	nw.T.Helper()
	NeedNFT(nw.T)
	inet := nw.Internet()
	boot := inet.addPublicMachine("boot", "44.0.0.10")
	office := inet.Home("office", Router{})
	var desks []Machine
	for i := range receivers {
		desks = append(desks, Machine{office.Host(fmt.Sprint("desk", i)), "", "eth0", nw})
	}
	return Topology{Bootstrap: &boot, Sharer: inet.addPublicMachine("sharer", "44.1.0.1"), Receivers: desks}
}

func (n *Internet) addPublicMachine(name, address string) Machine {
	n.T.Helper()
	return Machine{n.PublicHost(name, address), address, "eth0", n.Network}
}

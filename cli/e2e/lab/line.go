package lab

import (
	"fmt"
	"time"
)

// Line describes the internet connection of a house. Its router queues up to 400 ms, as many do.
type Line struct {
	Megabits          int
	RoundTrip, Jitter time.Duration
	Loss              float64
}

// Street is two networks, with a Line from the first to the second.
type Street struct {
	*Network
	routers [2]string
	hosts   int
}

// Street creates the networks 10.80.0.0/24 and 10.80.1.0/24.
func (nw *Network) Street(l Line) *Street {
	nw.T.Helper()
	s := &Street{Network: nw}
	s.routers[0], s.routers[1] = nw.connectRouters(l)
	for side, router := range s.routers {
		nw.bridge(router)
		nw.Run("ip", "-n", router, "addr", "add", fmt.Sprintf("10.80.%d.1/24", side), "dev", "br0")
		nw.Run("ip", "-n", router, "route", "add", "default", "dev", "tun0")
		nw.RunIn(router, "sysctl", "-qw", "net.ipv4.ip_forward=1")
	}
	rate, burst := fmt.Sprint(l.Megabits, "mbit"), fmt.Sprint(max(16, l.Megabits), "k")
	nw.RunIn(s.routers[0], "tc", "qdisc", "replace", "dev", "tun0", "root", "tbf", "rate", rate, "burst", burst, "latency", "400ms")
	return s
}

// Resident creates a host before the line (side 0) or behind it (side 1). It uses CUBIC, like most computers.
func (s *Street) Resident(side int) (ns, address string) {
	s.T.Helper()
	s.hosts++
	ns, address = s.Host(fmt.Sprint("resident", s.hosts)), fmt.Sprintf("10.80.%d.%d", side, 10+s.hosts)
	s.AddInterface(ns, "eth0", address+"/24", s.routers[side])
	s.Run("ip", "-n", ns, "link", "set", "eth0", "gso_max_segs", "1")
	s.Run("ip", "-n", ns, "route", "add", "default", "via", fmt.Sprintf("10.80.%d.1", side), "congctl", "cubic")
	return ns, address
}

// CountArrived returns the bytes of the IP packets that have reached a resident.
func (s *Street) CountArrived(ns string) int64 {
	s.T.Helper()
	const statistics, ethernetHeader = "/sys/class/net/eth0/statistics/", 14
	var bytes, packets int64
	if _, err := fmt.Sscan(s.RunIn(ns, "cat", statistics+"rx_bytes", statistics+"rx_packets"), &bytes, &packets); err != nil {
		s.T.Fatal(err)
	}
	return bytes - ethernetHeader*packets
}

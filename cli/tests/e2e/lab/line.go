package lab

import (
	"cmp"
	"fmt"
	"time"
)

// Line describes the internet connection of a house.
type Line struct {
	Megabits          int
	RoundTrip, Jitter time.Duration
	Loss              float64
	Queue             time.Duration // the longest wait in its router; 0: 400 ms, as in many routers
}

// limitRate gives the interface of a router the rate and the queue of a line.
func (nw *Network) limitRate(router, dev string, l Line) {
	nw.T.Helper()
	queueBytes := float64(l.Megabits) * 1e6 / 8 * cmp.Or(l.Queue, 400*time.Millisecond).Seconds()
	rate := fmt.Sprint(l.Megabits, "mbit")
	burst := fmt.Sprint(max(16, l.Megabits), "k")
	nw.RunIn(router, "tc", "qdisc", "replace", "dev", dev, "root", "tbf", "rate", rate, "burst", burst, "limit", fmt.Sprint(int(queueBytes)))
}

// useCUBIC makes a host send single packets through a router, with the congestion control of most computers.
func (nw *Network) useCUBIC(ns, router string) {
	nw.T.Helper()
	nw.Run("ip", "-n", ns, "link", "set", "eth0", "gso_max_segs", "1")
	nw.Run("ip", "-n", ns, "route", "replace", "default", "via", router, "congctl", "cubic")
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
	nw.limitRate(s.routers[0], "tun0", l)
	return s
}

// Resident creates a host before the line (side 0) or behind it (side 1). It uses CUBIC, like most computers.
func (s *Street) Resident(side int) (ns, address string) {
	s.T.Helper()
	s.hosts++
	ns = s.Host(fmt.Sprint("resident", s.hosts))
	address = fmt.Sprintf("10.80.%d.%d", side, 10+s.hosts)
	s.AddInterface(ns, "eth0", address+"/24", s.routers[side])
	s.useCUBIC(ns, fmt.Sprintf("10.80.%d.1", side))
	return ns, address
}

// CountArrived returns the bytes of the IP packets that have reached a resident.
func (s *Street) CountArrived(ns string) int64 { return s.countArrived(ns) }

func (nw *Network) countArrived(ns string) int64 {
	nw.T.Helper()
	const statistics, ethernetHeader = "/sys/class/net/eth0/statistics/", 14
	var bytes, packets int64
	if _, err := fmt.Sscan(nw.RunIn(ns, "cat", statistics+"rx_bytes", statistics+"rx_packets"), &bytes, &packets); err != nil {
		nw.T.Fatal(err)
	}
	return bytes - ethernetHeader*packets
}

package lab

import (
	"encoding/json"
	"os/exec"
	"testing"
)

// NeedNFT skips the test if there is no packet filter.
func NeedNFT(t testing.TB) {
	t.Helper()
	if _, err := exec.LookPath("nft"); err != nil {
		t.Skip("a packet filter needs nft, from nftables")
	}
}

// Traffic is what a host has sent: multicast datagrams for each IP version, other datagrams, and everything
// except link-layer protocols.
type Traffic struct{ Multicast4, Multicast6, Unicast, Total PacketCount }

// PacketCount is the value of a counter of the packet filter.
type PacketCount struct{ Packets, Bytes int64 }

// Plus returns the sum of t and u.
func (t Traffic) Plus(u Traffic) Traffic {
	sum := func(a, b PacketCount) PacketCount { return PacketCount{a.Packets + b.Packets, a.Bytes + b.Bytes} }
	return Traffic{sum(t.Multicast4, u.Multicast4), sum(t.Multicast6, u.Multicast6), sum(t.Unicast, u.Unicast), sum(t.Total, u.Total)}
}

// CountTraffic starts counting what ns sends on all interfaces except lo. It requires nft.
func (nw *Network) CountTraffic(ns string) {
	nw.T.Helper()
	nw.RunIn(ns, "nft", `table inet traffic {
		counter multicast4 {}
		counter multicast6 {}
		counter unicast {}
		counter total {}
		chain out { type filter hook output priority 0;
			oifname "lo" return
			counter name total
			meta l4proto != udp return
			ip daddr 224.0.0.0/4 counter name multicast4 return
			ip6 daddr ff00::/8 counter name multicast6 return
			counter name unicast
		}
	}`)
}

// Sent returns what ns has sent since CountTraffic.
func (nw *Network) Sent(ns string) Traffic {
	nw.T.Helper()
	c := nw.Counters(ns)
	return Traffic{c["multicast4"], c["multicast6"], c["unicast"], c["total"]}
}

// Counters returns the counters of the packet filter in ns, by name.
func (nw *Network) Counters(ns string) map[string]PacketCount {
	nw.T.Helper()
	var list struct {
		NFTables []struct {
			Counter struct {
				Name string
				PacketCount
			}
		}
	}
	if err := json.Unmarshal([]byte(nw.RunIn(ns, "nft", "-j", "list", "counters")), &list); err != nil {
		nw.T.Fatal(err)
	}
	counters := map[string]PacketCount{}
	for _, entry := range list.NFTables {
		counters[entry.Counter.Name] = entry.Counter.PacketCount
	}
	return counters
}

package mainline

import (
	"net"
	"net/netip"
	"time"

	"golang.org/x/net/ipv4"
)

// A knock must pass all routers up to the one that has the outside address, and must not reach the other peer's. Between two
// neighbors there may be only one more. So the own routers are counted, as traceroute does: the one with the outside address
// refuses a packet for a closed port, if the packet lives long enough.

const (
	routersMax = 4
	closedPort = 33434 // that of traceroute
	refusalMax = 100 * time.Millisecond
)

// routerCount is how many routers a packet passes until it has got the outside address.
type routerCount struct {
	count   int // 0: unknown
	outside netip.Addr
	moved   <-chan struct{}
	at      time.Time
}

// countRouters returns 0 if the outermost router does not answer. All meetings share one count, because routers answer
// only a few such packets at a time.
func (c *Client) countRouters(outside netip.Addr) int {
	if !outside.IsValid() {
		return 0
	}
	known, moved := <-c.routers, c.cfg.Moved()
	defer func() { c.routers <- known }()
	if known.outside == outside && known.moved == moved && time.Since(known.at) < refreshEvery {
		return known.count
	}
	known = routerCount{outside: outside, moved: moved, at: time.Now()}
	for ttl := 1; ttl <= routersMax && known.count == 0; ttl++ {
		if c.cfg.Sockets.reaches(netip.AddrPortFrom(outside, closedPort), ttl) {
			known.count = ttl
		}
	}
	return known.count
}

// chooseKnockTTL returns a TTL that ends at the first router after the own ones. If their number is unknown, attempts assume
// many and one in turn. A provider's NAT is usually silent, and hyperdht passes it with the same TTL of 5.
func chooseKnockTTL(routers, retries int) int {
	switch {
	case routers > 0:
		return routers + 1
	case retries%2 == 0:
		return routersMax + 1
	}
	return 2
}

// reaches reports whether a closed port refuses a packet that has left with this TTL. It waits for at most refusalMax.
func (*Sockets) reaches(closed netip.AddrPort, ttl int) bool {
	conn, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(closed))
	if err != nil {
		return false
	}
	defer conn.Close()
	if ipv4.NewConn(conn).SetTTL(ttl) != nil {
		return false
	}
	reportRefusals(conn)
	conn.Write([]byte{0}) // an error is like a lost packet
	conn.SetReadDeadline(time.Now().Add(refusalMax))
	_, err = conn.Read(make([]byte, 1))
	return isRefusal(err)
}

package mainline

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
	"time"
)

// A knock must pass all routers up to the one that has the outside address, and must not reach the other peer's. Between two
// neighbors there may be only one more. So the own routers are counted, as traceroute does: the one with the outside address
// refuses a dial of a closed port, if the packet lives long enough. That uses TCP, because routers refuse only about one UDP
// packet a second, and the search for a way to forward ports has used these up.

const (
	routersMax = 4
	closedPort = 33434 // that of traceroute
	refusalMax = 100 * time.Millisecond
)

// countRouters returns how many routers a packet passes until it has the outside address, or 0 if the last one is silent.
func (c *Client) countRouters(outside netip.Addr) int {
	reaches := func(ttl int) bool { return c.cfg.Sockets.reaches(netip.AddrPortFrom(outside, closedPort), ttl) }
	for ttl := 1; ttl <= routersMax && outside.IsValid(); ttl++ {
		if !reaches(ttl) {
			continue
		}
		for ttl > 1 && reaches(ttl-1) { // an earlier refusal may have been lost, or late
			ttl--
		}
		return ttl
	}
	return 0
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

// reaches reports whether a dial with this TTL gets an answer from the address. It waits for at most refusalMax.
func (*Sockets) reaches(closed netip.AddrPort, ttl int) bool {
	dialer := net.Dialer{Timeout: refusalMax, Control: func(_, _ string, raw syscall.RawConn) (err error) {
		raw.Control(func(fd uintptr) { err = prepareProbe(fd, ttl) }) // fails only for a closed socket
		return err
	}}
	conn, err := dialer.Dial("tcp4", closed.String())
	if err != nil {
		return errors.Is(err, errRefused)
	}
	conn.Close()
	return true
}

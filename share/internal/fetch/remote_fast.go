package fetch

import (
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Downloading peers help each other only if the source is the bottleneck, because an exchange costs connections,
// duplicate requests and processor time. So while a complete source is fast, a download dials neither the peers that
// this source reports, nor those that ask for the same content.

const (
	// fastRate is the rate in bytes per second from which a source is fast. It is more than a gigabit line
	// carries, so that peers behind such lines always help each other.
	fastRate = 150e6
	// fastMeasureMin is the shortest time over which the rate is measured. Until then, a source counts as fast.
	fastMeasureMin = havesInterval * 3 / 4
	// fastValid is how long a measurement is valid.
	fastValid = 2 * havesIntervalComplete
)

// speedCheck decides whether a source is fast.
type speedCheck struct {
	since    time.Time // start of the current measurement; zero: there was none
	received int64     // number of bytes from the source at that time
	slow     bool      // result of the previous measurement
}

func (c *speedCheck) isFast(now time.Time) bool { return !c.slow && now.Sub(c.since) < fastValid }

// updateFromSample decides again whether the source is slow. received is the total number of bytes from the
// source, and others are the other peers that download from it. Peers on this machine share its processors and
// disks, so their rates are added. Each of them is assumed to download as fast as this peer.
func (c *speedCheck) updateFromSample(received int64, others []peer.AddrInfo, now time.Time) {
	took := now.Sub(c.since)
	if took < fastMeasureMin {
		return
	}
	here := 1.0
	for _, p := range others {
		if slices.ContainsFunc(p.Addrs, manet.IsIPLoopback) {
			here++
		}
	}
	c.slow = !c.since.IsZero() && here*float64(received-c.received) < fastRate*took.Seconds()
	c.since, c.received = now, received
}

// measureAndCheckSpeed measures the rate of a complete source, and reports whether it is fast.
func (r *Remote) measureAndCheckSpeed(others []peer.AddrInfo) (fast bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	r.speed.updateFromSample(r.received, others, now)
	return r.speed.isFast(now)
}

// isFastSource reports whether s is a complete source that was fast at its last check.
func isFastSource(s Source) bool {
	r, ok := s.(*Remote)
	if !ok {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.speed.isFast(time.Now())
}

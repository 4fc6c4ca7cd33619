package relay

import (
	"context"
	"errors"
	"maps"
	"math"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/pb"
)

// circuitLimits are the limits of a circuit: the bytes in each direction, and the duration.
type circuitLimits struct {
	bytes   int64
	lasts   time.Duration
	buffer  int // size of the buffer for each direction
	content bool
}

const (
	// circuitBytes is the default limit for a circuit that carries content. There must be a limit, because
	// libp2p treats a circuit without one as a direct connection.
	circuitBytes = 64 << 30
	// contentMin is how many bytes a circuit must be allowed to forward, so that it may carry content. It
	// must be equal to node.CarriedMin.
	contentMin = 1 << 20
	// carryingMax is how many circuits carry content at the same time. Each of them gets at least shareMin
	// bytes per second, because a download drops slower peers.
	carryingMax = 512
	shareMin    = 16 << 10
)

// plain has the limits for circuits that carry no file content. They are enough for requests and for
// arranging hole punches.
var plain = circuitLimits{bytes: 512 << 10, lasts: 2 * time.Minute, buffer: 4 << 10}

// The reasons for which a relay refuses content.
var (
	ErrDailyLimit = errors.New("the relay's daily limit for one of the two networks is used up")
	ErrBusy       = errors.New("the relay carries too many other transfers")
)

// refusals lists the reasons in the order of their numbers. libp2p's messages have no field for a reason, so its number is added
// to the bytes of a plain circuit.
var refusals = []error{nil, ErrDailyLimit, ErrBusy}

func refuseContent(reason error) circuitLimits {
	limits := plain
	limits.bytes += int64(slices.Index(refusals, reason))
	return limits
}

// RefusalOf returns why a circuit with this limit of bytes carries no content, or nil if its relay has given no reason.
func RefusalOf(limit uint64) error {
	if number := limit - uint64(plain.bytes); number < uint64(len(refusals)) {
		return refusals[number]
	}
	return nil
}

// computeCircuitLimits returns the limits of a circuit, which depend on how many bytes the networks of its peers may
// still use today.
func (r *Relay) computeCircuitLimits(ends ...asker) circuitLimits {
	if r.config.Rate == 0 {
		return plain
	}
	t := circuitLimits{bytes: circuitBytes, lasts: 6 * time.Hour, buffer: 64 << 10, content: true}
	if r.config.Circuit > 0 {
		t.bytes = r.config.Circuit
	}
	for _, end := range ends {
		t.bytes = min(t.bytes, r.days.bytesLeft(end.network, time.Now()))
	}
	if t.bytes < contentMin {
		return refuseContent(ErrDailyLimit)
	}
	return t
}

// grantCircuitLimits returns the limits of a new circuit. The caller must call done when the circuit ends.
func (r *Relay) grantCircuitLimits(ctx context.Context, from, to asker) (t circuitLimits, done func()) {
	t = r.computeCircuitLimits(from, to)
	if !t.content {
		return t, func() {}
	}
	if !r.config.Ours(ctx, from.id) || !r.config.Ours(ctx, to.id) {
		return plain, func() {}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.carrying.Allows(from.network) {
		return refuseContent(ErrBusy), func() {}
	}
	r.carrying.Take(from.network)
	return t, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.carrying.Release(from.network)
	}
}

// maxContentCircuits returns how many circuits may carry content at the same time.
func maxContentCircuits(rate int64) int { return int(min(max(rate/shareMin, 1), carryingMax)) }

func (l circuitLimits) limitMessage() *pb.Limit {
	return &pb.Limit{Duration: new(uint32(l.lasts / time.Second)), Data: new(uint64(l.bytes))}
}

const (
	day = 24 * time.Hour
	// networksMax is the maximum number of networks whose traffic is counted. If there are more, the half
	// with the least traffic is forgotten.
	networksMax = 1 << 16
)

// dailyTraffic counts the traffic of each network in the 24 hours after its first byte. Its methods are safe for
// concurrent use.
type dailyTraffic struct {
	most int64 // limit for each network in bytes; 0: no limit

	mu   sync.Mutex
	used map[netip.Prefix]usedDay // guarded by mu
}

type usedDay struct {
	since time.Time
	bytes int64
}

// bytesLeft returns how many more bytes a network may use today.
func (d *dailyTraffic) bytesLeft(of netip.Prefix, now time.Time) int64 {
	if d.most == 0 {
		return math.MaxInt64
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	u := d.used[of]
	if now.Sub(u.since) >= day {
		return d.most
	}
	return max(d.most-u.bytes, 0)
}

func (d *dailyTraffic) countBytes(of netip.Prefix, bytes int, now time.Time) (underLimit bool) {
	if d.most == 0 {
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	u, known := d.used[of]
	if now.Sub(u.since) >= day {
		u = usedDay{since: now}
	}
	if !known && len(d.used) >= networksMax {
		d.forgetLeastUsedHalf()
	}
	if d.used == nil {
		d.used = map[netip.Prefix]usedDay{}
	}
	u.bytes += int64(bytes)
	d.used[of] = u
	return u.bytes < d.most
}

// forgetLeastUsedHalf removes the half of the entries with the least traffic. The caller holds d.mu.
func (d *dailyTraffic) forgetLeastUsedHalf() {
	var had []int64
	for _, u := range d.used {
		had = append(had, u.bytes)
	}
	slices.Sort(had)
	maps.DeleteFunc(d.used, func(_ netip.Prefix, u usedDay) bool { return u.bytes <= had[len(had)/2] })
}

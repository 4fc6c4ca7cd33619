package compression

import (
	"math"
	"sync"
	"time"
)

// Rate is the speed of one connection, in bytes on the wire per second. Its values are part of the data protocol.
type Rate uint32

const (
	// RateUnknown means that too little data has arrived to measure the rate.
	RateUnknown Rate = 0
	// RateAmple means that the connection delivers more than the receiver can process.
	RateAmple Rate = math.MaxUint32
)

// IsWorthCompressing reports whether a Sender may compress anything at this rate.
func (r Rate) IsWorthCompressing() bool { return r < fastLevelBelow }

// LimitedTo returns the rate that results from a user's limit in bytes per second; 0: no limit.
func (r Rate) LimitedTo(limit int64) Rate {
	if limit <= 0 || limit >= int64(fastLevelBelow) || (r != RateUnknown && int64(r) < limit) {
		return r
	}
	return Rate(limit)
}

const (
	// The rate is known after measuredBytesMin or after measuredTimeMin. Fewer bytes may pass a slow line as one burst.
	measuredBytesMin = 192 << 10
	measuredTimeMin  = 100 * time.Millisecond
	// A rate at which nothing is compressed is only believed after pieces with fastSizeMin bytes before compression. Even a
	// slow line lets short bursts pass, and a receiver that is busy with its start finds the first pieces in its buffers. On a
	// fast line this costs a twentieth of a second.
	fastSizeMin = 8 << 20
	// settledAfter is the measured time after which a single pause of the machine no longer looks like a slow line.
	settledAfter = 250 * time.Millisecond
	// gaugeMemory is the measured time at which a Gauge halves its sums, so that recent data counts most.
	gaugeMemory = time.Second
	// sameMachineWaits is how many times as long as it works a receiver must wait for a sender on the same machine.
	sameMachineWaits = 9
)

// Gauge measures the connections from one sender. The zero value is ready for use. Its methods are safe for
// concurrent use.
type Gauge struct {
	// SameMachine means that the sender has a loopback address. Both peers then probably share the processors, so the
	// rate is RateAmple until the measurement clearly shows a slow line, such as a tunnel. Set it before calling Rate.
	SameMachine bool

	mu     sync.Mutex // guards the sums below
	size   int64      // before compression; it is never halved
	bytes  int64
	waited time.Duration
	worked time.Duration
}

// Record adds a piece of this size that had fewer or as many bytes on the wire. The receiver has waited from the piece's first byte to its
// last, and then worked to verify and save it. A receiver that is the bottleneck hardly waits, so it measures a high rate.
func (g *Gauge) Record(size, bytes int, waited, worked time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.waited >= gaugeMemory {
		g.bytes, g.waited, g.worked = g.bytes/2, g.waited/2, g.worked/2
	}
	g.size += int64(size)
	g.bytes += int64(bytes)
	g.waited += waited
	g.worked += worked
}

// Rate returns the average rate of one connection.
func (g *Gauge) Rate() Rate {
	g.mu.Lock()
	defer g.mu.Unlock()
	perSecond := float64(g.bytes) / max(g.waited, time.Microsecond).Seconds()
	switch {
	case g.SameMachine && g.waited < max(settledAfter, sameMachineWaits*g.worked):
		return RateAmple
	case g.bytes < measuredBytesMin && g.waited < measuredTimeMin, g.size < fastSizeMin && perSecond >= float64(fastLevelBelow):
		return RateUnknown
	}
	return Rate(min(max(perSecond, 1), float64(RateAmple)))
}

package fetch

import (
	"cmp"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

// maxPendingRequests returns how many requests, each for a range of chunk groups, may be pending at the source. They
// cover twice the amount of data that is in transit on the path. If bulk connections are open, requests that are
// still pending on the libp2p stream are added.
func (r *Remote) maxPendingRequests() int {
	r.mu.Lock()
	defer r.mu.Unlock()

	trip := r.lanes.main.minRoundTripTime()
	for _, l := range r.lanes.bulk {
		if t := l.minRoundTripTime(); t > 0 {
			trip = min(trip, t)
		}
	}

	requests := r.flow.maxPendingRequests(trip)
	if len(r.lanes.bulk) > 0 {
		requests += int(r.lanes.main.pendingBytes.Load() / spanBytes)
	}
	return max(min(spansMax, requests), r.width.requestMin)
}

// flowMeter measures the rate of received data.
type flowMeter struct {
	since time.Time // start of the current measurement
	bytes int64
	rate  float64 // bytes per second in the last measurement; 0: none yet
}

const (
	flowEvery = 50 * time.Millisecond
	// flowFirst is the assumed rate before the first measurement, in bytes per second.
	flowFirst = 400e6
	// spanBytes is the approximate size of one requested range of chunk groups.
	spanBytes = wire.SpanCountMax / 4 * content.GroupSize
	// spansMin and spansMax bound the number of pending requests, of 4 MiB each, to one source. 16 MiB are
	// twice what a path of 1 Gb/s at 60 ms holds, and 128 MiB are enough for 6 Gb/s at 80 ms. This data is in
	// transit and takes no memory on this machine.
	spansMin, spansMax = 4, 32
)

func (f *flowMeter) addBytes(bytes int64, now time.Time) {
	f.bytes += bytes
	if f.since.IsZero() {
		f.since = now
		f.bytes = 0
	}

	if took := now.Sub(f.since); took >= flowEvery {
		f.rate = float64(f.bytes) / took.Seconds()
		f.since = now
		f.bytes = 0
	}
}

// maxPendingRequests returns how many ranges of chunk groups to request at a time: twice the bandwidth-delay product.
// If more requests increase the measured rate, the next result is larger.
func (f *flowMeter) maxPendingRequests(roundTrip time.Duration) int {
	underWay := cmp.Or(f.rate, flowFirst) * roundTrip.Seconds()
	return max(spansMin, min(spansMax, int(2*underWay/spanBytes)+1))
}

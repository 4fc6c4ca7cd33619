package swarm

import (
	"cmp"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

const (
	// A link's window is what it delivers in queueMin, or on a long path in two of its quickest answers. A longer queue
	// would delay the groups that other devices wait for.
	queueMin = 400 * time.Millisecond
	queueMax = 2 * time.Second
	// A window begins with windowFirst bytes, and grows by at most the factor growthMax in a round trip.
	windowFirst = content.GroupSize
	growthMax   = 4

	// A holder that has failed is not asked for pauseMin, which doubles with each failure in a row.
	pauseMin = 250 * time.Millisecond
	pauseMax = 30 * time.Second
)

// link is the way from the source or a holder to one download.
type link struct {
	device *device // nil for the source

	requestsMax   int // 0: the download is not connected
	isNear        bool
	isUnreachable bool

	requests int
	load     int64 // bytes of the requests
	window   int64

	delivered int64         // bytes so far
	rate      float64       // bytes per second; 0: unknown
	quickest  time.Duration // of all answers; 0: unknown

	hasFailed   bool // its last request has
	pause       time.Duration
	pausedUntil time.Duration
}

func newLink(dev *device) *link { return &link{device: dev, window: windowFirst} }

func (l *link) holder() wire.Holder {
	if l.device == nil {
		return wire.TheSource
	}
	return l.device.number
}

func (l *link) hasRoom() bool { return l.requests < l.requestsMax && l.load < l.window }

func (l *link) isEmptierThan(other *link) bool { return l.load*other.window < other.load*l.window }

func (l *link) queueTime() time.Duration { return min(max(2*l.quickest, queueMin), queueMax) }

// recordDelivery fits the window to the bytes that have arrived while r was pending.
func (l *link) recordDelivery(r *request, bytes int64, now time.Duration) {
	took := max(now-r.askedAt, time.Microsecond)
	l.delivered += bytes
	l.quickest = min(cmp.Or(l.quickest, took), took)
	meanwhile := l.delivered - r.deliveredBefore
	l.rate = float64(meanwhile) / took.Seconds()
	fitting := min(int64(l.rate*l.queueTime().Seconds()), growthMax*meanwhile)
	if took > l.queueTime() || fitting > l.window {
		l.window = max(fitting, 1)
	}
	l.pause /= 2
	l.hasFailed = false
}

// recordFailure pauses the link, at least for the time that the failed request has wasted.
func (l *link) recordFailure(r *request, now time.Duration) {
	l.hasFailed = true
	if now < l.pausedUntil {
		return
	}
	l.pause = min(max(2*l.pause, pauseMin, now-r.askedAt), pauseMax)
	l.pausedUntil = now + l.pause
	l.window = min(l.window, windowFirst)
}

package transports

import (
	"sync/atomic"
	"time"
)

// sendMeter measures how fast a connection sends, and limits messages and queued data accordingly. On a slow
// connection the queue must be short, because requests and responses wait behind queued data. Messages must
// be short, because the other side can only use complete messages.
type sendMeter struct {
	rate atomic.Int64 // bytes per second; any goroutine may read it

	// Only used by the goroutine that writes to the connection:
	begun time.Time
	bytes int64
}

const (
	// lineLook is the least time over which the rate is measured. Data in the system's buffers counts as
	// sent, so the first measurement on a slow line is too high.
	lineLook = 250 * time.Millisecond
	// messageTime limits the time to send one message, and queueTime the time to send all queued data.
	// messageLeast and queueLeast are the numbers of bytes that are always allowed.
	messageTime  = time.Second / 8
	messageLeast = 8 << 10
	queueTime    = time.Second / 2
	queueLeast   = 32 << 10
)

func (m *sendMeter) recordSent(n int, now time.Time) {
	m.bytes += int64(n)
	took := now.Sub(m.begun)
	if took < lineLook { // this time is too short to measure the rate, so only compute a lower bound
		m.rate.Store(max(m.rate.Load(), m.bytes*int64(time.Second/lineLook)))
		return
	}
	m.rate.Store(int64(float64(m.bytes) / took.Seconds()))
	m.begun = now
	m.bytes = 0
}

// messageMax returns the maximum size of one message, and queueMax the maximum amount of queued data, both in
// bytes.
func (m *sendMeter) messageMax() int {
	return int(max(m.bytesSendableWithin(messageTime), messageLeast))
}
func (m *sendMeter) queueMax() int { return int(max(m.bytesSendableWithin(queueTime), queueLeast)) }

// bytesSendableWithin returns how many bytes the connection can send in the given time, at its measured rate.
func (m *sendMeter) bytesSendableWithin(d time.Duration) int64 {
	return m.rate.Load() / int64(time.Second/d)
}

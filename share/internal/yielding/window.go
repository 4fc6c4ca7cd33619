package yielding

import (
	"math"
	"slices"
	"time"
)

// manners are how much of a line a transfer claims.
type manners struct {
	target time.Duration // the queue that it aims at
	share  float64       // the part of its best rate that it keeps if others fill the queue
}

var (
	foreground = manners{60 * time.Millisecond, 0.55}
	background = manners{35 * time.Millisecond, 0.08}
)

const (
	firstSize = 256 << 10 // bytes
	sizeMax   = 256 << 20
	// sizeBonus is added to each window, so that transfers with the same target approach the same rate.
	sizeBonus = 2 << 10

	// A round lasts one round trip, and at least roundMin. Only its least delay counts, because jitter, a lost packet or
	// a busy processor delay some data, whereas a queue delays all of it.
	roundMin = 100 * time.Millisecond

	// The start ends after flatRoundsMax rounds that had a queue, and raised the rate by less than startGain.
	// Until then the window is startRoom times what the line holds, so that it does not hinder the start of TCP.
	flatRoundsMax = 3
	startGain     = 1.25
	startRoom     = 8

	// fastRate is the rate in bytes per second above which processors cause the delays, and not a home's line.
	fastRate = 40e6

	// At the beginning of each period the sender lets the queue drain, and sees the delay without it. Periods begin at the
	// same wall-clock times for all transfers, so that a later one does not take the queue of an earlier one for distance.
	period   = 10 * time.Second
	drainMax = 4 * time.Second

	// shareQueueMax is the longest queue in which a transfer keeps its share. The line may have become slower than that share.
	shareQueueMax = 450 * time.Millisecond

	basePeriods = 12 // how long the least delay is remembered
	peakPeriods = 3  // the same for the best rate; periods in which others filled the queue do not count
)

// Sample is what one confirmation shows.
type Sample struct {
	Sent, Confirmed time.Time // of its last byte
	Bytes           int64     // newly confirmed
	// OneWay is the receiver's clock at the arrival, less the sender's at Sent. Only its changes mean something.
	OneWay time.Duration
	// WasHeld reports that the sender has waited for the window since the previous sample.
	WasHeld bool
}

// span sums up consecutive samples.
type span struct {
	began     time.Time
	bytes     int64
	oneWay    time.Duration // the least
	roundTrip time.Duration // the least
	wasHeld   bool
}

const unknown = time.Duration(math.MaxInt64)

func beginSpan(at time.Time) span { return span{began: at, oneWay: unknown, roundTrip: unknown} }

func (s *span) add(next Sample) {
	s.bytes += next.Bytes
	s.oneWay = min(s.oneWay, next.OneWay)
	s.roundTrip = min(s.roundTrip, next.Confirmed.Sub(next.Sent))
	s.wasHeld = s.wasHeld || next.WasHeld
}

func (s *span) rateUntil(now time.Time) float64 { return float64(s.bytes) / now.Sub(s.began).Seconds() }

// Window decides how many bytes may be on their way to one receiver. It is not safe for concurrent use.
type Window struct {
	manners manners
	size    float64

	round, second span
	queue         time.Duration // of the last round
	roundTrip     time.Duration // of the last round
	isYielding    bool

	startRate  float64
	flatRounds int

	periodBegan time.Time
	drainsUntil time.Time
	refilled    time.Time       // data that was sent earlier says nothing about the usual queue
	bases       []time.Duration // the least one-way delay of each period, the current one last
	peaks       []float64       // the same for the best rate
}

// NewWindow returns the window for transfers that a person waits for, or for those in the background.
func NewWindow(now time.Time, inBackground bool) *Window {
	w := &Window{manners: foreground, size: firstSize, round: beginSpan(now), second: beginSpan(now),
		periodBegan: now.Truncate(period), bases: []time.Duration{unknown}, peaks: []float64{0}}
	if inBackground {
		w.manners = background
	}
	return w
}

// Size returns the number of bytes. It is 0 while the queue drains, which then lasts for the returned time.
func (w *Window) Size(now time.Time) (bytes int64, drain time.Duration) {
	if now.Before(w.drainsUntil) {
		return 0, w.drainsUntil.Sub(now)
	}
	return int64(w.size), 0
}

// IsYielding reports whether the transfer is much slower than it could be, because the queue is full without it.
func (w *Window) IsYielding() bool { return w.isYielding }

// Record adapts the window to a confirmation.
func (w *Window) Record(s Sample) {
	now := s.Confirmed
	if !now.Truncate(period).Equal(w.periodBegan) {
		w.beginPeriod(now)
	}
	w.rememberExtremes(s)
	if s.Sent.Before(w.refilled) {
		w.forgetPeaksIfQueueWasOwn(s)
		w.round = beginSpan(now)
		return
	}
	if w.isStarting() && s.WasHeld && w.measureQueue(s.OneWay) < w.manners.target {
		w.size = min(w.size+2*float64(s.Bytes), sizeMax)
	}
	w.round.add(s)
	if now.Sub(w.round.began) >= max(w.round.roundTrip, roundMin) {
		w.endRound(w.round.rateUntil(now))
		w.round = beginSpan(now)
	}
}

func (w *Window) isStarting() bool { return w.flatRounds < flatRoundsMax }

func (w *Window) measureQueue(oneWay time.Duration) time.Duration {
	return oneWay - slices.Min(w.bases)
}

func (w *Window) rememberExtremes(s Sample) {
	base, peak := &w.bases[len(w.bases)-1], &w.peaks[len(w.peaks)-1]
	*base = min(*base, s.OneWay)
	if w.second.add(s); s.Confirmed.Sub(w.second.began) >= time.Second {
		*peak = max(*peak, w.second.rateUntil(s.Confirmed))
		w.second = beginSpan(s.Confirmed)
	}
}

func (w *Window) beginPeriod(now time.Time) {
	if wasAlone := w.measureQueue(w.bases[len(w.bases)-1]) < w.manners.target/2; wasAlone {
		w.peaks = keepLast(append(w.peaks, 0), peakPeriods)
	}
	w.bases = keepLast(append(w.bases, unknown), basePeriods)
	w.periodBegan = now.Truncate(period)
	if w.queue >= w.manners.target/4 && slices.Max(w.peaks) > 0 {
		drain := min(w.roundTrip*5/4, drainMax)
		w.drainsUntil = now.Add(drain)
		w.refilled = w.drainsUntil.Add(drain)
	}
}

// forgetPeaksIfQueueWasOwn is called during a drain. If a long queue vanishes, no other traffic has caused it: the line has
// become slower, or further transfers of p2pshare insist on their shares.
func (w *Window) forgetPeaksIfQueueWasOwn(s Sample) {
	// On a very slow line, even the first piece needs a noticeable time to pass.
	passage := time.Duration(float64(w.roundTrip) * min(2*float64(s.Bytes)/w.size, 1.0/piecesPerWindow))
	if w.queue > w.manners.target*3/2 && w.measureQueue(s.OneWay) < w.manners.target/4+passage {
		w.peaks = []float64{0}
		w.second = beginSpan(s.Confirmed)
		w.size = min(w.size, w.size*float64(s.Confirmed.Sub(s.Sent)+w.manners.target)/float64(w.roundTrip))
		w.queue = w.manners.target
	}
}

func keepLast[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }

func (w *Window) endRound(rate float64) {
	queueBefore := w.queue
	w.roundTrip = w.round.roundTrip
	w.queue = min(w.measureQueue(w.round.oneWay), w.roundTrip)
	if rate > fastRate {
		w.queue = 0
	}
	distance := w.roundTrip - w.queue
	target := w.manners.target
	if w.manners == foreground { // a long distance may be the queue of somebody who was there first
		target = max(target, distance/2)
	}
	ideal := rate*(distance+target).Seconds() + sizeBonus
	hasLongQueue := min(w.queue, queueBefore) > target

	switch {
	case w.queue < target/2 && w.round.wasHeld:
		w.size *= 1.5
	case hasLongQueue:
		w.size = min(w.size, (w.size+ideal)/2, 2*ideal)
	default:
		w.size = max(w.size, ideal)
	}
	if w.isStarting() {
		w.countFlatRound(rate, hasLongQueue)
		w.size = max(w.size, rate*min(startRoom*distance, distance+shareQueueMax).Seconds())
	}
	peak := slices.Max(w.peaks)
	ownShare := w.manners.share * peak * (distance + min(w.queue, shareQueueMax)).Seconds()
	w.size = min(max(w.size, ownShare), sizeMax)
	w.isYielding = hasLongQueue && w.queue > 2*target && rate < 0.7*peak
}

func (w *Window) countFlatRound(rate float64, hasLongQueue bool) {
	if rate > startGain*w.startRate {
		w.startRate, w.flatRounds = rate, 0
	} else if hasLongQueue {
		w.flatRounds++
	}
}

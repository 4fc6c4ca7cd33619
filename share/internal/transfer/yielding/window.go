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

	// A window grows by this factor in a round without a queue.
	growth = 1.5

	// fastRate is the rate in bytes per second above which processors cause the delays, and not a home's line.
	fastRate = 40e6

	// shareQueueMax is the longest queue in which a transfer keeps its share. The line may have become slower than that share.
	shareQueueMax = 450 * time.Millisecond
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

	samples   int
	oneWaySum float64
}

const unknown = time.Duration(math.MaxInt64)

func beginSpan(at time.Time) span { return span{began: at, oneWay: unknown, roundTrip: unknown} }

func (s *span) add(next Sample) {
	s.bytes += next.Bytes
	s.oneWay = min(s.oneWay, next.OneWay)
	s.roundTrip = min(s.roundTrip, next.Confirmed.Sub(next.Sent))
	s.wasHeld = s.wasHeld || next.WasHeld
	s.samples++
	s.oneWaySum += float64(next.OneWay)
}

// measureJitter returns by how much the mean delay exceeds the least one.
func (s *span) measureJitter() time.Duration {
	return time.Duration(s.oneWaySum/float64(s.samples)) - s.oneWay
}

func (s *span) rateUntil(now time.Time) float64 { return float64(s.bytes) / now.Sub(s.began).Seconds() }

// Window decides how many bytes may be on their way to one receiver. It is not safe for concurrent use.
type Window struct {
	manners manners
	size    float64

	round      span
	queue      time.Duration // of the last round
	roundTrip  time.Duration // of the last round
	isYielding bool

	startRate  float64
	flatRounds int

	line
	short shortQueue
}

// NewWindow returns the window for transfers that a person waits for, or for those in the background.
func NewWindow(now time.Time, inBackground bool) *Window {
	w := &Window{manners: foreground, size: firstSize, round: beginSpan(now), line: newLine(now)}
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
		w.recordAfterDrain(s)
		w.round = beginSpan(now)
		return
	}
	w.correctPeakByDrain()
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

// chooseTarget returns the queue to aim at now.
func (w *Window) chooseTarget() time.Duration {
	switch {
	case w.manners == foreground: // a long distance may be the queue of somebody who was there first
		return max(w.manners.target, (w.roundTrip-w.queue)/2)
	case w.short.isSuspected:
		return shortTarget
	}
	return w.manners.target
}

func (w *Window) endRound(rate float64) {
	queueBefore := w.queue
	w.roundTrip = w.round.roundTrip
	w.queue = min(w.measureQueue(w.round.oneWay), w.roundTrip)
	if rate > fastRate {
		w.queue = 0
	}
	distance := w.roundTrip - w.queue
	if w.manners == background {
		w.short.judge(w.round, &w.line)
	}
	target := w.chooseTarget()
	ideal := rate*(distance+target).Seconds() + sizeBonus
	hasLongQueue := min(w.queue, queueBefore) > target
	w.short.recordRound(hasLongQueue)

	switch {
	case w.queue < target/2 && w.round.wasHeld:
		w.size *= w.short.limitGrowth(growth)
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
	w.isYielding = hasLongQueue && w.queue > 2*max(target, w.manners.target) && rate < 0.7*peak
}

func (w *Window) countFlatRound(rate float64, hasLongQueue bool) {
	if rate > startGain*w.startRate {
		w.startRate = rate
		w.flatRounds = 0
	} else if hasLongQueue {
		w.flatRounds++
	}
}

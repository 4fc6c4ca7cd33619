package yielding

import (
	"slices"
	"time"
)

const (
	// At the beginning of each period the sender lets the queue drain, and sees the delay without it. Periods begin at the
	// same wall-clock times for all transfers, so that a later one does not take the queue of an earlier one for distance.
	period   = 10 * time.Second
	drainMax = 4 * time.Second

	basePeriods = 12 // how long the least delay is remembered
	peakPeriods = 3  // the same for the best rate; periods in which others filled the queue do not count

	// The queue of others rises and falls, at the latest when this transfer drains its own part. So a delay that stays within
	// steadyMax through steadySeconds of a period is that of a longer path. A new path also changes the delay only once, whereas
	// a queue changes it in at least movesMin seconds.
	steadyMax     = 6 * time.Millisecond
	steadySeconds = 7
	movesMin      = 3

	// A drain shortens the round trip by this transfer's part of a shared line. Outside these bounds, its best rate is not the line's.
	partMin, partMax = 0.4, 0.75
	// partLeast limits one correction, because the others' queue also changes during a drain.
	partLeast = 0.25
)

// line is what a Window has learned about the line.
type line struct {
	periodBegan time.Time
	bases       []time.Duration // the least one-way delay of each period, the current one last
	peaks       []float64       // the same for the best rate

	second  span
	seconds []time.Duration // the least one-way delay of each second of the current period
	rate    float64         // in the last second without a drain

	drainsUntil time.Time
	refilled    time.Time // data that was sent earlier says nothing about the usual queue
	drain       *drain    // nil: the last one says nothing about the line's rate
}

// drain has the one-way delays around a drain in a queue that others keep.
type drain struct{ before, after time.Duration }

func newLine(now time.Time) line {
	return line{periodBegan: now.Truncate(period), bases: []time.Duration{unknown}, peaks: []float64{0}, second: beginSpan(now)}
}

func (l *line) measureQueue(oneWay time.Duration) time.Duration { return oneWay - slices.Min(l.bases) }

func (l *line) rememberExtremes(s Sample) {
	base := &l.bases[len(l.bases)-1]
	peak := &l.peaks[len(l.peaks)-1]
	*base = min(*base, s.OneWay)
	l.second.add(s)
	if s.Confirmed.Sub(l.second.began) < time.Second {
		return
	}
	rate := l.second.rateUntil(s.Confirmed)
	*peak = max(*peak, rate)
	l.seconds = append(l.seconds, l.second.oneWay)
	if l.second.began.After(l.drainsUntil) {
		l.rate = rate
	}
	l.second = beginSpan(s.Confirmed)
}

// hasPathGrown reports whether the current period had a steady delay above the known least one.
func (l *line) hasPathGrown() bool {
	least := l.bases[len(l.bases)-1]
	isSteady := len(l.seconds) >= steadySeconds && slices.Max(l.seconds)-least < steadyMax
	return isSteady && l.measureQueue(least) > shortTarget/2
}

// hasQueueMoved reports whether the delay of the current period has changed as a queue does.
func (l *line) hasQueueMoved() bool {
	moves := 0
	for i := 1; i < len(l.seconds); i++ {
		if (l.seconds[i] - l.seconds[i-1]).Abs() > steadyMax/3 {
			moves++
		}
	}
	return moves >= movesMin
}

func (w *Window) beginPeriod(now time.Time) {
	if w.hasPathGrown() {
		w.bases = keepLast(w.bases, 1)
	}
	wasAlone := w.measureQueue(w.bases[len(w.bases)-1]) < w.manners.target/2
	if wasAlone {
		w.peaks = keepLast(append(w.peaks, 0), peakPeriods)
	}
	if w.queue >= min(w.manners.target, w.chooseTarget())/4 && slices.Max(w.peaks) > 0 {
		w.beginDrain(now)
	}
	w.bases = keepLast(append(w.bases, unknown), basePeriods)
	w.seconds = nil
	w.periodBegan = now.Truncate(period)
}

func keepLast[T any](list []T, n int) []T { return list[max(0, len(list)-n):] }

func (w *Window) beginDrain(now time.Time) {
	length := min(w.roundTrip*5/4, drainMax)
	w.drainsUntil = now.Add(length)
	w.refilled = w.drainsUntil.Add(length)
	if w.manners == foreground && w.hasQueueMoved() {
		w.drain = &drain{before: slices.Min(w.bases) + w.queue, after: unknown}
	}
}

// recordAfterDrain is called with the samples from the beginning of a drain until the queue is as before.
func (w *Window) recordAfterDrain(s Sample) {
	if w.drain != nil {
		w.drain.after = min(w.drain.after, s.OneWay)
	}
	w.forgetPeaksIfQueueWasOwn(s)
}

// forgetPeaksIfQueueWasOwn is called during a drain. If a long queue vanishes, no other traffic has caused it: the line has
// become slower, or further transfers of p2pshare insist on their shares.
func (w *Window) forgetPeaksIfQueueWasOwn(s Sample) {
	// On a very slow line, even the first piece needs a noticeable time to pass.
	passage := time.Duration(float64(w.roundTrip) * min(2*float64(s.Bytes)/w.size, 1.0/piecesPerWindow))
	if w.queue > w.manners.target*3/2 && w.measureQueue(s.OneWay) < w.manners.target/4+passage {
		w.peaks = []float64{0}
		w.drain = nil
		w.second = beginSpan(s.Confirmed)
		w.size = min(w.size, w.size*float64(s.Confirmed.Sub(s.Sent)+w.manners.target)/float64(w.roundTrip))
		w.queue = w.manners.target
	}
}

// correctPeakByDrain estimates the rate of a line on which others have kept a queue through a drain. If they were there first, the
// transfer has never seen that rate, and its share of its own best one would be next to nothing.
func (w *Window) correctPeakByDrain() {
	d := w.drain
	w.drain = nil
	if d == nil || d.after == unknown || w.measureQueue(d.after) < w.manners.target {
		return
	}
	part := float64(d.before-d.after) / float64(w.roundTrip)
	switch {
	case part < partMin:
		w.peaks = []float64{max(slices.Max(w.peaks), w.rate/max(part, partLeast))}
	case part > partMax:
		w.peaks = []float64{min(slices.Max(w.peaks), w.rate/partMax)}
	}
}

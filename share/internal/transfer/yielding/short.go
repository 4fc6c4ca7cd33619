package yielding

import (
	"slices"
	"time"
)

// A router with a short queue drops packets before the usual target is reached, so a housemate shows only as a lower rate. A transfer in
// the background then aims at shortTarget. But Wi-Fi or a busy processor can add as much delay, and would starve it. Their delay
// differs from one packet to the next, whereas that of a queue changes slowly.

const (
	shortTarget = 8 * time.Millisecond
	// A housemate is suspected while the rate is below this part of the best one.
	crowdedRate = 0.8

	// The suspicion is dropped for jitterPause after jitterRoundsMax more rounds with than without jitter. Only rounds below
	// jitterRate of the best rate count, because the writes of a faster transfer also wait for each other, and for lost packets.
	jitterMin       = 5 * time.Millisecond
	jitterRate      = 0.4
	jitterRoundsMax = 8
	jitterPause     = 30 * time.Second

	// A window grows only by gentleGrowth until calmRoundsMin rounds had no long queue. A leap would overflow a short one. The
	// housemate would then back off, and make room for the next leap.
	gentleGrowth  = 1.03
	calmRoundsMin = 12
)

// shortQueue decides whether a transfer aims at shortTarget.
type shortQueue struct {
	isSuspected  bool
	calmRounds   int
	jitterRounds int
	pausedUntil  time.Time
}

// judge is called at the end of a round.
func (q *shortQueue) judge(round span, l *line) {
	best := slices.Max(l.peaks)
	if q.isSuspected && l.rate < jitterRate*best {
		q.countJitter(round)
	}
	isCrowded := l.rate > 0 && l.rate < crowdedRate*best
	q.isSuspected = isCrowded && best < fastRate && round.began.After(q.pausedUntil)
}

func (q *shortQueue) countJitter(round span) {
	if round.measureJitter() < jitterMin {
		q.jitterRounds = max(0, q.jitterRounds-1)
		return
	}
	q.jitterRounds++
	if q.jitterRounds == jitterRoundsMax {
		q.jitterRounds = 0
		q.pausedUntil = round.began.Add(jitterPause)
	}
}

func (q *shortQueue) recordRound(hadLongQueue bool) {
	q.calmRounds++
	if hadLongQueue {
		q.calmRounds = 0
	}
}

func (q *shortQueue) limitGrowth(factor float64) float64 {
	if q.isSuspected && q.calmRounds < calmRoundsMin {
		return gentleGrowth
	}
	return factor
}

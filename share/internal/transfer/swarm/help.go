package swarm

import (
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// Holders can slow a swarm down. On Wi-Fi, a byte from a holder crosses the air twice, and one from a source on a cable only once.
// So the swarm measures its progress with and without them, and keeps the faster way.

const (
	// A sample lasts for sampleTimeMin, and until each download has got sampleGroupsMin groups on average. A trial ends as soon as
	// it is sure to succeed. A shorter time than glanceMin counts as that time.
	sampleTimeMin   = 800 * time.Millisecond
	sampleGroupsMin = 3
	glanceMin       = 200 * time.Millisecond

	// Holders are used down to this part of the rate without them, because they spare the source.
	tolerance = 0.94
	// Until the rate without holders is measured, it counts as guessFactor times the best rate of the source. So holders that send more
	// than the source are never paused.
	guessFactor = 2

	// On trial, a download requests only trialLoadFirst bytes from all holders, so that a failure costs little. That doubles with each
	// sample that is good enough.
	trialLoadFirst int64 = content.GroupSize
	trialRoundsMax       = 10

	// Paused holders get another trial after retryFactor times the length of their sample. That doubles each time.
	retryFactor = 30
	retryMax    = 5 * time.Minute
)

type helpState int

const (
	onTrial helpState = iota
	helping           // the swarm is surely faster with them
	paused
)

// help decides whether a swarm uses its holders.
type help struct {
	state  helpState
	sample sample // of all deliveries in this state
	first  sample // of the source's deliveries, until the first trial ends

	rateWith    float64 // bytes per second of all downloads, when holders were last used
	rateWithout float64
	measuredFor int // the number of downloads when rateWithout was measured; 0: it is a guess

	trialRounds int
	retryAfter  time.Duration
	retryAt     time.Duration
}

// delivery is a chunk group that has just arrived.
type delivery struct {
	bytes        int64
	askedAt      time.Duration
	isFromHolder bool
}

// sample counts deliveries. Large groups arrive in bursts, so the first ones may have been under way long before its beginning.
type sample struct {
	hasBegun bool
	began    time.Duration
	groups   int
	bytes    float64
	within   float64 // the part of these bytes that has moved since the beginning, if each group has moved evenly
}

func beginSample(now time.Duration) sample { return sample{hasBegun: true, began: now} }

func (s *sample) add(d delivery, now time.Duration) {
	s.groups++
	s.bytes += float64(d.bytes)
	s.within += float64(d.bytes) * min(1, float64(now-s.began+1)/float64(now-d.askedAt+1))
}

// leastRate is too low, because it lacks the groups that are under way.
func (s *sample) leastRate(now time.Duration) float64 { return s.within / s.seconds(now) }

func (s *sample) rate(now time.Duration) float64 { return (s.within + s.bytes) / 2 / s.seconds(now) }

func (s *sample) seconds(now time.Duration) float64 { return max(now-s.began, glanceMin).Seconds() }

func (s *sample) isEnough(downloads int, now time.Duration) bool {
	return now-s.began >= sampleTimeMin && s.groups >= sampleGroupsMin*downloads
}

func (h *help) recordRequest(now time.Duration) {
	if !h.first.hasBegun {
		h.first = beginSample(now)
	}
}

// recordDelivery counts a chunk group that has arrived at one of so many downloads.
func (h *help) recordDelivery(d delivery, downloads int, now time.Duration) {
	isFirstTrial := h.state == onTrial && h.measuredFor == 0
	if isFirstTrial && !d.isFromHolder {
		h.first.add(d, now)
		h.rateWithout = max(h.rateWithout, guessFactor*h.first.rate(now))
	}

	// A trial begins with the first group from a holder, and a pause with the last one.
	if d.isFromHolder && (h.state == paused || !h.sample.hasBegun) {
		h.sample = beginSample(now)
		return
	}
	if !h.sample.hasBegun {
		return
	}

	h.sample.add(d, now)
	if h.state == paused {
		h.judgePause(downloads, now)
	} else {
		h.judgeHolders(downloads, now)
	}
}

func (h *help) judgeHolders(downloads int, now time.Duration) {
	rateWithout := h.estimateWithout(downloads)
	if h.sample.leastRate(now) > rateWithout {
		h.state = helping
	}
	if !h.sample.isEnough(downloads, now) {
		return
	}

	h.rateWith = h.sample.rate(now)
	took := now - h.sample.began
	h.sample = beginSample(now)
	if h.rateWith >= tolerance*rateWithout {
		h.trialRounds = min(h.trialRounds+1, trialRoundsMax)
		return
	}

	h.state = paused
	h.trialRounds = 0
	h.retryAfter = min(max(2*h.retryAfter, retryFactor*took), retryMax)
	h.retryAt = now + h.retryAfter
}

// estimateWithout assumes that the source can send as much to each new download as to the earlier ones.
func (h *help) estimateWithout(downloads int) float64 {
	if h.measuredFor == 0 || downloads <= h.measuredFor {
		return h.rateWithout
	}
	return h.rateWithout * float64(downloads) / float64(h.measuredFor)
}

func (h *help) judgePause(downloads int, now time.Duration) {
	if !h.sample.isEnough(downloads, now) {
		return
	}

	h.rateWithout = h.sample.rate(now)
	h.measuredFor = downloads
	h.sample = beginSample(now)

	wasInVain := h.rateWith >= tolerance*h.rateWithout
	if wasInVain {
		h.retryAfter = 0
	}
	if wasInVain || now >= h.retryAt {
		h.state = onTrial
		h.sample = sample{}
	}
}

// allowsRequest reports whether a download may ask a holder, if it already waits for so many bytes from holders.
func (h *help) allowsRequest(load int64) bool {
	return h.state == helping || (h.state == onTrial && load < trialLoadFirst<<h.trialRounds)
}

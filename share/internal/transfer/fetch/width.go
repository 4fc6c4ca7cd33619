package fetch

import "time"

// The code in this file decides how many bulk connections to open to one source. If the round trip takes 100
// ms, a connection that loses one packet in a hundred moves only 170 KB per second, regardless of the
// available bandwidth, because the sender halves its window for each loss as if the line were congested.
// Sixteen such connections are sixteen times as fast. If a single connection already fills the line, more of
// them would only take bandwidth from other users.
//
// The connections are called lanes here, and may run over TCP or QUIC. While the line is not congested, their number is doubled. If this
// does not increase the rate enough, it is undone. Half of the lanes are closed if the other half is nearly
// as fast as all of them:
//
//	           line not congested, rate stable
//	 steady ───────────────────────────────────────────────→ double the lanes
//	   ↑  ↑──── kept if the rate grows enough, else undone ────────┘
//	   │           line congested, or more lanes than have proved useful
//	   └── kept unless the rate drops ── half the lanes ←── steady, with more lanes than at first
//
// A person who waits for a download expects half of a line that a housemate also uses. The housemate's TCP fills the router's queue,
// and quic-go widens a window by only one packet in each of these long round trips. A new connection begins with dozens. So in a long
// queue, lanes over QUIC are added without a trial, until losses keep their windows small.

const (
	// lanesMax is the maximum number of bulk connections to a source. lanesMaxShared is the lower maximum if
	// there are several sources.
	lanesMax       = 16
	lanesMaxShared = 4
	// farRTT is the shortest round trip at which more connections to a source are worth trying. On shorter
	// paths, packet loss hardly slows down a connection. Even at 10 ms and with a loss of 1 %, one connection
	// moves 1.7 MB/s.
	farRTT = 8 * time.Millisecond
	// More connections are opened only while each has at least laneRateMin bytes per second, because the peer
	// closes connections that are almost idle.
	laneRateMin = 16 << 10

	// A round trip above longQueueTrip is taken for a housemate's queue. There, lanes are added while each has more than
	// claimedWindow bytes on their way, which is a little more than a new one begins with.
	longQueueTrip = 200 * time.Millisecond
	claimedWindow = 48 << 10

	// A measurement takes about six round trips.
	lookRTTs       = 6
	lookMin        = 300 * time.Millisecond
	lookMax        = 1500 * time.Millisecond
	trialLooks     = 3    // a trial of a different number of connections ends after this many measurements
	gainMin        = 0.5  // after the number of connections was doubled, it stays doubled if the rate has grown by at least this fraction
	lossMax        = 0.2  // after the number of connections was halved, it stays halved if the rate has fallen by at most this fraction
	growing        = 1.25 // if the rate grows by this factor, the connections are still starting up
	falling        = 0.75 // if the rate falls below this fraction of an earlier one, packet loss is still reducing the connections' windows
	halved         = 0.5  // if the rate falls below this fraction of that on the congested line, the line has room again
	congestedLooks = 2    // the path to the source counts as congested after this many consecutive congested measurements
	congestedPause = 32   // after congestion, connections are added only after this many measurements, because TCP leaves bandwidth unused for a while
	fullLooks      = 3    // consecutive congested measurements until fewer connections are tried
	provedLooks    = 24   // connections that have proved useful stay for this many measurements, even if they fill the line
	restLooks      = 4    // number of measurements between a failed trial and the next trial; it doubles with each further failure
	restLooksMax   = 1024
)

// widthTuner decides how many bulk connections to use. It does not depend on the clock.
type widthTuner struct {
	least, most int // minimum and maximum number of connections; least is also the initial number

	isNear bool // the path is so short that packet loss hardly slows a lane down
	// claimsShare is true over QUIC, if a person waits for the download, and if the sender limits the sum of the lanes.
	claimsShare bool

	lanes         int     // intended number of connections
	trialFrom     int     // number of connections before the current trial; 0: there is no trial
	useful        int     // largest number of connections that proved useful
	last          float64 // bytes per second in the previous measurement
	lastSaved     float64 // measurement.saved of the previous measurement
	before        float64 // bytes per second before the trial
	best          float64 // highest bytes per second during the trial
	looks         int     // measurements since the start of the trial
	congestedRow  int     // consecutive congested measurements
	rest          int     // number of measurements until the next trial
	congestedLeft int     // measurements until more connections may be tried; set after congestion
	failedTrials  int     // consecutive failed trials
	provedLeft    int     // measurements until fewer connections may be tried
	congestedRate float64 // bytes per second in the last congested measurement
}

type measurement struct {
	rate          float64 // bytes per second on the wire
	saved         float64 // bytes per second that compression has saved
	lanes         int
	congested     bool          // small requests were delayed
	roundTrip     time.Duration // of small requests
	lacksRequests bool          // the connections could carry more small files than may be requested on them
	idle          bool          // a connection had no pending requests
}

// chooseConnCount evaluates a measurement and returns how many connections there should be.
func (w *widthTuner) chooseConnCount(g measurement) int {
	last := w.last
	if g.rate > growing*last && g.rate+g.saved <= growing*(last+w.lastSaved) {
		last = g.rate // the connections are not starting up: the sender only compresses less
	}
	w.last = g.rate
	w.lastSaved = g.saved
	w.provedLeft--
	window := g.rate * g.roundTrip.Seconds() / float64(max(g.lanes, 1))
	isClaiming := w.claimsShare && g.roundTrip > longQueueTrip && !g.idle
	if isClaiming && window > claimedWindow {
		return w.claimShare(g.lanes, window)
	}
	if isClaiming && window > claimedWindow/2 { // fewer lanes would be too few
		w.useful, w.provedLeft = max(w.useful, g.lanes), max(w.provedLeft, 1)
	}
	w.recordCongestion(g)
	switch {
	case g.idle:
	case w.trialFrom > 0:
		w.evaluateConnCountTrial(g)
	case g.lanes != w.lanes: // some connections opened late or were lost
		w.lanes = g.lanes
	case g.lacksRequests && !w.isNear && w.lanes >= w.useful: // otherwise the peer has refused more
		w.lanes = min(2*w.lanes, w.most)
		w.useful = w.lanes
		w.provedLeft = provedLooks
	case w.rest > 0:
		w.rest--
	case g.congested:
		if w.congestedRow >= fullLooks && w.lanes > w.least && w.provedLeft <= 0 {
			w.beginConnCountTrial(max(w.lanes/2, w.least), (g.rate+last)/2)
		}
	case g.rate > growing*last || (w.lanes == w.least && g.rate < falling*last): // do not change the number of connections before their rate is stable
	case w.congestedLeft > 0 && max(g.rate, last) > halved*w.congestedRate:
	case !w.isNear && w.lanes < w.most && g.rate >= laneRateMin*float64(w.lanes):
		w.beginConnCountTrial(min(2*w.lanes, w.most), (g.rate+last)/2)
	case w.lanes > max(w.useful, w.least):
		w.beginConnCountTrial(max(w.lanes/2, w.least), (g.rate+last)/2)
	}
	return w.lanes
}

// recordCongestion trusts only several measurements in a row, because a lost packet can cause a single delay.
func (w *widthTuner) recordCongestion(g measurement) {
	w.congestedLeft--
	if !g.congested || g.idle {
		w.congestedRow = 0
		return
	}
	w.congestedRow++
	w.congestedRate = g.rate
	if w.congestedRow >= congestedLooks {
		w.congestedLeft = congestedPause
	} else {
		w.congestedLeft = max(w.congestedLeft, fullLooks)
	}
}

// claimShare adds to the lanes, each of which has this window. A trial would only measure how the housemate's upload rises and falls.
func (w *widthTuner) claimShare(lanes int, window float64) int {
	more := lanes
	if window < 3*claimedWindow/2 { // the share is near
		more = (lanes + 1) / 2
	}
	w.lanes = min(lanes+more, w.most)
	w.trialFrom = 0
	w.congestedRow = 0
	return w.lanes
}

func (w *widthTuner) beginConnCountTrial(lanes int, rate float64) {
	w.trialFrom, w.lanes = w.lanes, lanes
	w.before = rate
	w.looks = 0
	w.best = 0
}

// evaluateConnCountTrial ends the trial of a different number of connections once its result is clear.
func (w *widthTuner) evaluateConnCountTrial(g measurement) {
	w.looks++
	w.best = max(w.best, g.rate)
	if w.lanes < w.trialFrom { // the trial uses fewer connections
		if w.looks > trialLooks {
			w.endConnCountTrial(g.rate >= w.before*(1-lossMax))
		}
		return
	}
	if g.lanes <= w.trialFrom { // the peer accepts no more connections
		w.endConnCountTrial(false)
		return
	}
	added := float64(g.lanes-w.trialFrom) / float64(w.trialFrom)
	switch {
	case g.rate >= w.before*(1+gainMin*added):
		w.useful = w.lanes
		w.failedTrials = 0
		w.provedLeft = provedLooks
		w.endConnCountTrial(true)
	case w.looks > trialLooks && w.failedTrials == 0 && g.rate < falling*max(w.best, w.before):
		w.endConnCountTrial(true) // the rate fell for another reason, so this does not count against the new number of connections
	case w.looks > trialLooks:
		w.endConnCountTrial(false)
	}
}

// endConnCountTrial ends the trial of another number of connections. If keepNewCount is false, it restores the previous number.
func (w *widthTuner) endConnCountTrial(keepNewCount bool) {
	if !keepNewCount {
		if w.lanes < w.trialFrom {
			w.useful = w.trialFrom
		}
		w.lanes = w.trialFrom
		w.rest = min(restLooks<<w.failedTrials, restLooksMax)
		w.failedTrials = min(w.failedTrials+1, 10)
	}
	w.trialFrom = 0
	w.looks = 0
}

package fetch

import (
	"cmp"
	"context"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
)

// A single connection is not enough for many small files. It can have only so many open requests, and if its packets are
// delayed or lost while it starts, it stays slow for many seconds. So small files also come over the bulk connections.

// maxPendingFiles returns how many small files may be requested at a time. On a long path, each connection needs its own.
func (r *Remote) maxPendingFiles() int {
	if guideOf(r) != nil {
		return max(guidedFiles, r.maxRequestsOnLanes())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.lanes.minRoundTrip() < farRTT {
		return smallWindowMax
	}
	return smallWindowMax * max(len(r.lanes.bulk), 1)
}

// maxRequestsOnLanes returns how many requests a guide may advise for r at a time. It is more than smallWindowMax for each
// connection, because the guide also counts those whose advice or report is on its way.
func (r *Remote) maxRequestsOnLanes() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return smallWindowMax * 3 / 2 * max(len(r.lanes.bulk), 1)
}

// lacksRequests reports whether the limit of maxPendingFiles holds back a download with this rate. It does if most of what was
// requested is on its way, and little waits at the source.
func (r *Remote) lacksRequests(rate float64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	var requests int
	var bytes int64
	for _, l := range r.lanes.bulk {
		requests += l.countRequests()
		bytes += l.pendingBytes.Load()
	}
	isAtLimit := requests >= len(r.lanes.bulk)*smallWindowMax/2
	return isAtLimit && float64(bytes) < requestedTrips*rate*r.lanes.minRoundTrip().Seconds()
}

// requestedTrips is for how many round trips small files should be requested ahead, so that the source never waits.
const requestedTrips = 3

// isDisconnected reports whether r has no connection. Then the next request opens one, which may take seconds.
func (r *Remote) isDisconnected() bool { return r.controlLane().isBroken() }

// requestSmallFiles requests several files of one chunk group each, in a single write for each connection. If a
// connection is lost, its missing files fail with errRetired, and can be requested again.
//
// The returned function cancels the requests. Once it has returned, answer is not called any more.
func (r *Remote) requestSmallFiles(ctx context.Context, files []*SmallFile, answer smallAnswer) (cancel func()) {
	if err := r.requestWithFailover(ctx, r.controlLane, (*lane).streamError); err != nil { // no connection is left, and none can be opened
		for _, f := range files {
			answer(f, nil, err)
		}
		return func() {}
	}
	passedOn := r.resharing.isPassedOn()
	var cancels []func()
	for l, assigned := range r.spreadOverLanes(files) {
		cancels = append(cancels, l.requestSmallFiles(assigned, passedOn, func(f *SmallFile, data []byte, err error) {
			if err == nil {
				r.countBytesAndAddLanes(ctx, f.Entry.ID, int64(len(data)))
			} else if l.isConnectionError(err) {
				r.dropBrokenLane(l)
				err = errRetired
			}
			answer(f, data, err)
		}))
	}
	return func() {
		for _, cancel := range cancels {
			cancel()
		}
	}
}

// spreadOverLanes assigns files to the bulk connections, or to the main connection if there are none. Each gets about
// the same amount of pending data. None gets more than its limit of requests, because a peer stops reading when its
// queue is full, and then misses the confirmations too.
func (r *Remote) spreadOverLanes(files []*SmallFile) map[*lane][]*SmallFile {
	loads := r.measureLoads()
	assigned := map[*lane][]*SmallFile{}
	for _, f := range files {
		least := slices.MinFunc(loads, compareLoads)
		least.requests++
		least.bytes += f.Entry.Size
		assigned[least.lane] = append(assigned[least.lane], f)
	}
	return assigned
}

// emptiestLane returns the connection that spreadOverLanes would choose for one file.
func (r *Remote) emptiestLane() *lane { return slices.MinFunc(r.measureLoads(), compareLoads).lane }

func (r *Remote) measureLoads() []*laneLoad {
	r.mu.Lock()
	lanes := slices.Clone(r.lanes.bulk)
	if len(lanes) == 0 {
		lanes = []*lane{r.lanes.main}
	}
	r.mu.Unlock()
	loads := make([]*laneLoad, len(lanes))
	for i, l := range lanes {
		loads[i] = &laneLoad{lane: l, requests: l.countRequests(), bytes: l.pendingBytes.Load()}
	}
	return loads
}

// laneLoad is what is pending on a connection.
type laneLoad struct {
	lane     *lane
	requests int
	bytes    int64
}

func compareLoads(a, b *laneLoad) int {
	if max(a.requests, b.requests) >= smallWindowMax {
		return cmp.Compare(a.requests, b.requests)
	}
	return cmp.Compare(a.bytes, b.bytes)
}

func (l *lane) countRequests() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.pending)
}

// ExpectBytes opens bulk connections to all sources, also to those that are added later, if the download is large
// enough. Call it with the number of bytes that will be requested, as soon as that is known. It does not wait.
func (ss *SourceSet) ExpectBytes(ctx context.Context, bytes int64) {
	ss.mu.Lock()
	ss.expected = max(ss.expected, bytes)
	live := slices.Clone(ss.live)
	ss.mu.Unlock()
	for _, s := range live {
		if r, ok := s.(*Remote); ok {
			r.openBulkConnsIfLarge(ctx, bytes)
		}
	}
}

func (r *Remote) openBulkConnsIfLarge(ctx context.Context, bytes int64) {
	if bytes >= r.bulkThreshold() {
		r.OpenBulkConns(ctx, content.ID{})
	}
}

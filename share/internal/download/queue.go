package download

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// RunningMax is how many downloads run at the same time. Further downloads wait in a queue, because a
	// user may start 500 at once, one for each file. More parallel downloads would not be faster, and a
	// source accepts only 48 data streams from one peer.
	RunningMax = 24
	// After IdleMax without progress, a running download no longer counts towards RunningMax, because its
	// sources may be offline for days.
	IdleMax = 10 * time.Second
	// IdleCheckEvery is how often a queued download checks whether a running one has become idle.
	IdleCheckEvery = time.Second
)

// Queue limits how many downloads run at the same time. The zero value works.
type Queue struct {
	mu     sync.Mutex
	active []*queueEntry // guarded by mu
	line   []*queueEntry // guarded by mu: waiting downloads, in the order in which they will start
}

type queueEntry struct {
	meter *report.Meter
	given chan struct{} // closed when the download may run
	since time.Time     // when the download began to run
}

// AwaitTurn waits until the download may run, and meanwhile reports to m that it is queued. The caller must call
// leave when the download has ended. If ctx ends first, AwaitTurn returns its error.
func (q *Queue) AwaitTurn(ctx context.Context, m *report.Meter) (leave func(), err error) {
	turn := &queueEntry{meter: m, given: make(chan struct{})}
	q.mu.Lock()
	q.line = append(q.line, turn)
	q.mu.Unlock()
	q.startQueued()
	leave = func() {
		q.mu.Lock()
		q.active = slices.DeleteFunc(q.active, func(o *queueEntry) bool { return o == turn })
		q.line = slices.DeleteFunc(q.line, func(o *queueEntry) bool { return o == turn })
		q.mu.Unlock()
		q.startQueued()
	}
	select {
	case <-turn.given: // usually the download can run immediately, so don't report it as queued
		return leave, nil
	default:
	}
	m.Queued(fmt.Sprintf("%d other downloads are running", RunningMax))
	look := time.Tick(IdleCheckEvery)
	for {
		select {
		case <-turn.given:
			m.Phase(report.PhaseLocal)
			return leave, nil
		case <-look:
			q.startQueued()
		case <-ctx.Done():
			leave()
			return nil, ctx.Err()
		}
	}
}

// startQueued starts queued downloads until RunningMax make progress. Stalled ones do not count.
func (q *Queue) startQueued() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.line) == 0 {
		return
	}
	moving := 0
	now := time.Now()
	for _, a := range q.active {
		if min(a.meter.Still(), now.Sub(a.since)) < IdleMax {
			moving++
		}
	}
	for ; moving < RunningMax && len(q.line) > 0; moving++ {
		turn := q.line[0]
		q.line = q.line[1:]
		turn.since = now
		q.active = append(q.active, turn)
		close(turn.given)
	}
}

package fetch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share/report"
)

// A useful source may go offline during a download, because its machine or this one changes networks, sleeps
// or restarts. The SourceSet then dials it repeatedly and searches for other sources, for as long as
// SourceOptions.Patience allows. The download resumes when there is a source again.

const (
	// checkInterval is how often a connected source is checked.
	checkInterval = time.Second
	// silentMax is how long a source with pending requests may be silent before its connection is tested.
	// testIntervalMin is the minimum time between two tests.
	silentMax       = time.Second
	testIntervalMin = 10 * time.Second
	// deadAfter is how long a source may be silent after its last libp2p connection was closed. This time is
	// longer than a call of EndDead takes.
	deadAfter = 5 * time.Second
	// The time between two dials of an offline source is 1/redialFraction of the time that it has been
	// offline, but at least redialMin and at most redialMax.
	redialMin      = 500 * time.Millisecond
	redialMax      = 5 * time.Minute
	redialFraction = 16
	// waitNoticeAfter is how long a download has no source before the user is notified.
	waitNoticeAfter = time.Second
)

var errSilent = fmt.Errorf("it no longer responds: %w", report.ErrUnreachable)

// monitorState is what a SourceSet records in a Remote in order to redial the peer.
type monitorState struct {
	wasUseful bool          // the peer was a useful source before, over another connection
	removed   chan struct{} // closed when the SourceSet drops the source; nil: the source is not monitored
	toRedial  bool          // whether to redial the peer; set before close(removed)
}

// keepSourceConnected redials a connected source when the connection breaks, until the source is dropped permanently or
// ctx ends. r is nil if the peer was not reached.
func (ss *SourceSet) keepSourceConnected(ctx context.Context, p peer.AddrInfo, r *Remote) {
	for lastData := time.Now(); r != nil; {
		redial := ss.monitorUntilDropped(ctx, r)
		if r.hasAnswered() {
			lastData = time.Now()
		}
		if !redial {
			return
		}
		r = ss.redialSource(ctx, p, lastData)
	}
}

// monitorUntilDropped waits until r is dropped and reports whether to redial it. It drops r if the user blocks
// the peer.
func (ss *SourceSet) monitorUntilDropped(ctx context.Context, r *Remote) (redial bool) {
	tick := time.Tick(checkInterval)
	var tested time.Time
	connected := false // there was a libp2p connection when the source became silent
	for {
		select {
		case <-r.monitor.removed:
			return r.monitor.toRedial
		case <-ss.closing:
			return false
		case <-ctx.Done():
			return false
		case <-tick:
		}
		if ss.engine.blocked(r.id) {
			ss.Drop(r, report.ErrBlocked)
			return false
		}
		if ss.engine.node.Connected(r.id) {
			connected = true
		} else if r.timeWaitingForData() <= silentMax { // the libp2p connection was only closed as idle, while data still arrives over the bulk connections
			connected = false
		}
		if r.timeWaitingForData() > silentMax && time.Since(tested) > testIntervalMin {
			tested = time.Now()
			late := time.AfterFunc(waitNoticeAfter, func() { ss.reportWaiting(r.id, r) }) // EndDead takes some seconds
			ss.engine.node.EndDead(ctx, r.id)
			late.Stop()
		}
		if connected && !ss.engine.node.Connected(r.id) && r.timeWaitingForData() > deadAfter {
			ss.Drop(r, errSilent) // the bulk connections are dead as well, and would time out much later
		}
	}
}

// shouldRedial reports whether to redial a source after err. This is the case if the source was useful and
// only the connection broke. The caller holds ss.mu.
func (ss *SourceSet) shouldRedial(r *Remote, err error) bool {
	if ss.closed || ss.patience <= 0 || (!r.monitor.wasUseful && !r.hasAnswered()) {
		return false
	}
	return !isFinal(err)
}

// redialSource dials an offline source until it is reached. It returns nil when it gives up. lastData is the
// time when the source last sent data.
func (ss *SourceSet) redialSource(ctx context.Context, p peer.AddrInfo, lastData time.Time) *Remote {
	defer ss.endAddingSources()
	late := time.AfterFunc(waitNoticeAfter, func() { ss.reportWaiting(p.ID, nil) }) // tells the user that the download waits, even if the first dial takes long
	defer late.Stop()
	for atOnce := time.Since(lastData) < redialMin; ; atOnce = false {
		moved := ss.engine.node.Moved()
		away := time.Since(lastData)
		if away > waitNoticeAfter && ss.noOtherSource(nil) {
			ss.reportWaiting(p.ID, nil)
			ss.retrySources(ctx)
		}
		if !atOnce {
			select {
			case <-time.After(min(max(away/redialFraction, redialMin), redialMax)):
			case <-moved: // this machine has joined another network, so start again with short delays
				lastData = time.Now()
			case <-ctx.Done():
				return nil
			}
		}
		ss.engine.node.Refresh(ctx, p.ID)
		if r, _ := ss.dialSource(ctx, p, true); r != nil {
			return r
		}
		if ctx.Err() != nil || time.Since(lastData) > ss.patience || ss.engine.blocked(p.ID) || ss.isActiveSource(p.ID) { // isActiveSource: another dial has reached the peer
			ss.Meter.Waiting(false)
			return nil
		}
	}
}

func (ss *SourceSet) isActiveSource(p peer.ID) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return ss.hasSource(p)
}

// noOtherSource reports whether the download has no peer or mirror as a source. It ignores except, which may be nil.
func (ss *SourceSet) noOtherSource(except *Remote) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return !slices.ContainsFunc(ss.live, func(s Source) bool { return s.Via() != report.ViaLocal && s != Source(except) })
}

// reportWaiting tells the user that the download waits for p, unless there is another source. r is the Remote
// for p, or nil if it was removed.
func (ss *SourceSet) reportWaiting(p peer.ID, r *Remote) {
	if !ss.noOtherSource(r) {
		return
	}
	ss.Meter.Waiting(true)
	long := ""
	if ss.patience < 24*time.Hour {
		long = fmt.Sprintf(" up to %.0f minutes", ss.patience.Minutes())
	}
	if ss.called != "" {
		ss.Meter.NoteOncef("%s does not respond: waiting%s", ss.called, long)
		return
	}
	ss.Meter.NoteOncef("%s does not respond: waiting%s for it or for another source; downloaded data is kept", p, long)
}

// retrySources dials the unreachable peers again and searches the DHTs again, but at most once in each
// researchInterval.
func (ss *SourceSet) retrySources(ctx context.Context) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if ss.closed || time.Since(ss.retriedAt) < researchInterval {
		return
	}
	ss.retriedAt = time.Now()
	for _, p := range ss.unreached {
		ss.group.Go(func() { // retrySources can't wait for a free slot itself, because it holds ss.mu
			if chans.Send(ctx, ss.farDials.slots, struct{}{}) != nil {
				return
			}
			r, _ := ss.dialSource(ctx, p, false)
			<-ss.farDials.slots
			ss.keepSourceConnected(ctx, p, r)
		})
	}
	ss.unreached = nil
	for id := range ss.searched {
		ss.group.Go(func() { ss.findAndDialProviders(ctx, id) })
	}
}

package fetch

import (
	"context"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

// A source may go silent during a download, because its machine or this one changes networks, sleeps or restarts. No error
// shows that for a long time, so each connected source is watched.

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
	// waitNoticeAfter is how long a download has no source before the user is notified.
	waitNoticeAfter = time.Second
)

var errSilent = node.ErrSilent.Mark(report.Explainf(report.ErrUnreachable, "it no longer responds"))

// monitorState is what a SourceSet records in a Remote.
type monitorState struct {
	isReconnected bool          // the peer was a source before, over another connection
	removed       chan struct{} // closed when the SourceSet drops the source; nil: the source is not monitored
}

// monitorUntilDropped waits until r is dropped, or ctx ends. It drops r if that is silent, or if the user blocks the peer.
func (ss *SourceSet) monitorUntilDropped(ctx context.Context, r *Remote) {
	tick := time.Tick(checkInterval)
	var tested time.Time
	connected := false // there was a libp2p connection when the source became silent
	for {
		select {
		case <-r.monitor.removed:
			return
		case <-ss.closing:
			return
		case <-ctx.Done():
			return
		case <-tick:
		}

		if ss.engine.blocked(r.id) {
			ss.Drop(r, report.ErrBlocked)
			return
		}
		if ss.engine.node.Connected(r.id) {
			connected = true
		} else if r.timeWaitingForData() <= silentMax { // the libp2p connection was only closed as idle, while data still arrives over the bulk connections
			connected = false
		}

		if r.timeWaitingForData() > silentMax && time.Since(tested) > testIntervalMin {
			tested = time.Now()
			late := ss.noteWaitingSoon(r.id) // EndDead takes some seconds
			ss.engine.node.EndDead(ctx, r.id)
			late.Stop()
		}
		if connected && !ss.engine.node.Connected(r.id) && r.timeWaitingForData() > deadAfter {
			ss.Drop(r, errSilent) // the bulk connections are dead as well, and would time out much later
		}
	}
}

// noteWaitingSoon tells the user that the download waits for p, unless the timer is stopped, or there is another source.
func (ss *SourceSet) noteWaitingSoon(p peer.ID) *time.Timer {
	delay := waitNoticeAfter
	if ss.Table.Row(p).HasSaidGoodbye() {
		delay = 0
	}
	return time.AfterFunc(delay, func() {
		if !ss.hasSourceBesides(p) {
			ss.Table.NoteWaiting(ss.Meter, p, ss.Terms())
		}
	})
}

// hasSourceBesides reports whether the download has a mirror, or another peer than p, as a source. p may be empty.
func (ss *SourceSet) hasSourceBesides(p peer.ID) bool {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	return slices.ContainsFunc(ss.live, func(s Source) bool { return s.Via() != report.ViaLocal && (p == "" || s.Peer() != p) })
}

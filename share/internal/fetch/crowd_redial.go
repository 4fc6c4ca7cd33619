package fetch

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/report"
)

// A useful source may go offline during a download, because its machine or this one changes networks, sleeps
// or restarts. The Crowd then dials it repeatedly and searches for other sources, for as long as Patience
// allows. The download resumes when there is a source again.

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

// keepSourceConnected redials a connected source when the connection breaks, until the source is dropped permanently or
// ctx ends. r is nil if the peer was not reached.
func (c *Crowd) keepSourceConnected(ctx context.Context, p peer.AddrInfo, r *Remote) {
	for lastData := time.Now(); r != nil; {
		redial := c.monitorUntilDropped(ctx, r)
		if r.hasAnswered() {
			lastData = time.Now()
		}
		if !redial {
			return
		}
		r = c.redialSource(ctx, p, lastData)
	}
}

// monitorUntilDropped waits until r is dropped and reports whether to redial it. It drops r if the user blocks
// the peer.
func (c *Crowd) monitorUntilDropped(ctx context.Context, r *Remote) (redial bool) {
	tick := time.Tick(checkInterval)
	var tested time.Time
	connected := false // there was a libp2p connection when the source became silent
	for {
		select {
		case <-r.removed:
			return r.toRedial
		case <-c.closing:
			return false
		case <-ctx.Done():
			return false
		case <-tick:
		}
		if c.engine.blocked(r.id) {
			c.Drop(r, report.ErrBlocked)
			return false
		}
		if c.engine.node.Connected(r.id) {
			connected = true
		} else if r.timeWaitingForData() <= silentMax { // the libp2p connection was only closed as idle, while data still arrives over the bulk connections
			connected = false
		}
		if r.timeWaitingForData() > silentMax && time.Since(tested) > testIntervalMin {
			tested = time.Now()
			late := time.AfterFunc(waitNoticeAfter, func() { c.reportWaiting(r.id, r) }) // EndDead takes some seconds
			c.engine.node.EndDead(ctx, r.id)
			late.Stop()
		}
		if connected && !c.engine.node.Connected(r.id) && r.timeWaitingForData() > deadAfter {
			c.Drop(r, errSilent) // the bulk connections are dead as well, and would time out much later
		}
	}
}

// shouldRedial reports whether to redial a source after err. This is the case if the source was useful and
// only the connection broke. The caller holds c.mu.
func (c *Crowd) shouldRedial(r *Remote, err error) bool {
	if c.closed || c.Patience <= 0 || !r.wasUseful && !r.hasAnswered() {
		return false
	}
	for _, said := range []error{report.ErrCorrupt, report.ErrRefused, ErrAnswered, errBusyTooLong, context.Canceled} {
		if errors.Is(err, said) {
			return false
		}
	}
	return true
}

// redialSource dials an offline source until it is reached. It returns nil when it gives up. lastData is the
// time when the source last sent data.
func (c *Crowd) redialSource(ctx context.Context, p peer.AddrInfo, lastData time.Time) *Remote {
	defer c.endAddingSources()
	late := time.AfterFunc(waitNoticeAfter, func() { c.reportWaiting(p.ID, nil) }) // tells the user that the download waits, even if the first dial takes long
	defer late.Stop()
	for atOnce := time.Since(lastData) < redialMin; ; atOnce = false {
		moved := c.engine.node.Moved()
		away := time.Since(lastData)
		if away > waitNoticeAfter && c.noOtherSource(nil) {
			c.reportWaiting(p.ID, nil)
			c.retrySources(ctx)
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
		c.engine.node.Refresh(ctx, p.ID)
		if r, _ := c.dialSource(ctx, p, true); r != nil {
			return r
		}
		if ctx.Err() != nil || time.Since(lastData) > c.Patience || c.engine.blocked(p.ID) || c.isActiveSource(p.ID) { // isActiveSource: another dial has reached the peer
			c.Meter.Waiting(false)
			return nil
		}
	}
}

func (c *Crowd) isActiveSource(p peer.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.hasSource(p)
}

// noOtherSource reports whether the download has no peer or mirror as a source. It ignores except, which may be nil.
func (c *Crowd) noOtherSource(except *Remote) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return !slices.ContainsFunc(c.live, func(s Source) bool { return s.Via() != report.ViaLocal && s != Source(except) })
}

// reportWaiting tells the user that the download waits for p, unless there is another source. r is the Remote
// for p, or nil if it was removed.
func (c *Crowd) reportWaiting(p peer.ID, r *Remote) {
	if !c.noOtherSource(r) {
		return
	}
	c.Meter.Waiting(true)
	long := ""
	if c.Patience < 24*time.Hour {
		long = fmt.Sprintf(" up to %.0f minutes", c.Patience.Minutes())
	}
	if c.Called != "" {
		c.Meter.NoteOnce(fmt.Sprintf("%s does not respond: waiting%s", c.Called, long))
		return
	}
	c.Meter.NoteOnce(fmt.Sprintf("%s does not respond: waiting%s for it or for another source; downloaded data is kept", p, long))
}

// retrySources dials the unreachable peers again and searches the DHTs again, but at most once in each
// researchInterval.
func (c *Crowd) retrySources(ctx context.Context) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || time.Since(c.retriedAt) < researchInterval {
		return
	}
	c.retriedAt = time.Now()
	for _, p := range c.unreached {
		c.group.Go(func() { // retrySources can't wait for a free slot itself, because it holds c.mu
			if node.Send(ctx, c.farDials.slots, struct{}{}) != nil {
				return
			}
			r, _ := c.dialSource(ctx, p, false)
			<-c.farDials.slots
			c.keepSourceConnected(ctx, p, r)
		})
	}
	c.unreached = nil
	for id := range c.searched {
		c.group.Go(func() { c.findAndDialProviders(ctx, id) })
	}
}

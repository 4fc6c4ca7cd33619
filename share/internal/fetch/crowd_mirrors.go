package fetch

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// OfferMirror asks the HTTP server at u for the content with this ID, and adds the server to the sources if
// it is usable. It does not wait. ctx is the context of the download. size is the expected size of the
// content, or 0. If the flag anywhere is set, the server may have a non-public address. A mirror does not
// have the outboard, the list of hashes that verifies each chunk group. So a mirror can't provide more than one
// chunk group without the help of a peer. The download does not wait for a busy mirror that needs this help.
func (c *Crowd) OfferMirror(ctx context.Context, u *url.URL, id content.ID, size int64, anywhere bool) {
	m := newMirror(u, id, anywhere)
	m.needsTree = size > content.GroupSize
	c.startProbingMirror(ctx, m)
}

func (c *Crowd) startProbingMirror(ctx context.Context, m *mirror) {
	c.mu.Lock()
	defer c.mu.Unlock()
	same := func(o *mirror) bool { return o.url == m.url && o.id == m.id }
	if c.closed || len(c.mirrors) == names.MirrorsMax || slices.ContainsFunc(c.mirrors, same) {
		return
	}
	if c.engine != nil {
		m.down = &c.engine.Down
	}
	m.notify = c.Meter.NoteOnce
	c.mirrors = append(c.mirrors, m)
	c.startAddingSources(func(func()) {
		if err := m.probeUntilNotBusy(ctx, c.waitForMirror); err == nil {
			c.addMirror(m)
		} else if ctx.Err() == nil {
			c.Drop(m, err)
		}
	})
}

// waitForMirror calls sleep(), which sleeps while m is busy. If m can only be used with an outboard from a peer, m
// does not count as a possible source while it is busy. The download then fails if there is no other source.
func (c *Crowd) waitForMirror(m *mirror, sleep func()) {
	if !m.needsTree {
		sleep()
		return
	}
	c.mu.Lock()
	c.failedDials++
	c.dialErr = report.Worse(c.dialErr, fmt.Errorf("mirror %s: %w", m.displayURL(), ErrBusy))
	c.pending--
	c.changed.Ring()
	c.mu.Unlock()
	sleep()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pending++
}

func (c *Crowd) addMirror(m *mirror) {
	c.mu.Lock()
	c.live = append(c.live, m)
	count := len(c.live) - 1
	c.changed.Ring()
	c.mu.Unlock()
	c.Meter.Sources(count) // this may wait for the function that receives progress reports, so c.mu is not held
}

// closeAndReportMirror closes a dropped mirror and tells the user why. If the mirror did not send wrong data, it
// counts as unreachable. The caller does not hold c.mu.
func (c *Crowd) closeAndReportMirror(m *mirror, err error) {
	m.Close()
	err = addCertOrDNSHint(err)
	reason := err.Error()
	if bad, ok := errors.AsType[*report.CorruptError](err); ok {
		reason = bad.Reason
	} else {
		c.mu.Lock()
		c.failedDials++
		c.dialErr = fmt.Errorf("mirror %s: %w", m.displayURL(), err)
		c.mu.Unlock()
	}
	c.Meter.NoteOnce(fmt.Sprintf("mirror %s is no longer used: %s", m.displayURL(), names.Escape(reason)))
}

// hasMirrorWithoutOutboard reports whether there is a mirror of id that can't be used because the outboard is missing.
// The caller holds c.mu.
func (c *Crowd) hasMirrorWithoutOutboard(id content.ID) bool {
	return slices.ContainsFunc(c.live, func(s Source) bool {
		m, ok := s.(*mirror)
		return ok && m.id == id && m.total > content.GroupSize
	})
}

var errOnlyMirrors = fmt.Errorf("a mirror has the file, but its hash tree is missing: verification needs a peer with the file to be online: %w", report.ErrUnreachable)

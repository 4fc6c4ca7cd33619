package fetch

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/webfile"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// TryMirror asks the HTTP server at u for the content with this ID, and adds the server to the sources if
// it is usable. It does not wait. ctx is the context of the download. size is the expected size of the
// content, or 0. If the flag anywhere is set, the server may have a non-public address. A mirror does not
// have the outboard, the list of hashes that verifies each chunk group. So a mirror can't provide more than one
// chunk group without the help of a peer. The download does not wait for a busy mirror that needs this help.
func (ss *SourceSet) TryMirror(ctx context.Context, u *url.URL, id content.ID, size int64, anywhere bool) {
	m := newMirror(u, id, anywhere, ss.engine.node.Proxy())
	m.needsTree = size > content.GroupSize
	ss.startProbingMirror(ctx, m)
}

func (ss *SourceSet) startProbingMirror(ctx context.Context, m *mirror) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	same := func(o *mirror) bool { return o.URL() == m.URL() && o.id == m.id }
	if ss.closed || len(ss.mirrors) == names.MirrorsMax || slices.ContainsFunc(ss.mirrors, same) {
		return
	}
	if ss.engine != nil {
		m.Limit = mirrorLimit{&ss.engine.Down, m.URL(), &ss.Received}
	}
	m.Notify = ss.Meter.NoteOnce
	ss.mirrors = append(ss.mirrors, m)
	ss.startSearch(func(func()) {
		if err := m.ProbeUntilNotBusy(ctx, func(sleep func()) { ss.waitForMirror(m, sleep) }); err == nil {
			ss.addMirror(m)
		} else if ctx.Err() == nil {
			ss.Drop(m, err)
		}
	})
}

// waitForMirror calls sleep(), which sleeps while m is busy. If m can only be used with an outboard from a peer, m
// does not count as a possible source while it is busy. The download then fails if there is no other source.
func (ss *SourceSet) waitForMirror(m *mirror, sleep func()) {
	if !m.needsTree {
		sleep()
		return
	}
	ss.mu.Lock()
	ss.faults.recordFailure("", fmt.Errorf("mirror %s: %w", m.DisplayURL(), ErrBusy))
	ss.search.running--
	ss.changed.Ring()
	ss.mu.Unlock()
	sleep()
	ss.mu.Lock()
	defer ss.mu.Unlock()
	ss.search.running++
}

func (ss *SourceSet) addMirror(m *mirror) {
	ss.mu.Lock()
	ss.live = append(ss.live, m)
	count := len(ss.live) - 1
	ss.changed.Ring()
	ss.mu.Unlock()
	ss.Meter.Sources(count) // this may wait for the function that receives progress reports, so ss.mu is not held
}

// closeAndReportMirror closes a dropped mirror and tells the user why. If the mirror did not send wrong data, it
// counts as unreachable. The caller does not hold ss.mu.
func (ss *SourceSet) closeAndReportMirror(m *mirror, err error) {
	m.Close()
	err = webfile.AddCertOrDNSHint(err)
	reason := err.Error()
	if bad, ok := errors.AsType[*report.CorruptError](err); ok {
		reason = bad.Reason
	} else {
		ss.mu.Lock()
		ss.faults.recordFailure("", fmt.Errorf("mirror %s: %w", m.DisplayURL(), err))
		ss.mu.Unlock()
	}
	ss.Meter.NoteOncef("mirror %s is no longer used: %s", m.DisplayURL(), names.Escape(reason))
}

// hasMirrorWithoutOutboard reports whether there is a mirror of id that can't be used because the outboard is missing.
// The caller holds ss.mu.
func (ss *SourceSet) hasMirrorWithoutOutboard(id content.ID) bool {
	return slices.ContainsFunc(ss.live, func(s Source) bool {
		m, ok := s.(*mirror)
		return ok && m.id == id && m.ReportedSize() > content.GroupSize
	})
}

var errOnlyMirrors = report.Explainf(report.ErrUnreachable, "a mirror has the file, but its hash tree is missing: verification needs a device with the file to be online")

package fetch

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Drop removes a source. If only the connection broke, the SourceSet may redial the source; see shouldRedial.
// Drop records and reports a *report.CorruptError even if another request has already removed the source.
func (ss *SourceSet) Drop(s Source, err error) {
	if bad := report.Lie(err); bad != nil && ss.engine != nil && s.Via() != report.ViaLocal {
		ss.engine.Distrusted.addFault(bad)
		ss.Meter.NoteOncef("%s is no longer used as a source: %s", bad.Peer, names.Escape(bad.Reason))
	}
	if ss.removeSource(s, err) {
		if r, ok := s.(*Remote); ok {
			r.disconnectWithoutWaiting() // not Close, because Close waits for the reading goroutine, which may be the caller
		}
	}
	if m, ok := s.(*mirror); ok {
		ss.closeAndReportMirror(m, err)
	}
}

// removeSource returns false if the source was already removed.
func (ss *SourceSet) removeSource(s Source, err error) (removed bool) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	bad, _ := errors.AsType[*report.CorruptError](err)
	if bad != nil {
		ss.recordFault(bad)
	}
	i := slices.Index(ss.live, s)
	if i < 0 {
		return false
	}
	ss.live = slices.Delete(ss.live, i, i+1)
	if bad == nil && s.Via() != report.ViaLocal && s.Via() != report.ViaMirror {
		ss.failedDials++
		ss.dialErr = report.Errorf("%s: %w", s.Peer(), err)
		ss.trail.Failed(s.Peer(), err)
	}
	if r, ok := s.(*Remote); ok {
		ss.dropped = append(ss.dropped, r)
		if g := r.guide.Load(); g != nil { // the download must not give up before the guide has handed them over
			ss.fallbacks = append(ss.fallbacks, g.listConnectedHolders()...)
		}
		r.monitor.toRedial = ss.shouldRedial(r, err)
		if r.monitor.toRedial {
			ss.pending++ // until redialSource calls endAddingSources
		} else if !r.hasAnswered() {
			ss.interrupted.recordFailure(r.id, err, true)
		}
		if r.monitor.removed != nil {
			close(r.monitor.removed)
		}
	}
	ss.changed.Ring()
	return true
}

// penalizeSource records a failure of a source, and usually drops the source. If only one file is wrong, the
// source stays, because its other files may be correct. A source with too many wrong files is dropped anyway;
// see wrongMax.
func (ss *SourceSet) penalizeSource(s Source, err error) (stillUsed bool) {
	ss.markIncomplete(s)
	bad := asSingleFileFault(err)
	if bad == nil {
		ss.Drop(s, err)
		return false
	}
	if bad.Stale && ss.engine != nil {
		ss.engine.Distrusted.addFault(bad)
		ss.Meter.NoteOncef("%s is no longer used as a source for this file: %s", bad.Peer, names.Escape(bad.Reason))
	}
	ss.mu.Lock()
	ss.recordFault(bad)
	if bad.Stale {
		ss.wrong[bad.Peer]++
	}
	much := ss.wrong[bad.Peer] > wrongMax+ss.right[bad.Peer]
	if much {
		ss.tooMuchWrong = bad
	}
	stillUsed = slices.Contains(ss.live, s)
	ss.mu.Unlock()
	if much {
		ss.Drop(s, err)
		return false
	}
	return stillUsed
}

// A source is dropped if it has sent more than wrongMax files or listings that did not match their IDs. Each
// use of correct data from the source raises this limit by one. The limit tolerates a peer with an older
// version of an edited directory, which still has most of the files. A peer that sends only wrong data is
// removed soon.
const wrongMax = 16

const corruptMax = 1000

// The caller holds ss.mu.
func (ss *SourceSet) recordFault(bad *report.CorruptError) {
	same := func(e *report.CorruptError) bool {
		return e.Peer == bad.Peer && e.Mirror == bad.Mirror && e.ID == bad.ID
	}
	if len(ss.corrupt) < corruptMax && !slices.ContainsFunc(ss.corrupt, same) {
		ss.corrupt = append(ss.corrupt, bad)
	}
}

// checkAndNoteDistrust reports whether s must not be asked for id, because s recently sent wrong data. It adds
// that fault to the report of this download.
func (ss *SourceSet) checkAndNoteDistrust(s Source, id content.ID) bool {
	if ss.engine == nil || s.Via() == report.ViaLocal || s.Via() == report.ViaMirror {
		return false
	}
	bad := ss.engine.Distrusted.Fault(s.Peer(), id)
	if bad == nil {
		return false
	}
	ss.markIncomplete(s)
	ss.mu.Lock()
	defer ss.mu.Unlock()
	if !slices.Contains(ss.earlierFaults, bad) && !slices.Contains(ss.corrupt, bad) {
		ss.earlierFaults = append(ss.earlierFaults, bad)
	}
	return true
}

// exhaustedSourcesError returns the reason why id can't be downloaded after all sources were tried, or the cause if ctx
// has ended.
func (ss *SourceSet) exhaustedSourcesError(ctx context.Context, id content.ID) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	ss.mu.Lock()
	defer ss.mu.Unlock()
	for _, bad := range ss.corrupt {
		if bad.ID == id || asSingleFileFault(bad) == nil { // if the fault is not limited to one content, it also affects id
			return bad
		}
	}
	for _, bad := range ss.earlierFaults {
		if ss.failedDials == 0 && (bad.ID == id || asSingleFileFault(bad) == nil) {
			return fmt.Errorf("not used as a source again: %w", bad)
		}
	}
	switch {
	case ss.tooMuchWrong != nil:
		return ss.tooMuchWrong
	case ss.hasMirrorWithoutOutboard(id):
		return report.Errorf("%s: %w", id, errOnlyMirrors)
	case ss.failedDials > 0:
		return report.WithAbsent(report.Errorf("%s: %w: %w", id, report.ErrUnreachable, ss.dialErr), ss.absent)
	}
	return report.Errorf("%s: %w", id, ss.notFoundError())
}

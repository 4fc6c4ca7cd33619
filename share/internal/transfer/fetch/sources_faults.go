package fetch

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/providers"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// faultLog has what went wrong with the sources of a download. SourceSet.mu guards it.
type faultLog struct {
	corrupt      []*report.CorruptError // in this download, one per source and content ID
	earlier      []*report.CorruptError // in earlier downloads; this download does not use the peers that caused them
	tooMuchWrong *report.CorruptError   // set if a source was dropped because it sent too much wrong data
	failures     []failure              // oldest first
}

// failure is why a peer is no source at present. Mirrors and peers without a known ID share the empty ID.
type failure struct {
	peer peer.ID
	err  error
}

const corruptMax = 1000

func (l *faultLog) recordCorrupt(bad *report.CorruptError) {
	same := func(e *report.CorruptError) bool {
		return e.Peer == bad.Peer && e.Mirror == bad.Mirror && e.ID == bad.ID
	}
	if len(l.corrupt) < corruptMax && !slices.ContainsFunc(l.corrupt, same) {
		l.corrupt = append(l.corrupt, bad)
	}
}

func (l *faultLog) recordEarlier(bad *report.CorruptError) {
	if !slices.Contains(l.earlier, bad) && !slices.Contains(l.corrupt, bad) {
		l.earlier = append(l.earlier, bad)
	}
}

func (l *faultLog) listAll() []*report.CorruptError { return slices.Concat(l.corrupt, l.earlier) }

func (l *faultLog) recordFailure(p peer.ID, err error) {
	l.forgetFailure(p)
	l.failures = append(l.failures, failure{p, err})
}

func (l *faultLog) forgetFailure(p peer.ID) {
	l.failures = slices.DeleteFunc(l.failures, func(f failure) bool { return f.peer == p })
}

// chooseFailure returns the failure that tells the user most, or nil.
func (l *faultLog) chooseFailure() (chosen error) {
	for _, f := range l.failures {
		chosen = report.Worse(chosen, f.err)
	}
	return chosen
}

// Drop removes a source. The table decides whether a peer is dialled again.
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
		ss.faults.recordCorrupt(bad)
	}

	i := slices.Index(ss.live, s)
	if i < 0 {
		return false
	}
	ss.live = slices.Delete(ss.live, i, i+1)
	ss.changed.Ring()

	if r, ok := s.(*Remote); ok && r.hasAnswered() {
		ss.Table.RecordConnect(r.id) // also if the connection was older than the command
	}
	if s.Via() != report.ViaLocal && s.Via() != report.ViaMirror {
		ss.recordLoss(s.Peer(), err)
		if bad == nil {
			ss.options.Trail.Failed(s.Peer(), err)
		}
	}
	if r, ok := s.(*Remote); ok {
		ss.dropped = append(ss.dropped, r)
		if g := r.guide.Load(); g != nil { // the download must not give up before the guide has handed them over
			ss.spares = append(ss.spares, g.listReachedHolders()...)
		}
		if r.monitor.removed != nil {
			close(r.monitor.removed)
		}
	}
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
	ss.faults.recordCorrupt(bad)
	t := ss.tallyOf(bad.Peer)
	if bad.Stale {
		t.wrong++
	}
	much := t.wrong > wrongMax+t.right
	if much {
		ss.faults.tooMuchWrong = bad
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
	ss.faults.recordEarlier(bad)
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
	failure := ss.faults.chooseFailure()
	for _, bad := range ss.faults.corrupt {
		if bad.ID == id || asSingleFileFault(bad) == nil { // if the fault is not limited to one content, it also affects id
			return bad
		}
	}
	for _, bad := range ss.faults.earlier {
		if failure == nil && (bad.ID == id || asSingleFileFault(bad) == nil) {
			return fmt.Errorf("not used as a source again: %w", bad)
		}
	}
	switch {
	case ss.faults.tooMuchWrong != nil:
		return ss.faults.tooMuchWrong
	case ss.hasMirrorWithoutOutboard(id):
		return report.Errorf("%s: %w", id, errOnlyMirrors)
	case failure != nil:
		unreachable := report.Errorf("%s: %w: %w", id, report.ErrUnreachable, failure)
		return report.WithAbsent(providers.WithUnasked(unreachable, ss.search.unasked), ss.search.absent)
	}
	return report.Errorf("%s: %w", id, ss.notFoundError())
}

package fetch

import (
	"context"
	"errors"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// A guide can only find a first copy for each download if they all want far more than is on its way. A want takes no buffer.
const (
	guidedFiles  = 1024 // small files of a download
	guidedGroups = 1024 // chunk groups of all its large files
)

// seeds reports whether the file takes part in the swarms of its download.
func (f *Fetch) seeds() bool { return f.live != nil && f.Sources.membership.Load() != nil }

// findGuide returns the guide for requests to s, or nil.
func (f *Fetch) findGuide(s Source) *guide {
	if !f.seeds() {
		return nil
	}
	return guideOf(s)
}

// countGuidedGroups returns how many chunk groups to want from s at a time, or 0 if s is no guide.
func (f *Fetch) countGuidedGroups(s Source) int64 {
	g := f.findGuide(s)
	if g == nil {
		return 0
	}
	return guidedGroups / max(1, g.membership.fetches.Load())
}

// getSpan is Source.Span for a source that may be a guide. Then use is called in any order, also concurrently. After
// errRecalled, the caller must request the missing groups again.
func (f *Fetch) getSpan(ctx context.Context, s Source, size int64, span content.Span, use groupFunc) error {
	direct := func(index int64, data []byte) error { return use(s, index, data) }
	r, ok := s.(*Remote)
	if !ok {
		return s.Span(ctx, f.ID, size, span, direct)
	}
	g := f.findGuide(s)
	if g == nil {
		return r.spanUntilRecalled(ctx, f.ID, &span, direct)
	}
	results := make(chan error, span.Count)
	var wants []*want
	for i := span.First; i < span.End(); i++ {
		bytes := int64(content.GroupLen(size, i))
		w := &want{id: f.ID, index: i, bytes: bytes, use: use, isSizeProven: f.Outboard != nil}
		w.ended = func(err error) { results <- err }
		wants = append(wants, w)
	}
	if !g.addWants(wants) {
		return r.spanUntilRecalled(ctx, f.ID, &span, direct)
	}
	defer g.withdrawWants(wants)
	return withContentID(f.ID, awaitResults(ctx, results))
}

// awaitResults waits for as many results as the channel can hold, or for a failure.
func awaitResults(ctx context.Context, results <-chan error) (recalled error) {
	for range cap(results) {
		select {
		case err := <-results:
			if errors.Is(err, errRecalled) {
				recalled = err
			} else if err != nil {
				return err
			}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return recalled
}

// wantFiles is requestFiles for a guide. It returns false if the files must be requested directly.
func (s *SmallFetch) wantFiles(ctx context.Context, g *guide, files []*SmallFile, b *smallBatch) (areWanted bool) {
	p := g.source
	wants := make([]*want, len(files))
	for i, f := range files {
		w := &want{id: f.Entry.ID, bytes: f.Entry.Size}
		w.use = func(from Source, _ int64, data []byte) error {
			if from != p && content.VerifyData(w.id, data) != nil { // a worker would blame the source
				return &report.CorruptError{ID: w.id, Peer: from.Peer(), Reason: "chunk group 0 does not match", Stale: true}
			}
			s.forwardOrRequeueFile(ctx, p, from, f, data, nil)
			return nil
		}
		w.ended = func(err error) {
			if err != nil {
				s.forwardOrRequeueFile(ctx, p, p, f, nil, errorOfSmallFile(f, err))
			}
			b.pending.Add(-1)
		}
		wants[i] = w
	}
	b.cancel = func() { g.withdrawWants(wants) }
	return g.addWants(wants)
}

package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// proof proves the size of some content. It has a verified outboard, which is the list of the chunk groups'
// hashes, and the last chunk group.
type proof struct {
	size     int64
	outboard *content.Outboard // nil for one group
	last     []byte
	sender   Source // of the last chunk group; nil: it was not requested
}

const (
	// firstAnswerMax is how long to wait for one source's proof before asking another source as well. The
	// first source may be offline, or delay its answer on purpose.
	firstAnswerMax = 2 * time.Second
	// proversMax is how many sources are asked for a proof at a time.
	proversMax = 4
)

type proveResult struct {
	source Source
	proof  *proof
	err    error
}

// Open gets Size and Outboard from the first source that can prove them.
func (f *Fetch) Open(ctx context.Context) error {
	_, _, err := f.openWithProof(ctx)
	return err
}

// openWithProof does the work of Open. It has two more results: the source that has proved the size, and its
// proof. It asks one source after another, and several at a time if one is slow.
func (f *Fetch) openWithProof(ctx context.Context) (prover Source, _ *proof, _ error) {
	var asking sync.WaitGroup
	defer asking.Wait()
	within, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan proveResult, proversMax)
	tried := map[Source]bool{}
	var last Source
	var refused error // the sink did not accept the size that a source has reported; another source may report a different size
	hedge := time.NewTimer(0)
	defer hedge.Stop()
	running := 0
	due := true
	var lacking []Source // former holders, which may still get the content from others
	var askAgain <-chan time.Time
	for {
		s, more, change := f.nextUntriedSource(tried)
		switch {
		case !due || running == proversMax:
			change = nil
		case s != nil:
			tried[s] = true
			last = s
			running++
			due = false
			hedge.Reset(firstAnswerMax)
			asking.Go(func() {
				p, err := f.getProofRetryingBusy(within, s)
				results <- proveResult{s, p, err}
			})
			continue
		case running > 0 && f.findGuide(last) != nil: // the last chunk group waits for its turn, and the guide knows the other peers
		case f.Sources.SeekMoreSources(cmp.Or(f.Dials, ctx), f.ID):
			continue
		case !more && running == 0 && refused != nil:
			return nil, nil, refused
		case !more && running == 0:
			return nil, nil, f.Sources.exhaustedSourcesError(ctx, f.ID)
		case running == 0 && len(tried) <= 1:
			f.Sources.Meter.Phase(report.PhaseDialling)
		}
		select {
		case r := <-results:
			running--
			due = true
			if r.err == nil {
				cancel()
				asking.Wait() // do not set f.Size while the other goroutines read it
				f.Size, f.Outboard = r.proof.size, r.proof.outboard
				return r.source, r.proof, nil
			}
			if errors.As(r.err, new(sizeError)) {
				refused = r.err
				if f.Size >= 0 {
					return nil, nil, r.err // the listing determines the size, so all other sources would lead to the same error
				}
			} else if errors.Is(r.err, ErrNotHeld) {
				f.Sources.markIncomplete(r.source)
				if f.Sources.isAdopted(r.source) {
					lacking = append(lacking, r.source)
					askAgain = time.After(havesIntervalComplete)
				}
			} else if ctx.Err() == nil {
				f.Sources.penalizeSource(r.source, r.err)
			}
		case <-hedge.C:
			if running > 0 {
				f.Sources.moveSourceToEnd(last)
			}
			due = true
		case <-askAgain:
			for _, s := range lacking {
				delete(tried, s)
			}
			lacking = nil
		case <-change:
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		}
	}
}

// nextUntriedSource returns a source that was not tried yet, or nil, and whether more sources may be added.
func (f *Fetch) nextUntriedSource(tried map[Source]bool) (s Source, more bool, change <-chan struct{}) {
	live, more, change := f.Sources.Current()
	for _, s := range live {
		if !tried[s] && !f.Sources.checkAndNoteDistrust(s, f.ID) {
			return s, more, change
		}
	}
	return nil, more, change
}

// sizeError is the reason why content of the reported size can't be downloaded.
type sizeError struct{ error }

func (e sizeError) Unwrap() error { return e.error }

// getSizeProof gets a proof from s for the size in the listing or, if that is unknown, for the size that s reports.
// If s can only prove a different size, the listing is wrong.
func (f *Fetch) getSizeProof(ctx context.Context, s Source) (*proof, error) {
	if f.unprovenMax > 0 {
		if size, err := s.Size(ctx, f.ID); err != nil || size <= f.unprovenMax {
			return &proof{size: size}, err
		}
	}
	if f.Size < 0 {
		return f.getProofOfReportedSize(ctx, s)
	}
	p, err := f.proveSize(ctx, s, f.Size)
	if err == nil || ctx.Err() != nil || errors.Is(err, ErrNotHeld) || errors.As(err, new(sizeError)) {
		return p, err
	}
	size, err2 := s.Size(ctx, f.ID)
	if err2 != nil {
		return nil, err2 // without the size from s, it is unclear whether s or the listing is wrong
	}
	if size == f.Size {
		return nil, err
	}
	if _, err2 := f.proveSize(ctx, s, size); err2 != nil {
		return nil, err
	}
	return nil, sizeError{report.ErrSizeInListing}
}

// getProofOfReportedSize gets a proof for the size that s reports. If f.Hint is set, it also requests a proof for the
// size in f.Hint at the same time, which saves a round trip. A wrong hint is not the source's fault.
func (f *Fetch) getProofOfReportedSize(ctx context.Context, s Source) (*proof, error) {
	hinted, cancel := context.WithCancel(ctx)
	var p *proof
	var proving sync.WaitGroup
	defer proving.Wait()
	defer cancel()
	if f.Hint > 0 && f.checkSizeLimits(f.Hint) == nil {
		proving.Go(func() { p, _ = f.proveSize(hinted, s, f.Hint) })
	}
	size, err := s.Size(ctx, f.ID)
	if err != nil {
		return nil, err
	}
	if size != f.Hint {
		cancel()
	}
	proving.Wait()
	if p != nil && p.size == size {
		return p, nil
	}
	return f.proveSize(ctx, s, size)
}

func (f *Fetch) checkSizeLimits(size int64) error {
	if size > SizeMax {
		return sizeError{report.Explainf(report.ErrRefused, "%s: the given size of %d bytes exceeds the maximum of %d", f.ID, size, int64(SizeMax))}
	}
	if f.Sink != nil {
		if err := f.Sink.Admit(size); err != nil {
			return sizeError{err}
		}
	}
	return nil
}

// proveSize lets s prove the size of the content, with the outboard and the last chunk group. Without the
// last group, a shorter outboard with the same root would look valid.
func (f *Fetch) proveSize(ctx context.Context, s Source, size int64) (*proof, error) {
	if err := f.checkSizeLimits(size); err != nil {
		if f.Size < 0 && size <= SizeMax {
			if lie := f.demandProofOfRefusedSize(ctx, s, size); lie != nil {
				return nil, lie
			}
		}
		return nil, err
	}
	groups := content.GroupCount(size)
	var o *content.Outboard
	var last []byte
	sender := s
	var err error
	if groups > 1 {
		o, err = f.FetchOutboard(ctx, s, size)
		if err != nil {
			return nil, err
		}
	}
	if f.TrustsSize && o != nil {
		return &proof{size: size, outboard: o}, nil
	}
	if p, ok := f.Sink.(Prover); ok && o != nil {
		last, err = p.Proof(ctx, s, size, o)
		if err != nil {
			return nil, sizeError{err}
		}
		if last != nil {
			return &proof{size, o, last, sender}, nil
		}
	}
	for err = errRecalled; errors.Is(err, errRecalled); {
		err = f.getSpan(ctx, s, size, content.Span{First: groups - 1, Count: 1}, func(from Source, index int64, data []byte) error {
			last = slices.Clone(data)
			sender = from
			return f.Verify(o, from, index, data)
		})
	}
	if err != nil {
		return nil, err
	}
	if groups == 1 && int64(len(last)) != size {
		return nil, f.CorruptError(s, "its size differs from the given one")
	}
	return &proof{size, o, last, sender}, nil
}

// CorruptError returns the error for a source that sent data that does not match the ID.
func (f *Fetch) CorruptError(s Source, reason string) error {
	if m, ok := s.(*mirror); ok {
		return m.VerificationError(reason)
	}
	return &report.CorruptError{ID: f.ID, Peer: s.Peer(), Reason: reason, Stale: true}
}

// Verify checks a chunk group against the outboard, or against the ID if o is nil.
func (f *Fetch) Verify(o *content.Outboard, s Source, index int64, data []byte) error {
	if disk.VerifyGroup(f.ID, o, index, data) != nil {
		return f.CorruptError(s, fmt.Sprintf("chunk group %d does not match", index))
	}
	return nil
}

// FetchOutboard gets and verifies the outboard. For content above 64 GiB, it first gets the hashes of the 1
// GiB segments.
func (f *Fetch) FetchOutboard(ctx context.Context, s Source, size int64) (*content.Outboard, error) {
	if !content.TwoLevel(size) {
		b, err := s.Values(ctx, f.ID, 0, 0, content.GroupCount(size))
		if err != nil {
			return nil, err
		}
		o, err := content.ParseOutboard(size, b)
		if err == nil {
			err = o.Verify(f.ID)
		}
		if err != nil {
			return nil, f.CorruptError(s, "the outboard does not match")
		}
		return o, nil
	}
	top, err := f.fetchSegmentCVs(ctx, s, size)
	if err != nil {
		return nil, err
	}
	o := content.NewOutboard(size)
	for seg, want := range top {
		cvs, err := f.fetchSegment(ctx, s, size, int64(seg), want)
		if err != nil {
			return nil, err
		}
		first := content.SegmentSpan(size, int64(seg)).First
		for i, cv := range cvs {
			o.Set(first+int64(i), cv)
		}
	}
	return o, nil
}

// fetchSegmentCVs gets and verifies the chaining values of all segments.
func (f *Fetch) fetchSegmentCVs(ctx context.Context, s Source, size int64) ([]content.CV, error) {
	all := content.Span{Count: content.SegmentCount(size)}
	return f.fetchCVs(ctx, s, 1, all, "the outboard's top level", func(top []content.CV) error {
		return content.VerifySegments(f.ID, size, top)
	})
}

func (f *Fetch) fetchSegment(ctx context.Context, s Source, size, seg int64, want content.CV) ([]content.CV, error) {
	name := fmt.Sprintf("segment %d of the outboard", seg)
	return f.fetchCVs(ctx, s, 0, content.SegmentSpan(size, seg), name, func(cvs []content.CV) error {
		return content.VerifySegment(size, seg, want, cvs)
	})
}

// fetchCVs gets and verifies a part of the outboard; see Source.Values. The argument name describes this part
// in the error for wrong data.
func (f *Fetch) fetchCVs(ctx context.Context, s Source, level byte, span content.Span, name string,
	verify func([]content.CV) error) ([]content.CV, error) {
	b, err := s.Values(ctx, f.ID, level, span.First, span.Count)
	if err != nil {
		return nil, err
	}
	cvs, err := content.DecodeCVs(b)
	if err == nil {
		err = verify(cvs)
	}
	if err != nil {
		return nil, f.CorruptError(s, name+" does not match")
	}
	return cvs, nil
}

// demandProofOfRefusedSize makes s prove a size that the sink has refused. Otherwise any source could block a download
// by claiming 1 TiB for a small file. demandProofOfRefusedSize downloads the last chunk group and the part of the
// outboard that verifies this group, and discards them. These downloads take less than 1 MiB for content above 64 GiB,
// and up to 9 MiB for smaller content.
func (f *Fetch) demandProofOfRefusedSize(ctx context.Context, s Source, size int64) error {
	last := content.GroupCount(size) - 1
	var want content.CV
	switch {
	case content.TwoLevel(size):
		top, err := f.fetchSegmentCVs(ctx, s, size)
		if err != nil {
			return err
		}
		seg := int64(len(top)) - 1
		cvs, err := f.fetchSegment(ctx, s, size, seg, top[seg])
		if err != nil {
			return err
		}
		want = cvs[len(cvs)-1]
	case last > 0:
		o, err := f.FetchOutboard(ctx, s, size)
		if err != nil {
			return err
		}
		want = o.CV(last)
	}
	return s.Span(ctx, f.ID, size, content.Span{First: last, Count: 1}, func(index int64, data []byte) error {
		switch {
		case last == 0:
			return f.Verify(nil, s, index, data)
		case content.GroupCV(data, index) != want:
			return f.CorruptError(s, "its size differs from the given one")
		}
		return nil
	})
}

package disk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// GroupBuffers is a pool of buffers for one chunk group each (256 KiB). Larger reads from the page cache are
// not faster.
var GroupBuffers = sync.Pool{New: func() any { return new([content.GroupSize]byte) }}

// hashRun is how many consecutive chunk groups a worker takes at a time: 4 MiB. That is enough for fast
// reading, and small enough for all workers to finish at about the same time.
const hashRun = 16

// Hash returns the content ID and the outboard (the hash tree) of the first size bytes of r. The outboard is nil if there is
// only one chunk group. If parallel is true, Hash uses all processors. After each part of at most 4 MiB, Hash calls hashed()
// with the length of the part. These calls come from several goroutines. Hash returns ErrModified if r ends early.
func Hash(ctx context.Context, r io.ReaderAt, size int64, parallel bool, hashed func(n int)) (content.ID, *content.Outboard, error) {
	if size > content.SizeMax {
		return content.ID{}, nil, fmt.Errorf("larger than %d bytes: %w", int64(content.SizeMax), report.ErrNotShareable)
	}
	if err := ctx.Err(); err != nil {
		return content.ID{}, nil, err
	}
	groups := content.GroupCount(size)
	if groups == 1 {
		buf := GroupBuffers.Get().(*[content.GroupSize]byte)
		defer GroupBuffers.Put(buf)
		if err := ReadGroup(r, size, 0, buf); err != nil {
			return content.ID{}, nil, err
		}
		hashed(int(size))
		return content.Root(buf[:size]), nil, nil
	}
	o := content.NewOutboard(size)
	workers := 1
	if parallel {
		workers = runtime.GOMAXPROCS(0)
	}
	for i := range content.SegmentCount(size) {
		if err := hashSegment(ctx, r, content.SegmentSpan(size, i), o, workers, hashed); err != nil {
			return content.ID{}, nil, err
		}
	}
	return o.ID(), o, nil
}

// hashSegment enters the chunk groups of a segment into o. Only one segment is mapped into memory at a time, because
// the system needs 2 MiB for each mapped GiB.
func hashSegment(ctx context.Context, r io.ReaderAt, segment content.Span, o *content.Outboard, workers int, hashed func(n int)) error {
	// The last group of a file is always read, because a mapping shows zeros behind an early end.
	mapped := mapGroups(r, content.Span{First: segment.First, Count: min(segment.End(), o.Groups()-1) - segment.First})
	defer mapped.close()
	var taken atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	for range min(workers, int(segment.Count+hashRun-1)/hashRun) {
		g.Go(func() error {
			for ctx.Err() == nil {
				first := segment.First + taken.Add(hashRun) - hashRun
				run := content.Span{First: first, Count: min(hashRun, segment.End()-first)}
				if run.Count <= 0 {
					return nil
				}
				if mapped.hashGroups(run, o) {
					hashed(int(run.Bytes(o.Size())))
				} else if err := readAndHashGroups(ctx, r, run, o, hashed); err != nil {
					return err
				}
			}
			return ctx.Err()
		})
	}
	return g.Wait()
}

func readAndHashGroups(ctx context.Context, r io.ReaderAt, run content.Span, o *content.Outboard, hashed func(n int)) error {
	buf := GroupBuffers.Get().(*[content.GroupSize]byte)
	defer GroupBuffers.Put(buf)
	for i := run.First; i < run.End(); i++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := ReadGroup(r, o.Size(), i, buf); err != nil {
			return err
		}
		n := content.GroupLen(o.Size(), i)
		o.SetGroup(i, buf[:n])
		hashed(n)
	}
	return nil
}

func ReadGroup(r io.ReaderAt, size, index int64, buf *[content.GroupSize]byte) error {
	n := content.GroupLen(size, index)
	if n == 0 {
		return nil
	}
	got, err := r.ReadAt(buf[:n], index*content.GroupSize)
	if got == n {
		return nil
	}
	if errors.Is(err, io.EOF) {
		return fmt.Errorf("it was truncated while it was being read: %w", report.ErrModified)
	}
	return err
}

// VerifyGroup checks a chunk group against o, the outboard returned by Hash, or against id if o is nil.
func VerifyGroup(id content.ID, o *content.Outboard, index int64, data []byte) error {
	if o == nil {
		return content.VerifyData(id, data)
	}
	return o.VerifyGroup(index, data)
}

// HasMore reports whether r has more than size bytes. Some file systems, such as /proc and some mounted cloud
// drives, report a size that is too small.
func HasMore(r io.ReaderAt, size int64) bool {
	n, _ := r.ReadAt(make([]byte, 1), size)
	return n > 0
}

// Pacer limits the read rate of one goroutine. For several concurrent streams, use pace.Pacer instead. A nil
// Pacer has no limit.
type Pacer struct {
	rate int64 // bytes per second; 0: no limit
	next time.Time
}

// NewPacer returns a Pacer for a rate in bytes per second; 0: no limit.
func NewPacer(rate int64) *Pacer { return &Pacer{rate: rate} }

// Wait waits until n more bytes may be read.
func (p *Pacer) Wait(ctx context.Context, n int) error {
	if p == nil || p.rate <= 0 {
		return ctx.Err()
	}
	now := time.Now()
	if p.next.Before(now) {
		p.next = now
	}
	delay := p.next.Sub(now)
	p.next = p.next.Add(time.Duration(float64(n) / float64(p.rate) * float64(time.Second)))
	if delay <= 0 {
		return ctx.Err()
	}
	return chans.Await(ctx, time.After(delay))
}

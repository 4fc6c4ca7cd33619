package fetch

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/pace"
)

// LimitMin is the lowest rate limit that can be set, in bytes per second. A client uses three connections and
// treats the peer as dead if one of them gets less than 1 KiB/s.
const LimitMin = 16 << 10

// Limiter limits the rate of file data in one direction and shares it fairly among peers. Its methods are
// safe for concurrent use. The zero value has no limit.
type Limiter struct {
	pace.Pacer
	moved atomic.Int64 // number of bytes transferred
}

func (l *Limiter) TotalBytes() int64 { return l.moved.Load() }

// Admit reports whether p may request this number of bytes now.
func (l *Limiter) Admit(p peer.ID, bytes int) bool { return l.Pacer.Admit(string(p), bytes) }

// awaitTurn waits until p may transfer this number of bytes (at most l.Piece), or until done is closed. It returns
// how long it waited.
func (l *Limiter) awaitTurn(done <-chan struct{}, p peer.ID, bytes int) time.Duration {
	return l.Wait(done, string(p), "", bytes)
}

// pacedStream is a stream with rate limits in one direction. The write deadline is meant for delays by the
// peer, so time spent waiting for the rate limit extends it. Only one goroutine at a time may use each direction.
type pacedStream struct {
	node.Stream
	up   *Limiter   // nil: no limit
	down []*Limiter // limits that the caller of Read applies with awaitRateLimit

	received *atomic.Int64 // counts the bytes that are read; may be nil

	ended func() // closes the channel done; may be called twice
	done  chan struct{}

	writeBy time.Time
}

// PaceUp limits the rate of writes to s until ctx ends. Call stop after using the stream, to free its memory
// even if ctx never ends.
func (l *Limiter) PaceUp(ctx context.Context, s node.Stream) (paced node.Stream, stop func() bool) {
	p := newPacedStream(s)
	p.up = l
	return p, context.AfterFunc(ctx, p.ended)
}

// paceDownload limits the rate of reads from s until the returned stream is reset.
func paceDownload(s node.Stream, limits ...*Limiter) *pacedStream {
	p := newPacedStream(s)
	p.down = limits
	return p
}

func newPacedStream(s node.Stream) *pacedStream {
	done := make(chan struct{})
	return &pacedStream{Stream: s, done: done, ended: sync.OnceFunc(func() { close(done) })}
}

func (p *pacedStream) Reset() error {
	p.ended()
	return p.Stream.Reset()
}

func (p *pacedStream) SetWriteDeadline(t time.Time) error {
	p.writeBy = t
	return p.Stream.SetWriteDeadline(t)
}

// Read reads at most as many bytes as awaitRateLimit accepts.
func (p *pacedStream) Read(b []byte) (int, error) {
	for _, l := range p.down {
		if l.Limits() {
			b = b[:min(len(b), l.Piece())]
		}
	}
	n, err := p.Stream.Read(b)
	if p.received != nil {
		p.received.Add(int64(n))
	}
	return n, err
}

// awaitRateLimit waits until the rate limits of s allow the n bytes that were just read. It returns how long it waited.
func awaitRateLimit(s node.Stream, n int) (waited time.Duration) {
	p, ok := s.(*pacedStream)
	if !ok || n == 0 {
		return 0
	}
	for _, l := range p.down {
		l.moved.Add(int64(n))
		if l.Limits() {
			waited += l.awaitTurn(p.done, p.Peer(), n)
		}
	}
	return waited
}

// lowestRateLimit returns the lowest limit for reads from s, in bytes per second; 0: there is none.
func lowestRateLimit(s node.Stream) (lowest int64) {
	if p, ok := s.(*pacedStream); ok {
		for _, l := range p.down {
			if rate := l.Rate(); rate > 0 && (lowest == 0 || rate < lowest) {
				lowest = rate
			}
		}
	}
	return lowest
}

// unsentWaitMax is the longest wait of AwaitUpload. It is far below answerStall, because the other peer hears nothing meanwhile.
const unsentWaitMax = 4 * time.Second

// AwaitUpload waits as if n bytes were written to s, which PaceUp has returned.
func AwaitUpload(s node.Stream, n int) {
	p, ok := s.(*pacedStream)
	if !ok || n <= 0 || !p.up.Limits() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), unsentWaitMax)
	defer cancel()
	for ; n > 0 && p.up.Limits(); n -= p.up.Piece() {
		select {
		case <-p.done:
			return
		case <-ctx.Done():
			return
		default:
			p.up.awaitTurn(ctx.Done(), p.Peer(), min(n, p.up.Piece()))
		}
	}
}

// Write writes at most Piece bytes at a time, and waits for the rate limit before each part.
func (p *pacedStream) Write(b []byte) (written int, err error) {
	if p.up == nil {
		return p.Stream.Write(b)
	}
	defer func() { p.up.moved.Add(int64(written)) }()
	for n := 0; written < len(b) && err == nil; written += n {
		piece := b[written:]
		if p.up.Limits() {
			piece = piece[:min(len(piece), p.up.Piece())]
			if waited := p.up.awaitTurn(p.done, p.Peer(), len(piece)); waited > 0 && !p.writeBy.IsZero() {
				p.SetWriteDeadline(p.writeBy.Add(waited))
			}
			select {
			case <-p.done: // the wait has ended without a turn
				return written, net.ErrClosed
			default:
			}
		}
		n, err = p.Stream.Write(piece)
	}
	return written, err
}

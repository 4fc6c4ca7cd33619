package yielding

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
)

const (
	// pieceMin is how many bytes a stream may always have on their way, so that it keeps moving.
	pieceMin = 2 << 10
	// piecesPerWindow is into how many writes a stream divides its window.
	piecesPerWindow = 4
	// piecesMax is how many unconfirmed pieces a stream remembers. Further ones count as a part of the last.
	piecesMax = 1024
)

// Stream is a data stream at its sender. Until the first confirmation it has no limit, which is how it serves browsers and
// peers of earlier versions. One goroutine may write while another one calls Confirm and End.
type Stream struct {
	node.Stream
	paths    *Paths
	deadline time.Time     // for writes
	changed  chan struct{} // capacity 1; wakes the writer

	mu        sync.Mutex // guards the fields below
	path      *path      // nil: there is no limit
	written   int64
	confirmed int64
	pieces    []piece
	wasHeld   bool
}

type piece struct {
	end  int64 // position in the stream
	sent time.Time
}

// Wrap returns s with the window of its receiver. The caller must call End.
func (ps *Paths) Wrap(s node.Stream) *Stream {
	return &Stream{Stream: s, paths: ps, changed: make(chan struct{}, 1)}
}

// Confirm records a confirmation. It returns wire.ErrMalformed for bytes that were not sent.
func (s *Stream) Confirm(c wire.Confirmation) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if c.Bytes < s.confirmed || c.Bytes > s.written {
		return fmt.Errorf("%w: confirmation of %d bytes, of which %d were sent", wire.ErrMalformed, c.Bytes, s.written)
	}
	if s.path == nil {
		s.path = s.paths.enter(pathKey{s.Peer(), s.Via(), c.Run, c.InBackground})
	}
	last := slices.IndexFunc(s.pieces, func(p piece) bool { return p.end >= c.Bytes })
	if last >= 0 && c.Bytes > s.confirmed {
		sent := s.pieces[last].sent
		s.path.record(Sample{Sent: sent, Confirmed: time.Now(), Bytes: c.Bytes - s.confirmed,
			OneWay: c.Clock - sent.Sub(s.path.began), WasHeld: s.wasHeld})
		s.pieces = s.pieces[last:]
		s.wasHeld = false
	}
	s.confirmed = c.Bytes
	chans.TrySend(s.changed, struct{}{})
	return nil
}

// End lifts the limit, because no further confirmation will come.
func (s *Stream) End() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.path != nil {
		s.paths.leave(s.path)
		s.path = nil
	}
	chans.TrySend(s.changed, struct{}{})
}

// IsYielding is Window.IsYielding for this stream.
func (s *Stream) IsYielding() bool {
	p := s.currentPath()
	return p != nil && p.isYielding()
}

func (s *Stream) currentPath() *path {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.path
}

// SetWriteDeadline also limits the wait for confirmations. So a receiver that sends none is just a slow reader.
func (s *Stream) SetWriteDeadline(t time.Time) error {
	s.deadline = t
	return s.Stream.SetWriteDeadline(t)
}

// Write needs a deadline.
func (s *Stream) Write(b []byte) (written int, err error) {
	p := s.currentPath()
	if p != nil {
		p.addWriters(1)
		defer p.addWriters(-1)
	}
	for written < len(b) && err == nil {
		n, drain := s.takeRoom(p, len(b)-written)
		if n == 0 {
			err = s.awaitRoom(drain)
			continue
		}
		n, err = s.Stream.Write(b[written:][:n])
		written += n
	}
	return written, err
}

// takeRoom returns how many of the wanted bytes may be written now, and counts them as written.
func (s *Stream) takeRoom(p *path, wanted int) (_ int, drain time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p == nil || s.path == nil {
		s.written += int64(wanted)
		return wanted, 0
	}
	window, drain := p.divideWindow()
	n := min(int64(wanted), max(window/piecesPerWindow, pieceMin))
	if s.written-s.confirmed+n/2 > window {
		s.wasHeld = true
		return 0, drain
	}
	s.written += n
	if len(s.pieces) < piecesMax {
		s.pieces = append(s.pieces, piece{sent: time.Now()})
	}
	s.pieces[len(s.pieces)-1].end = s.written
	return int(n), 0
}

func (s *Stream) awaitRoom(drain time.Duration) error {
	left := time.Until(s.deadline)
	if left <= 0 {
		return os.ErrDeadlineExceeded
	}
	select {
	case <-s.changed:
	case <-time.After(cmp.Or(drain, left)):
	}
	return nil
}

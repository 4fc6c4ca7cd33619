package fetch

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/compression"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// answerStall is how long a peer with pending requests may stay silent. It also limits how far
	// patientReader extends the deadline for the rest of a frame.
	answerStall = 20 * time.Second
	// RequestWrite is the time limit for sending one request.
	RequestWrite = 10 * time.Second
)

// lane is one connection to a source: a libp2p stream or a bulk connection. One goroutine reads and passes
// each frame to its request, which verifies and writes the data in the same goroutine. So a slow disk slows
// down the peer, and no data piles up in memory.
type lane struct {
	stream       node.Stream
	addrs        []ma.Multiaddr // address at which to reconnect; nil: the known addresses of the peer
	done         chan struct{}  // closed when the reading goroutine has ended
	pendingBytes atomic.Int64   // size of all requested chunk groups and chaining values
	in           patientReader
	busy         atomic.Bool // the peer has answered that it is busy, so the next request is sent after a pause

	compress *compressTerms      // nil: the peer must not compress
	decoder  compression.Decoder // only used by the reading goroutine
	saved    atomic.Int64        // number of bytes that compression has saved

	writing  sync.Mutex // held while writing frames
	greeting []byte     // guarded by writing: a frame to send with the first request

	mu      sync.Mutex
	next    uint32              // guarded by mu: tag of the next request
	pending map[uint32]*request // guarded by mu: unanswered requests by tag
	since   time.Time           // guarded by mu: since when there have been unanswered requests
	failed  error               // guarded by mu: error that ended the stream
	wasIdle bool                // guarded by mu: no request was pending when the stream ended
	retired bool                // guarded by mu: the connection closes after the last pending answer
	rtt     time.Duration       // guarded by mu: shortest time until an answer's first frame; 0: no answer yet
}

type request struct {
	mu     sync.Mutex // held while onData runs
	dead   bool       // guarded by mu: the caller no longer waits
	span   bool       // the request is for chunk groups; those that are missing can be requested on another connection
	bytes  int64      // guarded by mu: size of the answer, as far as it counts as pending
	frames int64      // guarded by mu: maximum number of frames that may still arrive
	sent   time.Time  // guarded by lane.mu: time when the request was sent; zero after the first frame of the answer
	onData func(wire.DataAnswer) error
	result chan error  // capacity 1
	ended  func(error) // if set, gets the result instead of the channel; mu is held during the call, so the function must not wait for the request

	isRecalled atomic.Bool // the peer was asked to end it, but the caller still waits
}

// newLane starts reading from s. compress is nil if the peer must not compress, and confirm if it gets no
// confirmations. The caller must close the lane.
func newLane(s node.Stream, compress *compressTerms, confirm *confirmTerms) *lane {
	l := &lane{stream: s, compress: compress, done: make(chan struct{}), pending: map[uint32]*request{}, in: patientReader{stream: s, begun: time.Now()}}
	stopConfirming := func() {}
	if confirm != nil {
		stopConfirming = l.startConfirming(*confirm)
	}
	go func() { // close() ends this goroutine and waits for it
		defer close(l.done)
		defer stopConfirming()
		l.resetAndFailRequests(l.readFrames())
	}()
	return l
}

func (l *lane) close() {
	l.stream.Reset()
	<-l.done
}

func (l *lane) readFrames() error {
	in := bufio.NewReaderSize(&l.in, 32<<10)
	var buf []byte // starts small, because a peer without the content sends only short answers
	for {
		if err := l.awaitFrame(in); err != nil {
			return err
		}
		began := time.Now()
		h, err := wire.ReadHeader(in, wire.AnswerMax)
		if err != nil {
			return err
		}
		if l.in.confirmer.takeNotice(h) {
			continue
		}
		if h.Length > len(buf) {
			buf = make([]byte, h.Length)
		}
		payload := buf[:h.Length]
		if _, err := io.ReadFull(in, payload); err != nil {
			return err
		}
		if err := l.deliverAndMeasure(h, payload, began); err != nil {
			return err
		}
		if l.isRetiredAndDrained() {
			return errRetired
		}
	}
}

// awaitFrame waits for the first byte of a frame, for at most answerStall. Time without a pending request does not
// count.
func (l *lane) awaitFrame(in *bufio.Reader) error {
	for l.in.until = time.Now().Add(answerStall); ; {
		_, err := in.Peek(1)
		if err == nil {
			l.in.until = time.Now().Add(answerStall)
			return nil
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}
		now := time.Now()
		since, owes := l.waitingForAnswerSince()
		l.in.until = now.Add(answerStall)
		if owes {
			l.in.until = since.Add(answerStall)
		}
		if !l.in.until.After(now) {
			return err
		}
	}
}

func (l *lane) waitingForAnswerSince() (since time.Time, waiting bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.since, len(l.pending) > 0
}

// measureSilence returns how long l has waited for data, if a request is pending.
func (l *lane) measureSilence() (_ time.Duration, isWaiting bool) {
	since, isWaiting := l.waitingForAnswerSince()
	return min(time.Since(since), time.Since(l.waitingForDataSince())), isWaiting
}

// waitingForDataSince returns since when l has waited for data. This is now if received data is still being processed,
// for example by a slow disk, or is held back by this peer's own rate limit.
func (l *lane) waitingForDataSince() time.Time {
	if began := l.in.readFrom.Load(); began > 0 {
		return l.in.begun.Add(time.Duration(began))
	}
	return time.Now()
}

// deliverFrame passes a frame to its request. It drops frames of cancelled requests. A frame without a request is
// an error, because otherwise a peer could keep the connection open forever by sending such frames.
func (l *lane) deliverFrame(tag uint32, a wire.DataAnswer) error {
	l.mu.Lock()
	q := l.pending[tag]
	if q != nil && !q.sent.IsZero() {
		if took := time.Since(q.sent); l.rtt == 0 || took < l.rtt {
			l.rtt = took
		}
		q.sent = time.Time{}
	}
	if a.Kind != wire.FrameData {
		delete(l.pending, tag)
	}
	l.mu.Unlock()
	if q == nil {
		return fmt.Errorf("%w: response without a request", wire.ErrMalformed)
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.frames--
	if q.frames < 0 {
		return fmt.Errorf("%w: response is too long", wire.ErrMalformed)
	}
	if q.dead {
		return nil
	}
	if a.Kind == wire.FrameError {
		l.finishRequest(q, l.answerError(q, a))
		return nil
	}
	err := q.onData(a)
	if err != nil {
		q.dead = true
		l.finishRequest(q, err)
	} else if a.Kind != wire.FrameData {
		l.finishRequest(q, nil)
	}
	return nil
}

// isConnectionError reports whether err, the result of a request, comes from a broken connection and not from the
// peer's answer.
func (l *lane) isConnectionError(err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return err != nil && err == l.failed && !errors.Is(err, report.ErrCorrupt)
}

func (l *lane) isBroken() bool { return l.streamError() != nil }

// streamError returns the error that ended the stream, or nil.
func (l *lane) streamError() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed
}

// minRoundTripTime returns the shortest time between a request and the beginning of its answer; 0: unknown.
func (l *lane) minRoundTripTime() time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.rtt
}

// finishRequest passes the result to the goroutine that waits for the request, or to q.ended. Call it with q.mu
// held.
func (l *lane) finishRequest(q *request, err error) {
	l.releasePendingBytes(q)
	if q.ended != nil {
		q.ended(err)
		return
	}
	q.result <- err
}

// releasePendingBytes no longer counts the answer to q as pending. The caller holds q.mu.
func (l *lane) releasePendingBytes(q *request) {
	l.pendingBytes.Add(-q.bytes)
	q.bytes = 0
}

func (l *lane) answerError(q *request, a wire.DataAnswer) error {
	switch a.Code {
	case wire.CodeCancelled:
		if l.isRetired() {
			return errRetired
		}
		if q.isRecalled.Load() {
			return errRecalled
		}
	case wire.CodeNotHeld:
		return ErrNotHeld
	case wire.CodeRestricted:
		return errRestricted
	case wire.CodeModified:
		return &report.CorruptError{Peer: l.stream.Peer(), Reason: "the source's file was modified or deleted since it was shared", Modified: true}
	case wire.CodeBusy:
		l.busy.Store(true)
		return &BusyError{After: wire.BusyAfter(a.Text)}
	case wire.CodeRefused:
		return report.Errorf("%s: %w", l.stream.Peer(), report.ErrRefused)
	}
	return fmt.Errorf("%w: error %d \"%s\"", ErrAnswered, a.Code, names.Escape(a.Text))
}

// resetAndFailRequests ends all pending requests with the error that ended the stream.
func (l *lane) resetAndFailRequests(err error) {
	switch {
	case err == nil, err == io.EOF, err == io.ErrUnexpectedEOF: // the peer has closed the stream
		err = node.ErrBroken
	case errors.Is(err, wire.ErrMalformed):
		err = &report.CorruptError{Peer: l.stream.Peer(), Reason: err.Error()} // the peer has violated the protocol
	}
	l.mu.Lock()
	l.failed, l.wasIdle = err, len(l.pending) == 0
	pending := l.pending
	l.pending = nil
	l.mu.Unlock()
	l.stream.Reset()
	for _, q := range pending {
		q.mu.Lock()
		if !q.dead {
			q.dead = true
			l.finishRequest(q, err)
		}
		q.mu.Unlock()
	}
}

// askAndWait sends a request and waits until it is answered, onData fails, the stream fails, or ctx ends. onData is
// not called after askAndWait has returned.
func (l *lane) askAndWait(ctx context.Context, q wire.DataRequest, onData func(wire.DataAnswer) error) error {
	return withContentID(q.ID, l.exchangeFrames(ctx, q, onData))
}

// withContentID adds id to a *report.CorruptError of the stream, which has none.
func withContentID(id content.ID, err error) error {
	if bad, ok := errors.AsType[*report.CorruptError](err); ok && bad.ID.IsZero() {
		return &report.CorruptError{ID: id, Peer: bad.Peer, Reason: bad.Reason, Modified: bad.Modified}
	}
	return err
}

// exchangeFrames does the work of askAndWait, but does not add the content ID to errors of the stream.
func (l *lane) exchangeFrames(ctx context.Context, q wire.DataRequest, onData func(wire.DataAnswer) error) error {
	// Each value or chunk group may have its own frame, followed by an error frame.
	p := &request{onData: onData, frames: max(1, q.Count) + 1, bytes: 32 * q.Count, sent: time.Now(), result: make(chan error, 1)}
	if q.Kind == wire.FrameSpan {
		p.span = true
		p.bytes = q.Count * content.GroupSize
		q = l.allowCompression(q)
	}
	asked := []*request{p}
	first, err := l.registerRequests(asked)
	if err != nil {
		return err
	}
	l.writeFrames(q.Append(make([]byte, 0, wire.HeaderLen+wire.RequestMax), first))
	select {
	case err := <-p.result:
		return err
	case <-ctx.Done():
		l.cancelRequests(asked, first)
		return ctx.Err()
	}
}

// registerRequests adds requests to l.pending. They get consecutive tags, beginning with first.
func (l *lane) registerRequests(asked []*request) (first uint32, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.failed != nil {
		return 0, l.failed
	}
	if len(l.pending) == 0 {
		l.since = time.Now()
	}
	first = l.next
	for _, q := range asked {
		l.pendingBytes.Add(q.bytes)
		l.pending[l.next] = q
		l.next++
	}
	return first, nil
}

// cancelRequests cancels the unanswered requests here and at the peer. After cancelRequests has returned, the callbacks
// of these requests are not called any more.
func (l *lane) cancelRequests(asked []*request, first uint32) {
	var frames []byte
	for i, q := range asked {
		q.mu.Lock()
		q.dead = true // a late answer is ignored; until it arrives, the request stays in l.pending
		l.releasePendingBytes(q)
		q.mu.Unlock()
		tag := first + uint32(i)
		l.mu.Lock()
		_, unanswered := l.pending[tag]
		l.mu.Unlock()
		if unanswered {
			frames = wire.DataRequest{Kind: wire.FrameCancel}.Append(frames, tag)
		}
	}
	if len(frames) > 0 {
		l.writeFrames(frames)
	}
}

// writeFrames sends complete frames. If the write fails, writeFrames resets the stream. The reading goroutine
// then ends all requests with the actual error.
func (l *lane) writeFrames(frames []byte) {
	l.writing.Lock()
	if l.greeting != nil {
		frames = append(l.greeting, frames...)
		l.greeting = nil
	}
	err := l.stream.SetWriteDeadline(time.Now().Add(RequestWrite))
	if err == nil {
		_, err = l.stream.Write(frames)
	}
	l.writing.Unlock()
	if err != nil {
		l.stream.Reset()
	}
}

// smallAnswer receives the data of f, or an error. The function must not retain the data. It is called once for
// each request that is not cancelled. The caller is the goroutine that reads the stream, so no data is read
// while the function blocks. If the connection is already lost, requestSmallFiles calls the function instead.
type smallAnswer func(f *SmallFile, data []byte, err error)

// requestSmallFiles does the work of Remote.requestSmallFiles on one connection.
func (l *lane) requestSmallFiles(files []*SmallFile, passedOn bool, answer smallAnswer) (cancel func()) {
	asked := make([]*request, len(files))
	for i, f := range files {
		asked[i] = l.newSmallFileRequest(f, answer)
	}
	first, err := l.registerRequests(asked)
	if err != nil {
		for _, f := range files {
			answer(f, nil, err)
		}
		return func() {}
	}
	frames := make([]byte, 0, len(files)*(wire.HeaderLen+wire.RequestMax))
	q := l.allowCompression(wire.DataRequest{Kind: wire.FrameSpan, Count: 1, PassedOn: passedOn})
	for i, f := range files {
		q.ID = f.Entry.ID
		frames = q.Append(frames, first+uint32(i))
	}
	l.writeFrames(frames)
	return func() { l.cancelRequests(asked, first) }
}

func (l *lane) newSmallFileRequest(f *SmallFile, answer smallAnswer) *request {
	return &request{
		frames: 2, // the chunk group, possibly followed by an error frame
		span:   true,
		bytes:  f.Entry.Size,
		onData: func(a wire.DataAnswer) error {
			if a.Kind != wire.FrameLast || a.Index != 0 {
				return &report.CorruptError{ID: f.Entry.ID, Peer: l.stream.Peer(), Reason: "received unrequested chunk groups"}
			}
			answer(f, a.Data, nil)
			return nil
		},
		ended: func(err error) {
			if err == nil {
				return // onData has already called answer()
			}
			answer(f, nil, errorOfSmallFile(f, err))
		},
	}
}

func errorOfSmallFile(f *SmallFile, err error) error {
	if bad, ok := errors.AsType[*report.CorruptError](err); ok && bad.Modified {
		return ErrNotHeld // only this file was modified, so the peer may still have other files
	}
	return withContentID(f.Entry.ID, err)
}

// rateMin is the minimum rate of one connection to a source, in bytes per second. Below it, the source is
// considered dead, even if it sends a byte now and then. An uploading peer with a limit of 16 KiB/s sends 5
// KiB/s on each of a client's three connections, so that a chunk group takes 48 s.
const rateMin = 1 << 10

// patientReader reads from a stream with a moving deadline. Each received byte extends the deadline by its
// transfer time at rateMin, to at most answerStall from now. So a slow source is tolerated, but not a silent
// one. Time spent waiting for this peer's own rate limit does not count.
//
// Only one goroutine reads, and no other code sets the stream's read deadline.
type patientReader struct {
	stream node.Stream
	until  time.Time
	set    time.Time // deadline currently set on the stream

	confirmer *confirmer // may be nil

	begun    time.Time
	readFrom atomic.Int64 // since when Read has waited for data, in nanoseconds after begun; 0: data is being processed or held back
	received atomic.Int64 // number of bytes; any goroutine may read this field and readFrom
}

func (p *patientReader) Read(b []byte) (int, error) {
	// Setting a deadline costs as much as reading a small frame, so skip small changes.
	if ahead := p.until.Sub(p.set); ahead < 0 || ahead > answerStall/100 {
		if err := p.stream.SetReadDeadline(p.until); err != nil {
			return 0, err
		}
		p.set = p.until
	}
	p.readFrom.CompareAndSwap(0, max(1, int64(time.Since(p.begun))))
	n, err := p.stream.Read(b)
	if n > 0 {
		p.received.Add(int64(n))
		p.readFrom.Store(0)
		if p.confirmer != nil {
			p.confirmer.recordRead(p.received.Load())
		}
	}
	p.until = p.until.Add(awaitRateLimit(p.stream, n) + time.Duration(n)*time.Second/rateMin)
	if most := time.Now().Add(answerStall); p.until.After(most) {
		p.until = most
	}
	return n, err
}

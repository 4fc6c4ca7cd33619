package serve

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

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/compression"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/internal/transfer/yielding"
	"golang.org/x/sync/errgroup"
)

// dataServer answers one data stream: readRequests puts the requests into a bounded queue, and answerQueuedRequests
// answers them in order. Only a cancellation takes effect immediately.
type dataServer struct {
	server *Server
	stream node.Stream
	from   access.Asker
	allow  func(catalog.Record) bool
	queue  chan taggedRequest

	mu   sync.Mutex
	open map[uint32]bool // guarded by mu: tags of the requests that are not answered yet; true: the peer has cancelled the request

	content local.Content // the content of the last request, kept open for the next one; may be nil
	id      content.ID
	isFile  bool // and not the listing or the attributes of a directory

	revision int64 // value of Publisher.Revision when the content was opened
	passedOn bool  // true if the peer will share the content with other peers

	tally     *tally // of the open content; nil: its bytes are not counted
	tallies   []*tally
	offerIDs  []string // of the open content; see listOffers
	onlyLooks bool     // the peer gets a thumbnail, so nothing is counted

	batch []taggedRequest
	found map[content.ID]catalog.Holders // the files and shares that have the requested contents; nil: not looked up yet; see locateContent

	// verdicts has the results of allow for a run of small files. The run ends with the batch, with a change of the shares, and with each
	// write, because that may wait for long. If it is nil, each file is judged alone.
	verdicts map[catalog.Key]bool

	forgotten int64 // result of fetch.Transfers.CountForgotten before found was looked up

	out     *writeBuffer // buffer for the frames of the next write; nil while there are none
	used    int          // number of bytes in the buffer out
	saved   int          // number of bytes by which compression has shortened the frames in out
	bundled int          // number of bytes at the end of the used ones that will be compressed together; see compress.go

	windowed   *yielding.Stream // the stream below the rate limit
	isYielding bool             // what the peer was last told

	compressor *compression.Sender
	lineRate   atomic.Uint32 // DataRequest.LineRate of the newest request, which may still be in the queue
	workBegan  time.Time     // end of the last wait, write or compression; the time since then was spent on the next piece

	sending atomic.Bool               // true while the buffer is being written to the stream
	sent    atomic.Pointer[time.Time] // time of the last write; before the first write, the start of the stream
}

type taggedRequest struct {
	tag uint32
	wire.DataRequest
}

// writeBuffer has room for one write, and for an open bundle.
type writeBuffer [serveBatch + compression.PieceMax]byte

var serveBatches = sync.Pool{New: func() any { return new(writeBuffer) }}

// ServeData answers the requests of a data stream until it ends.
func (s *Server) ServeData(ctx context.Context, stream node.Stream) error {
	s.uploads.beginStream(stream.Peer(), stream.Via())
	defer s.uploads.endStream(stream.Peer())

	windowed := s.paths.Wrap(stream)
	stream, stop := s.Limit.PaceUp(ctx, windowed)
	defer stop()

	from := s.Access.Asker(stream.Peer(), stream.Via())
	d := &dataServer{
		server:     s,
		stream:     stream,
		from:       from,
		allow:      s.Access.MayDownload(from),
		queue:      make(chan taggedRequest, wire.RequestsOpenMax),
		open:       map[uint32]bool{},
		verdicts:   map[catalog.Key]bool{},
		compressor: compression.NewSender(s.encoders),
		windowed:   windowed,
	}
	d.sent.Store(new(time.Now()))
	defer d.releaseBuffer()
	defer d.closeContent()
	defer d.endTallies()

	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		defer close(d.queue)
		defer windowed.End()
		err := d.readRequests(ctx)
		if err != nil {
			stream.Reset() // ends answerQueuedRequests
		}
		return err
	})
	g.Go(func() error {
		err := d.answerQueuedRequests(ctx)
		if err != nil {
			stream.Reset() // ends readRequests
		}
		return err
	})
	return g.Wait()
}

// readRequests receives requests until the stream ends. While the queue is full, it stops reading, so that the peer
// has to wait.
func (d *dataServer) readRequests(ctx context.Context) error {
	in := bufio.NewReader(d.stream)
	buf := make([]byte, wire.RequestMax)
	for {
		err := d.awaitRequest(in)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}

		h, payload, err := wire.ReadFrame(in, buf)
		if err != nil {
			return err
		}
		if h.Kind == wire.FrameConfirm {
			if err := d.recordConfirmation(payload); err != nil {
				return err
			}
			continue
		}

		q, err := wire.DecodeDataRequest(h.Kind, payload)
		if err != nil {
			return err
		}
		if !d.registerOrCancelTag(h.Tag, q.Kind) {
			return fmt.Errorf("%w: tag %d is in use", wire.ErrMalformed, h.Tag)
		}
		if q.Kind == wire.FrameCancel {
			continue
		}

		if q.Compress {
			d.lineRate.Store(q.LineRate)
		}
		if err := chans.Send(ctx, d.queue, taggedRequest{h.Tag, q}); err != nil {
			return err
		}
	}
}

func (d *dataServer) recordConfirmation(payload []byte) error {
	c, err := wire.DecodeConfirmation(payload)
	if err != nil || d.server.NoYielding {
		return err
	}
	return d.windowed.Confirm(c)
}

// reportYielding tells the peer if the stream has begun or ceased to yield.
func (d *dataServer) reportYielding() error {
	if d.isYielding == d.windowed.IsYielding() {
		return nil
	}
	d.isYielding = !d.isYielding

	kind := wire.FrameFullSpeed
	if d.isYielding {
		kind = wire.FrameYielding
	}
	_, err := d.stream.Write(wire.AppendHeader(nil, kind, 0, 0))
	return err
}

// awaitRequest waits for the first byte of a request, and sets the deadline for the rest of the request. There is no
// timeout while a request is unanswered or an answer is being sent, because sending to a slow peer can take
// minutes.
func (d *dataServer) awaitRequest(in *bufio.Reader) error {
	if in.Buffered() >= wire.HeaderLen+wire.RequestMax {
		return nil
	}

	deadline := time.Now().Add(DataIdle)
	for {
		if err := d.stream.SetReadDeadline(deadline); err != nil {
			return err
		}
		_, err := in.Peek(1)
		if err == nil {
			return d.stream.SetReadDeadline(time.Now().Add(DataIdle))
		}
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return err
		}

		now := time.Now()
		isAnswering := d.countUnanswered() > 0 || d.sending.Load()
		if isAnswering {
			deadline = now.Add(DataIdle)
			continue
		}
		deadline = d.sent.Load().Add(DataIdle)
		if !deadline.After(now) {
			return err
		}
	}
}

func (d *dataServer) countUnanswered() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.open)
}

// registerOrCancelTag records a request, or the cancellation of one. It returns false for a tag that is in use.
func (d *dataServer) registerOrCancelTag(tag uint32, kind wire.FrameType) (accepted bool) {
	d.mu.Lock()
	defer d.mu.Unlock()

	_, known := d.open[tag]
	if kind == wire.FrameCancel {
		if known {
			d.open[tag] = true
		}
		return true
	}

	if known {
		return false
	}
	d.open[tag] = false
	return true
}

func (d *dataServer) isCancelled(tag uint32) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.open[tag]
}

func (d *dataServer) releaseTag(tag uint32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.open, tag)
}

func (d *dataServer) answerQueuedRequests(ctx context.Context) error {
	for {
		var err error
		d.batch, err = d.awaitBatch(ctx)
		if err != nil {
			return err
		}
		if len(d.batch) == 0 {
			return d.flush()
		}

		d.found = nil
		clear(d.verdicts)
		if d.bundled == 0 {
			d.workBegan = time.Now()
		}
		for _, q := range d.batch {
			err := d.answerRequest(ctx, q)
			if refused, ok := errors.AsType[*refusal](err); ok {
				err = d.queueFrame(wire.FrameError, q.tag, []byte{byte(refused.code)}, []byte(refused.text))
			}
			if err != nil {
				return err
			}
		}
	}
}

// batchedRequests is how many requests are looked up in the catalog together. Changes of the catalog during a
// batch are only noticed by the next batch.
const batchedRequests = 128

// awaitBatch waits for a request, and returns it with the requests that are queued behind it. At the end of
// the stream it returns an empty batch.
func (d *dataServer) awaitBatch(ctx context.Context) (batch []taggedRequest, err error) {
	for len(batch) < batchedRequests {
		select {
		case q, ok := <-d.queue:
			if !ok {
				return batch, nil
			}
			batch = append(batch, q)
			continue
		default:
		}
		if len(batch) > 0 {
			return batch, nil
		}

		// The queue is empty, so send the buffered frames.
		if err := d.flush(); err != nil {
			return nil, err
		}
		d.releaseBuffer()

		asked := node.Resting(ctx)
		q, ok := <-d.queue
		asked()
		if !ok {
			return nil, nil
		}
		batch = append(batch, q)
	}
	return batch, nil
}

// queueFrame adds a frame to the next write. Before it adds the last frame of a request, it releases the
// request's tag, because the peer may use the tag again immediately.
func (d *dataServer) queueFrame(kind wire.FrameType, tag uint32, head, body []byte) error {
	if kind != wire.FrameData {
		d.releaseTag(tag)
	}

	d.endBundle()
	n := wire.HeaderLen + len(head) + len(body)
	if err := d.ensureBufferSpace(n); err != nil {
		return err
	}

	if kind == wire.FrameError || kind == wire.FrameSize {
		d.server.Limit.Admit(d.stream.Peer(), len(head)+len(body)) // small answers count towards the upload limit, but are never refused
	}
	if kind != wire.FrameError {
		d.server.uploads.countSent(d.stream.Peer(), d.id, len(body), d.isFile)
	}

	b := wire.AppendHeader(d.out[:d.used], kind, tag, len(head)+len(body))
	b = append(b, head...)
	copy(d.out[len(b):], body)
	d.used += n
	return nil
}

// groupOffset is the position of a chunk group in its frame, after the header and the index.
const groupOffset = wire.HeaderLen + 8

// reserveGroup returns the place of a chunk group of n bytes in the next frame, so that the group can be read without a copy.
// Unless queueGroup follows, the next frame overwrites it.
func (d *dataServer) reserveGroup(q taggedRequest, n int) (*[content.GroupSize]byte, error) {
	d.endBundleUnlessItTakes(q, n)
	if err := d.ensureBufferSpace(groupOffset + content.GroupSize); err != nil {
		return nil, err
	}
	return (*[content.GroupSize]byte)(d.out[d.used+groupOffset:]), nil
}

// queueGroup adds a frame to the next write, with the chunk group of n bytes that is in the place from reserveGroup.
func (d *dataServer) queueGroup(q taggedRequest, index int64, n int) {
	kind := wire.FrameData
	if index == q.First+q.Count-1 {
		kind = wire.FrameLast
		d.releaseTag(q.tag)
	}

	d.frameGroup(kind, q, index, n)

	d.tally.countQueued(n)
	if len(d.offerIDs) > 0 {
		d.server.SendsOffered(d.offerIDs, d.from.ID, int64(n))
	}
	d.server.uploads.countSent(d.stream.Peer(), d.id, n, d.isFile)
	d.server.uploads.servingReports.countSent(d.stream.Peer(), d.stream.Via(), d.id, n)
}

// ensureBufferSpace sends the buffer unless n more bytes fit into it. Compressed frames count with their original
// size, so that the line does not wait while many of them are made.
func (d *dataServer) ensureBufferSpace(n int) error {
	if d.out == nil {
		d.out = serveBatches.Get().(*writeBuffer)
	}

	isFull := d.used-d.bundled+d.saved+n > serveBatch
	hasSavedMuch := d.saved > content.GroupSize/2
	if isFull || (hasSavedMuch && d.server.Limit.Limits()) {
		return d.flush()
	}
	return nil
}

// limitedGainMax is how many times faster than the upload limit compressed files may be sent. The limit then also bounds the
// work for data that shrinks to almost nothing.
const limitedGainMax = 4

func (d *dataServer) flush() error {
	clear(d.verdicts)
	d.endBundle()
	if d.used == 0 {
		return nil
	}

	fetch.AwaitUpload(d.stream, (d.used+d.saved)/limitedGainMax-d.used)
	timeout := writeStall + time.Duration(d.used)*time.Second/writeRate
	if err := d.stream.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}

	d.sending.Store(true)
	err := d.reportYielding()
	if err == nil {
		_, err = d.stream.Write(d.out[:d.used])
	}
	d.sent.Store(new(time.Now()))
	d.sending.Store(false)

	if err == nil {
		d.countWritten()
	}
	d.used = 0
	d.saved = 0
	d.workBegan = time.Now()
	return err
}

// releaseBuffer frees the buffer, because an idle stream needs none.
func (d *dataServer) releaseBuffer() {
	if d.out != nil {
		serveBatches.Put(d.out)
		d.out = nil
	}
}

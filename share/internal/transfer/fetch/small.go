package fetch

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

const (
	// smallWindowMax is how many small files are requested on one connection at a time. 128 files of 32 KiB
	// fill a path of 400 Mb/s with a round trip of 80 ms. The limit is below wire.RequestsOpenMax, to leave
	// room for larger files on the stream.
	smallWindowMax = 128
	// smallWindowMin is how many files are requested from a source at first. The number grows with the
	// answers, so that a slow source has few pending requests.
	smallWindowMin  = 16
	smallWaitingMax = 2 * lanesMax * smallWindowMax
)

// SmallFetch downloads many files of one chunk group whose size and ID are known from a directory's listing.
// It sends dozens of requests in one write. Files that no source has are passed to Lost, which downloads them
// in the normal way or reports an error.
type SmallFetch struct {
	sources *SourceSet
	// Save writes a verified file. Several goroutines call it, each with its own worker number below
	// SmallWorkers.
	Save func(ctx context.Context, worker int, f *SmallFile, data []byte) error
	// Lost is called with each file that no source has sent.
	Lost func(f *SmallFile) error

	arrivals chan smallArrival // capacity 1 per worker; when it is full, no more data is read from the sources
	room     chan struct{}     // one token for each file in the queue; capacity smallWaitingMax

	mu       sync.Mutex
	queue    smallQueue              // guarded by mu
	bytes    int64                   // guarded by mu: total size of all files that were added
	bySource map[Source]*smallSource // guarded by mu; sources[nil] is no source, and only has the channel that wakes runSources
}

// smallSource is the state of a source of small files. It is guarded by SmallFetch.mu.
type smallSource struct {
	wake        chan struct{} // capacity 1; wakes the goroutine of this source
	pending     int           // number of pending requests
	refillAt    int           // more files are requested when no more than so many are pending
	useless     bool          // no longer used
	busySince   time.Time     // time of the first busy answer since the last file from this source; zero: it is not busy
	pausedUntil time.Time
}

func newSmallSource() *smallSource { return &smallSource{wake: make(chan struct{}, 1)} }

// smallArrival is a received file that is not verified yet.
type smallArrival struct {
	file   *SmallFile
	source pipeline
	sender Source                   // source, or a holder that it has named
	buf    *[content.GroupSize]byte // from disk.GroupBuffers
	size   int
}

// pipeline is a source that accepts many requests in one write.
type pipeline interface {
	Source
	isDisconnected() bool
	maxPendingFiles() int
	requestSmallFiles(ctx context.Context, files []*SmallFile, answer smallAnswer) (cancel func())
}

// NewSmallFetch returns a SmallFetch that uses the sources of c. Set the fields Save and Lost before calling
// Run.
func NewSmallFetch(c *SourceSet) *SmallFetch {
	return &SmallFetch{
		sources:  c,
		arrivals: make(chan smallArrival, SmallWorkers()),
		room:     make(chan struct{}, smallWaitingMax),
		bySource: map[Source]*smallSource{nil: newSmallSource()},
	}
}

// SmallWorkers returns the number of goroutines that save files.
func SmallWorkers() int { return runtime.GOMAXPROCS(0) }

// Put adds files to the queue. It waits while the queue is full.
func (s *SmallFetch) Put(ctx context.Context, files []*SmallFile) error {
	for range files {
		if err := chans.Send(ctx, s.room, struct{}{}); err != nil {
			return err
		}
	}
	s.mu.Lock()
	for _, f := range files {
		s.queue.put(f)
		s.bytes += f.Entry.Size
	}
	bytes := s.bytes
	s.wakeAll()
	s.mu.Unlock()
	s.sources.ExpectBytes(ctx, bytes)
	return nil
}

// Seal records that all files were added. Put must not be called again.
func (s *SmallFetch) Seal() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue.sealed = true
	s.wakeAll()
}

// The caller holds s.mu.
func (s *SmallFetch) wakeAll() {
	for _, src := range s.bySource {
		src.wakeUp()
	}
}

func (s *smallSource) wakeUp() { chans.TrySend(s.wake, struct{}{}) }

// Run returns when every file has been saved or passed to Lost.
func (s *SmallFetch) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	asking, finish := context.WithCancel(ctx) // ends when no more files are missing
	for worker := range SmallWorkers() {
		g.Go(func() error { return s.runWorker(ctx, asking, g, worker) })
	}
	g.Go(func() error {
		defer finish()
		return s.runSources(ctx)
	})
	return g.Wait()
}

// runSources starts a goroutine for each source. It calls Lost with files that no source has.
func (s *SmallFetch) runSources(ctx context.Context) error {
	sources, cancel := context.WithCancel(ctx)
	var g sync.WaitGroup
	defer g.Wait()
	defer cancel()
	for {
		live, more, change := s.sources.Current()
		able := s.startPipeliningSources(live, func(p pipeline, src *smallSource) {
			g.Go(func() { s.keepRequestingFiles(sources, p, src) })
		})
		var lost []*SmallFile
		s.mu.Lock()
		if len(able) > 0 || !more {
			lost = s.queue.takeUnavailable(able)
		}
		finished := s.queue.isFinished()
		wake := s.bySource[nil].wake
		s.mu.Unlock()
		for _, f := range lost {
			<-s.room
			if err := s.Lost(f); err != nil {
				return err
			}
		}
		if finished {
			return nil
		}
		if len(able) == 0 && more {
			s.sources.Meter.Phase(report.PhaseDialling)
		}
		select {
		case <-change:
			s.mu.Lock()
			s.wakeAll() // a guide may have begun or ended
			s.mu.Unlock()
		case <-wake:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// startPipeliningSources returns the sources in live that implement pipeline. It registers the new ones among
// them, and calls startNew for each new one.
func (s *SmallFetch) startPipeliningSources(live []Source, startNew func(p pipeline, src *smallSource)) (able []Source) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range live {
		p, ok := l.(pipeline)
		if !ok {
			continue
		}
		able = append(able, p)
		if s.bySource[p] == nil {
			s.bySource[p] = newSmallSource()
			startNew(p, s.bySource[p])
		}
	}
	return able
}

// keepRequestingFiles requests files from p until ctx ends or p is no longer used.
func (s *SmallFetch) keepRequestingFiles(ctx context.Context, p pipeline, src *smallSource) {
	var pending []*smallBatch
	defer func() {
		for _, b := range pending {
			b.cancel()
		}
	}()
	for window := smallWindowMin; ; {
		var files []*SmallFile
		lost := p.isDisconnected()
		isLeftToGuide := s.sources.isLeftToGuide(p)
		window = min(window, p.maxPendingFiles())
		s.mu.Lock()
		src.refillAt = window - min(window, smallWindowMax)/2
		owed := src.pending
		gone := src.useless
		rest := time.Until(src.pausedUntil)
		mayBeAsked := !gone && rest <= 0 && !isLeftToGuide
		if owed <= src.refillAt && mayBeAsked {
			n := min(window-owed, smallWindowMax)
			if lost {
				n = 1 // other sources can send the rest while p is connected again
			}
			files = s.queue.assignFiles(p, n, owed == 0)
			src.pending += len(files)
		}
		s.mu.Unlock()
		if gone { // do not cancel the pending requests of p: they end with an error, after which other sources are asked
			<-ctx.Done()
			return
		}
		if len(files) > 0 {
			pending = slices.DeleteFunc(pending, func(b *smallBatch) bool { return b.pending.Load() == 0 })
			pending = append(pending, s.requestFiles(ctx, p, files))
			window *= 2
			continue
		}
		var rested <-chan time.Time
		if rest > 0 {
			rested = time.After(rest)
		}
		select {
		case <-src.wake:
		case <-rested:
		case <-ctx.Done():
			return
		}
	}
}

// smallBatch is a number of requests that were sent together.
type smallBatch struct {
	cancel  func()
	pending atomic.Int64 // number of requests whose answers are not processed yet
}

func (s *SmallFetch) requestFiles(ctx context.Context, p pipeline, files []*SmallFile) *smallBatch {
	s.sources.Meter.Asks()
	b := &smallBatch{}
	b.pending.Store(int64(len(files)))
	if g := guideOf(p); g != nil && s.wantFiles(ctx, g, files, b) {
		return b
	}
	b.cancel = p.requestSmallFiles(ctx, files, func(f *SmallFile, data []byte, err error) {
		defer b.pending.Add(-1)
		s.forwardOrRequeueFile(ctx, p, p, f, data, err)
	})
	return b
}

// forwardOrRequeueFile passes the data of f from the stream's reader to a worker. After an error, it puts f
// back into the queue instead.
func (s *SmallFetch) forwardOrRequeueFile(ctx context.Context, p pipeline, sender Source, f *SmallFile, data []byte, err error) {
	if err == nil && len(data) > content.GroupSize {
		err = &report.CorruptError{ID: f.Entry.ID, Peer: p.Peer(), Reason: "chunk group 0 is too large", Stale: true}
	}
	if err != nil && ctx.Err() == nil {
		s.penalizeSourceAndRequeue(p, f, err)
	}
	s.countAnswer(p)
	if err == nil {
		s.passDataToWorker(ctx, p, sender, f, data)
	}
}

// passDataToWorker copies data, so the caller may use it again.
func (s *SmallFetch) passDataToWorker(ctx context.Context, p pipeline, sender Source, f *SmallFile, data []byte) {
	buf := disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	if chans.Send(ctx, s.arrivals, smallArrival{f, p, sender, buf, copy(buf[:], data)}) != nil {
		disk.GroupBuffers.Put(buf)
	}
}

// countAnswer counts an answer and wakes p's goroutine when it is time to send more requests.
func (s *SmallFetch) countAnswer(p pipeline) {
	s.mu.Lock()
	defer s.mu.Unlock()
	src := s.bySource[p]
	src.pending--
	if src.pending == src.refillAt || src.pending == 0 {
		src.wakeUp()
	}
}

// penalizeSourceAndRequeue puts f back into the queue after p failed to send it. Depending on err, p is paused,
// dropped, or used as before.
func (s *SmallFetch) penalizeSourceAndRequeue(p pipeline, f *SmallFile, err error) {
	if errors.Is(err, ErrBusy) {
		if rest := s.pauseSourceAndRequeue(p, f, err); rest > 0 {
			s.sources.reportBusy(p, rest)
		}
		return
	}
	if errors.Is(err, ErrNotHeld) {
		s.sources.markIncomplete(p)
	}
	lost := matchesAny(err, errRetired, errRecalled) // only the request was lost, so ask p again
	useless := !lost && !errors.Is(err, ErrNotHeld) && !s.sources.penalizeSource(p, err)
	s.mu.Lock()
	defer s.mu.Unlock()
	src := s.bySource[p]
	src.useless = src.useless || useless
	if lost {
		f.allowRetryFromSource(p)
	}
	s.queue.requeueFailed(f)
	s.wakeAll()
}

func (s *SmallFetch) runWorker(ctx, asking context.Context, g *errgroup.Group, worker int) error {
	for {
		select {
		case a := <-s.arrivals:
			if content.VerifyData(a.file.Entry.ID, a.buf[:a.size]) != nil {
				disk.GroupBuffers.Put(a.buf)
				s.countAsPending(a.source)
				// Waiting for the source here could be a deadlock, because its answers need a free worker.
				g.Go(func() error { return s.blameSourceOrListing(asking, a.source, a.file) })
				continue
			}
			err := s.saveVerifiedFile(ctx, worker, a)
			disk.GroupBuffers.Put(a.buf)
			if err != nil {
				return err
			}
		case <-asking.Done():
			return ctx.Err()
		}
	}
}

// countAsPending counts a file that failed verification as a pending request to p. This limits how many calls
// of blameSourceOrListing run at a time.
func (s *SmallFetch) countAsPending(p pipeline) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bySource[p].pending++
}

// saveVerifiedFile saves a verified file.
func (s *SmallFetch) saveVerifiedFile(ctx context.Context, worker int, a smallArrival) error {
	data := a.buf[:a.size]
	if int64(len(data)) != a.file.Entry.Size {
		return report.ErrSizeInListing
	}
	s.mu.Lock()
	src := s.bySource[a.source]
	src.busySince = time.Time{}
	src.pausedUntil = time.Time{}
	first := s.queue.markArrived(a.file)
	if s.queue.isFinished() {
		s.wakeAll()
	}
	s.mu.Unlock()
	if !first {
		return nil
	}
	<-s.room
	s.sources.CountReceived(a.sender, int64(len(data)))
	if err := s.Save(ctx, worker, a.file, data); err != nil {
		return err
	}
	s.sources.announceGroup(a.file.Entry.ID, 0)
	return nil
}

// blameSourceOrListing finds out whether p or the size in the listing is wrong, after data from p failed verification.
// If p sends correct data this time, blameSourceOrListing passes it to a worker.
func (s *SmallFetch) blameSourceOrListing(ctx context.Context, p pipeline, file *SmallFile) error {
	defer s.countAnswer(p)
	f := &Fetch{Sources: s.sources, Meter: s.sources.Meter, ID: file.Entry.ID, Size: file.Entry.Size}
	proved, err := f.getSizeProof(ctx, p)
	switch {
	case ctx.Err() != nil:
		return nil // the download has ended, or another source has sent the file
	case errors.As(err, new(sizeError)):
		return err
	case err != nil:
		s.penalizeSourceAndRequeue(p, file, err)
	default:
		s.passDataToWorker(ctx, p, p, file, proved.last)
	}
	return nil
}

// smallQueue decides which source is asked for which small file. It sends no requests. Its caller serializes
// the calls.
//
// A file waits until it is assigned to a source. If that source fails to send the file, the file waits for
// another source. At first, each file is requested from only one source at a time. After the last file was
// assigned, idle sources are also asked for files that are still pending at other sources, so that a slow
// source does not delay the end.
type smallQueue struct {
	waiting   []*SmallFile
	requested []*SmallFile // requested files, oldest first; may include some that are no longer pending
	remaining int          // number of files that are neither received nor given up
	sealed    bool         // no more files will be added
}

type SmallFile struct {
	Entry names.Entry
	Local string // path of the file on this machine
	Twin  string // path of a file with the same content on this machine, or empty
	Attrs disk.Attrs

	tried   []Source // sources that were asked for this file, except busy ones
	pending int      // number of sources that were asked for this file and have not answered yet
	done    bool
}

// allowRetryFromSource allows another request for f to s.
func (f *SmallFile) allowRetryFromSource(s Source) {
	f.tried = slices.DeleteFunc(f.tried, func(o Source) bool { return o == s })
}

// takenOverMax is the maximum number of files to request from an idle source at a time although they were
// already requested from another source.
const takenOverMax = 16

func (q *smallQueue) put(f *SmallFile) {
	q.waiting = append(q.waiting, f)
	q.remaining++
}

// assignFiles returns up to n files to request from s now. idle means that s has no pending requests.
func (q *smallQueue) assignFiles(s Source, n int, idle bool) []*SmallFile {
	var taken []*SmallFile
	pick := func(f *SmallFile) bool {
		if len(taken) == n || slices.Contains(f.tried, s) {
			return false
		}
		f.tried = append(f.tried, s)
		f.pending++
		taken = append(taken, f)
		return true
	}
	q.waiting = slices.DeleteFunc(q.waiting, pick)
	q.requested = slices.DeleteFunc(q.requested, func(f *SmallFile) bool { return f.done || f.pending == 0 })
	if idle && q.sealed && len(q.waiting) == 0 && len(taken) == 0 {
		n = min(n, takenOverMax)
		for _, f := range slices.Backward(q.requested) { // the newest requests first, because the answers to the oldest are probably in transit
			if f.pending == 1 { // request a file from at most two sources at a time
				pick(f)
			}
		}
		return taken
	}
	q.requested = append(q.requested, taken...)
	return taken
}

// requeueFailed returns a file to the queue if no other source may still send it.
func (q *smallQueue) requeueFailed(f *SmallFile) {
	f.pending--
	if f.pending == 0 && !f.done {
		q.waiting = append(q.waiting, f)
	}
}

func (q *smallQueue) markArrived(f *SmallFile) (first bool) {
	f.pending--
	if f.done {
		return false
	}
	f.done = true
	q.remaining--
	return true
}

// takeUnavailable removes and returns the waiting files that can't be downloaded, because each of the given sources
// was already asked for them.
func (q *smallQueue) takeUnavailable(live []Source) (lost []*SmallFile) {
	q.waiting = slices.DeleteFunc(q.waiting, func(f *SmallFile) bool {
		for _, s := range live {
			if !slices.Contains(f.tried, s) {
				return false
			}
		}
		f.done = true
		lost = append(lost, f)
		return true
	})
	q.remaining -= len(lost)
	return lost
}

func (q *smallQueue) isFinished() bool { return q.sealed && q.remaining == 0 }

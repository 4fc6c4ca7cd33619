package fetch

import (
	"context"
	"errors"
	"path"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	pool "github.com/libp2p/go-buffer-pool"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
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

	// A smallRun has at most runFilesMax files. It also ends after runBytesMax, because verifying and writing larger files takes
	// longer than creating them, and can be done in parallel.
	runFilesMax = 100
	runBytesMax = 512 << 10
	// arrivedBytesMax limits the data that waits for the workers. It is enough for several runs, so that no worker is idle while the
	// run of another one arrives.
	arrivedBytesMax = 4 << 20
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

	arrivals []chan smallArrival // one for each worker, with room for two runs; when one is full, no more data is read from the source
	arrived  *semaphore.Weighted // the bytes in arrivals; the same goes for its limit
	room     chan struct{}       // one token for each file in the queue; capacity smallWaitingMax

	mu       sync.Mutex
	queue    smallQueue              // guarded by mu
	run      smallRun                // guarded by mu: the run of the last file that was added
	bytes    int64                   // guarded by mu: total size of all files that were added
	bySource map[Source]*smallSource // guarded by mu; sources[nil] is no source, and only has the channel that wakes runSources
}

// smallRun is a series of files in one directory, which one worker saves. Two workers would wait for each other, because the system
// creates one file of a directory at a time.
type smallRun struct {
	dir    string
	worker int
	files  int
	bytes  int64
}

// chooseWorker adds f to the run, or begins a run for the next worker.
func (r *smallRun) chooseWorker(f *SmallFile, workers int) int {
	dir, _ := path.Split(f.Local)
	if dir != r.dir || r.files == runFilesMax || r.bytes >= runBytesMax {
		*r = smallRun{dir: dir, worker: (r.worker + 1) % workers}
	}
	r.files++
	r.bytes += f.Entry.Size
	return r.worker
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
	sender Source // source, or a holder that it has named
	data   []byte // from package pool; see releaseData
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
	arrivals := make([]chan smallArrival, SmallWorkers())
	for i := range arrivals {
		arrivals[i] = make(chan smallArrival, 2*runFilesMax)
	}
	return &SmallFetch{
		sources:  c,
		arrivals: arrivals,
		arrived:  semaphore.NewWeighted(arrivedBytesMax),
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
		f.worker = s.run.chooseWorker(f, len(s.arrivals))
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
	for worker := range s.arrivals {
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
		role := s.sources.roleOf(p)
		window = min(window, p.maxPendingFiles())
		s.mu.Lock()
		src.refillAt = window - min(window, smallWindowMax)/2
		owed := src.pending
		gone := src.useless
		rest := time.Until(src.pausedUntil)
		mayBeAsked := !gone && rest <= 0 && role.isAskedForData()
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
	if err == nil {
		s.markAsVerifying(f)
	}
	s.countAnswer(p)
	if err == nil {
		s.passDataToWorker(ctx, p, sender, f, data)
	}
}

func (s *SmallFetch) markAsVerifying(f *SmallFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.isVerifying = true
}

// passDataToWorker copies data, so the caller may use it again.
func (s *SmallFetch) passDataToWorker(ctx context.Context, p pipeline, sender Source, f *SmallFile, data []byte) {
	if s.arrived.Acquire(ctx, int64(len(data))) != nil {
		return
	}

	a := smallArrival{f, p, sender, pool.Get(len(data))}
	copy(a.data, data)
	if chans.Send(ctx, s.arrivals[f.worker], a) != nil {
		s.releaseData(a)
	}
}

func (s *SmallFetch) releaseData(a smallArrival) {
	pool.Put(a.data)
	s.arrived.Release(int64(len(a.data)))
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
	lost := errors.Is(err, errRetired) || errors.Is(err, errRecalled) // only the request was lost, so ask p again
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
		case a := <-s.arrivals[worker]:
			if content.VerifyData(a.file.Entry.ID, a.data) != nil {
				s.releaseData(a)
				s.countAsPending(a.source, a.file)
				// Waiting for the source here could be a deadlock, because its answers need a free worker.
				g.Go(func() error { return s.blameSourceOrListing(asking, a.source, a.file) })
				continue
			}
			err := s.saveVerifiedFile(ctx, worker, a)
			s.releaseData(a)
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
func (s *SmallFetch) countAsPending(p pipeline, f *SmallFile) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.bySource[p].pending++
	f.isVerifying = false
}

// saveVerifiedFile saves a verified file.
func (s *SmallFetch) saveVerifiedFile(ctx context.Context, worker int, a smallArrival) error {
	data := a.data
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
	hasFailed bool         // a request has failed
}

type SmallFile struct {
	Entry names.Entry
	Local string // path of the file on this machine
	Twin  string // path of a file with the same content on this machine, or empty
	Attrs disk.Attrs

	tried   []Source // sources that were asked for this file, except busy ones
	pending int      // number of sources that were asked for this file and have not answered yet
	done    bool

	worker      int
	isVerifying bool // its data waits for the worker, so no other source is asked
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
			if f.pending == 1 && !f.isVerifying { // request a file from at most two sources at a time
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
	q.hasFailed = true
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
	if len(live) > 0 && !q.hasFailed {
		return nil
	}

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

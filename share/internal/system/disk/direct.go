package disk

import (
	"cmp"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

const (
	// directAlign is the block size that a direct write keeps to.
	directAlign = 4 << 10
	// directRunMax is how many pieces one system call writes.
	directRunMax = 16
	// flushEvery is the number of bytes after which a disk is told to empty its own cache, so that the final sync is short.
	flushEvery = 8 << 20
	// flushQueueMax is how many pieces may wait when a flush begins. So a disk that is behind gets no extra work.
	flushQueueMax = 32
	// behindMax is how long a disk may have no time for a pause or a flush before it counts as too slow.
	behindMax = time.Second
)

// DirectWriter writes a large file past the system's cache, in the background. That saves the system from finding memory for
// each page. It also flushes the file while further data arrives, so that little is left for the final sync.
//
// It gives up on a disk that fails or can't keep up, and the caller then writes through the cache, which orders the writes
// of a slow disk better. So no file waits for the disk of another.
//
// A nil DirectWriter takes nothing. The methods are safe for concurrent use, except Close.
type DirectWriter struct {
	cached *os.File
	direct directFile
	pool   *piecePool

	mu        sync.Mutex // guards all below
	changed   sync.Cond  // pending or isRunning has changed
	queue     []piece
	pending   int // number of pieces that were taken from the pool, and are not in the file yet
	unflushed int // number of bytes that were written since the last flush began
	isRunning bool
	busySince time.Time // time of the last pause or flush
	hasQuit   bool
	err       error // the first failure; the file then lacks data that was accepted
}

// directFile is a second descriptor of a file, which bypasses the system's cache.
type directFile interface {
	// writeRun writes pieces that follow each other.
	writeRun(run [][]byte, at int64) error
	// flush waits until the disk has stored what was written.
	flush() error
	Close() error
}

// piece is data for one place in the file, in a buffer from the pool.
type piece struct {
	data []byte
	at   int64
}

func (p piece) end() int64 { return p.at + int64(len(p.data)) }

// NewDirectWriter returns nil unless the disk of f says that it takes direct writes. The caller closes the DirectWriter before f.
func NewDirectWriter(f *os.File) *DirectWriter {
	direct := openDirect(f)
	if direct == nil {
		return nil
	}
	return newDirectWriter(f, direct, &directPool)
}

func newDirectWriter(cached *os.File, direct directFile, pool *piecePool) *DirectWriter {
	w := &DirectWriter{cached: cached, direct: direct, pool: pool}
	w.changed.L = &w.mu
	pool.join()
	return w
}

// TryWriteAt copies data, and writes it soon. If it returns false, the caller must write the data itself. The error is that of an
// earlier write.
func (w *DirectWriter) TryWriteAt(data []byte, at int64) (isTaken bool, err error) {
	if w == nil || !suitsDirectWrite(data, at) {
		return false, nil
	}

	buf, err := w.awaitBuffer()
	if buf == nil {
		return false, err
	}
	n := copy(buf, data)

	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue = append(w.queue, piece{buf[:n], at})
	w.startIfIdle()
	return true, nil
}

// FlushSoon flushes in the background, for data that the caller has written itself.
func (w *DirectWriter) FlushSoon() {
	if w == nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.unflushed += flushEvery
	w.startIfIdle()
}

// The caller holds w.mu.
func (w *DirectWriter) startIfIdle() {
	if !w.isRunning {
		w.isRunning = true
		w.busySince = time.Now()
		go w.run() // Close waits for it
	}
}

// suitsDirectWrite reports whether data consists of whole blocks, and has no zeros that WriteSparse would leave out.
func suitsDirectWrite(data []byte, at int64) bool {
	if len(data) == 0 || len(data) > content.GroupSize || len(data)%directAlign != 0 || at%directAlign != 0 {
		return false
	}

	for from := 0; from < len(data); from += sparseBlock {
		if isZeroBlock(data, from) {
			return false
		}
	}
	return true
}

// awaitBuffer returns nil if w has given up. It only waits for the pieces of w.
func (w *DirectWriter) awaitBuffer() ([]byte, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	for !w.hasQuit {
		if buf := w.pool.take(); buf != nil {
			w.pending++
			return buf, nil
		}

		isBehind := w.isRunning && time.Since(w.busySince) > behindMax
		if isBehind || w.pending == 0 {
			w.hasQuit = true
			break
		}
		w.changed.Wait()
	}
	return nil, w.err
}

// run writes and flushes until there is nothing to do.
func (w *DirectWriter) run() {
	w.mu.Lock()
	defer w.mu.Unlock()

	for {
		hasTimeToFlush := len(w.queue) <= flushQueueMax && !w.hasQuit
		switch {
		case w.unflushed >= flushEvery && hasTimeToFlush:
			w.flush()
		case len(w.queue) > 0:
			w.writeNextRun()
		default:
			w.isRunning = false
			w.changed.Broadcast()
			return
		}
	}
}

// writeNextRun writes the oldest piece, and those that continue it. The caller holds w.mu, which is released meanwhile.
func (w *DirectWriter) writeNextRun() {
	run, at := w.takeRun()

	w.mu.Unlock()
	refused := w.direct.writeRun(run, at)
	var err error
	if refused != nil { // the ordinary way either works, or has the error that the caller knows
		_, err = w.cached.WriteAt(slices.Concat(run...), at)
	}
	w.mu.Lock()

	for _, data := range run {
		w.unflushed += len(data)
		w.pool.put(data)
	}
	w.pending -= len(run)
	w.hasQuit = w.hasQuit || refused != nil
	w.err = cmp.Or(w.err, NoSpace(err))
	w.changed.Broadcast()
}

// The caller holds w.mu.
func (w *DirectWriter) takeRun() (run [][]byte, at int64) {
	at = w.queue[0].at
	for i := 0; i >= 0 && len(run) < directRunMax; {
		taken := w.queue[i]
		run = append(run, taken.data)
		w.queue = slices.Delete(w.queue, i, i+1)
		i = slices.IndexFunc(w.queue, func(p piece) bool { return p.at == taken.end() })
	}
	return run, at
}

// flush keeps its error, because a disk reports it only once. The caller holds w.mu, which is released meanwhile.
func (w *DirectWriter) flush() {
	w.unflushed = 0
	w.busySince = time.Now()

	w.mu.Unlock()
	err := ignoreUnsupportedSync(w.direct.flush())
	w.mu.Lock()

	w.hasQuit = w.hasQuit || err != nil
	w.err = cmp.Or(w.err, err)
}

// AwaitWritten waits until a read of the file returns all data that was taken.
func (w *DirectWriter) AwaitWritten() error {
	if w == nil {
		return nil
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	for w.pending > 0 {
		w.changed.Wait()
	}
	return w.err
}

// Close writes the rest, and returns the first error. The file still needs a sync. Close may be called again.
func (w *DirectWriter) Close() error {
	if w == nil {
		return nil
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.hasQuit = true
	for w.isRunning {
		w.changed.Wait()
	}

	if w.direct != nil {
		w.err = cmp.Or(w.err, w.direct.Close())
		w.direct = nil
		w.pool.leave()
	}
	return w.err
}

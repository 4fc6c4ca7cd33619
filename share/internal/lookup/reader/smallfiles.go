package reader

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
)

// The small files of a directory that is being copied are requested ahead, in the order of the listing, from the last file that a
// reader had to ask for. They wait in memory, because a place in the cache takes longer to make than the download.
//
// No file is dropped before it is read. So a reader that takes another order, or skips files, wastes at most unreadBytesMax.

const (
	unreadBytesMax = 32 << 20
	// These limit what is on its way, because a file that a reader asks for waits behind it. Within them, the limit is what has
	// arrived lately.
	pendingFilesMax = 1024
	pendingBytesMin = 64 << 10
	pendingBytesMax = 8 << 20
	// fileOverhead is about the memory of a waiting file beside its data.
	fileOverhead = 400
	// lastReadMax is how many files stay after they were read, for further ranges and for equal files.
	lastReadMax = 32
	// scannedMax is how many entries are examined for one batch.
	scannedMax = 4 * pendingFilesMax
)

// isSmall reports whether fetch.SmallFetch takes a file of this size.
func isSmall(size int64) bool { return size > 0 && size <= content.GroupSize }

// smallFiles decides which files are requested, and keeps them until they are read. It is safe for concurrent use.
type smallFiles struct {
	wake     chan struct{} // capacity 1: there may be files to request
	arrivals atomic.Int64

	mu       sync.Mutex // guards all below
	unread   map[content.ID]*smallFile
	lastRead *simplelru.LRU[content.ID, *smallFile]
	seen     map[[8]byte]bool // the beginnings of the IDs that were requested
	wanted   []*smallFile     // those that readers have asked for, and that are not requested yet
	read     int              // number of different files that readers have asked for
	from     names.Path       // where the next batch begins; empty: the listing has ended

	pending     map[*fetch.SmallFile]*smallFile
	bytes       int64 // of pending
	unreadBytes int64
	arrived     recentBytes
}

// recentBytes counts the bytes of the last one or two seconds.
type recentBytes struct {
	since           time.Time
	current, before int64
}

func (r *recentBytes) add(bytes int64) {
	if age := time.Since(r.since); age > 2*time.Second {
		*r = recentBytes{since: time.Now()}
	} else if age > time.Second {
		*r = recentBytes{since: time.Now(), before: r.current}
	}
	r.current += bytes
}

type smallFile struct {
	fetch.SmallFile
	done chan struct{}
	data []byte // set before done is closed; nil: no source has it
}

func newSmallFiles() *smallFiles {
	s := &smallFiles{wake: make(chan struct{}, 1), unread: map[content.ID]*smallFile{}, seen: map[[8]byte]bool{}}
	s.pending = map[*fetch.SmallFile]*smallFile{}
	s.lastRead, _ = simplelru.NewLRU[content.ID, *smallFile](lastReadMax, nil) // the size is valid
	return s
}

func (s *smallFiles) has(id content.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.unread[id] != nil || s.lastRead.Contains(id)
}

func (s *smallFiles) wasRequested(id content.ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.seen[[8]byte(id[:])]
}

// want returns the file for a reader, which waits for smallFile.done.
func (s *smallFiles) want(e names.Entry) *smallFile {
	s.mu.Lock()
	defer s.mu.Unlock()

	if f, wasRead := s.lastRead.Get(e.ID); wasRead {
		return f
	}

	f := s.unread[e.ID]
	if f != nil {
		delete(s.unread, e.ID)
		s.unreadBytes -= f.Entry.Size + fileOverhead
	} else {
		if !s.seen[[8]byte(e.ID[:])] { // an equal file tells nothing about the reader's way
			s.from = e.Path
		}
		f = s.addPending(e)
		s.wanted = append(s.wanted, f)
	}

	s.read++
	s.lastRead.Add(e.ID, f)
	s.wakeIfDue()
	return f
}

// The caller holds s.mu.
func (s *smallFiles) addPending(e names.Entry) *smallFile {
	f := &smallFile{SmallFile: fetch.SmallFile{Entry: e}, done: make(chan struct{})}
	s.seen[[8]byte(e.ID[:])] = true
	s.pending[&f.SmallFile] = f
	s.bytes += e.Size
	return f
}

// hasRoom reports whether the files ahead take less than one part in so many of their limits. Their number grows with the square of
// the files that were read, so that a look at a few files downloads only a few more. The caller holds s.mu.
func (s *smallFiles) hasRoom(parts int) bool {
	read := min(s.read, pendingFilesMax)
	mayWait := parts*len(s.unread) < read*read && int64(parts)*s.unreadBytes < unreadBytesMax
	travelling := min(pendingBytesMin+s.arrived.current+s.arrived.before, pendingBytesMax)
	mayTravel := parts*len(s.pending) < pendingFilesMax && int64(parts)*s.bytes < travelling
	return s.from != "" && mayWait && mayTravel
}

// wakeIfDue waits for room for a large batch, unless a reader waits. The caller holds s.mu.
func (s *smallFiles) wakeIfDue() {
	if len(s.wanted) > 0 || s.hasRoom(2) {
		chans.TrySend(s.wake, struct{}{})
	}
}

// takeWanted returns the files that readers wait for, and the path from which more may be requested, or "".
func (s *smallFiles) takeWanted() (batch []*fetch.SmallFile, from names.Path) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, f := range s.wanted {
		batch = append(batch, &f.SmallFile)
	}
	s.wanted = nil

	if !s.hasRoom(1) {
		return batch, ""
	}
	return batch, s.from
}

// addAhead returns the request for a file that no reader has asked for yet, or nil if it was requested before.
func (s *smallFiles) addAhead(e names.Entry) (_ *fetch.SmallFile, hadRoom bool) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if !s.hasRoom(1) {
		return nil, false
	}
	if s.seen[[8]byte(e.ID[:])] {
		return nil, true
	}

	f := s.addPending(e)
	s.unread[e.ID] = f
	s.unreadBytes += e.Size + fileOverhead
	return &f.SmallFile, true
}

// advance records where a batch has ended, unless a reader has gone elsewhere since it began.
func (s *smallFiles) advance(from, to names.Path) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.from == from {
		s.from = to
	}
}

// keepArrived is fetch.SmallFetch.Save.
func (s *smallFiles) keepArrived(_ context.Context, _ int, request *fetch.SmallFile, data []byte) error {
	s.arrivals.Add(1)
	s.endRequest(request, bytes.Clone(data))
	return nil
}

// noteLost is fetch.SmallFetch.Lost.
func (s *smallFiles) noteLost(request *fetch.SmallFile) error {
	s.endRequest(request, nil)
	return nil
}

func (s *smallFiles) endRequest(request *fetch.SmallFile, data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()

	f := s.pending[request]
	delete(s.pending, request)
	s.bytes -= f.Entry.Size
	s.arrived.add(int64(len(data)))
	f.data = data
	close(f.done)

	if data != nil { // without a source, all files of the listing would be lost in turn
		s.wakeIfDue()
	}
}

// keepRequesting passes files to batches until ctx ends.
func (d *dirCopy) keepRequesting(ctx context.Context, batches *fetch.SmallFetch) error {
	for chans.Await(ctx, d.small.wake) == nil {
		wanted, from := d.small.takeWanted()
		if err := batches.Put(ctx, wanted); err != nil {
			return err
		}
		if from == "" {
			continue
		}

		ahead, err := d.listAhead(ctx, from)
		if err != nil {
			return err
		}
		if err := d.requestAhead(ctx, batches, ahead); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// requestAhead first records the restriction of the files, which takes much longer for each by itself.
func (d *dirCopy) requestAhead(ctx context.Context, batches *fetch.SmallFetch, files []*fetch.SmallFile) error {
	if len(files) == 0 {
		return nil
	}

	ids := make([]content.ID, len(files))
	for i, f := range files {
		ids[i] = f.Entry.ID
	}
	d.rememberScope(d.dir.Scope, ids...)
	return batches.Put(ctx, files)
}

// needsDownload reports whether an entry is a small file that was not requested yet, and that this machine does not have.
func (d *dirCopy) needsDownload(ctx context.Context, e names.Entry) bool {
	op := d.opener
	if e.Kind != names.KindFile || !isSmall(e.Size) || d.small.wasRequested(e.ID) {
		return false
	}
	return !op.Book.Blocked("", e.ID) && op.cache.findEntry(e.ID) == nil && !op.IsLocal(ctx, e.ID)
}

// listAhead returns the next small files to request, beginning at a path of the listing.
func (d *dirCopy) listAhead(ctx context.Context, from names.Path) (batch []*fetch.SmallFile, _ error) {
	rest := d.dir
	rest.Path = from
	scanned := 0
	for e, err := range d.opener.readListing(ctx, rest, Options{}, listing.From) {
		if err != nil {
			return nil, err
		}

		scanned++
		hasRoom := true
		if d.needsDownload(ctx, e) {
			var request *fetch.SmallFile
			request, hasRoom = d.small.addAhead(e)
			if request != nil {
				batch = append(batch, request)
			}
		}

		if !hasRoom || scanned == scannedMax {
			d.small.advance(from, e.Path)
			return batch, nil
		}
	}

	d.small.advance(from, "")
	return batch, nil
}

package reader

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Reader reads the content that Library.Open has opened. Only ReadAt may be called from several goroutines at
// the same time.
type Reader struct {
	opener   *Opener
	ctx      context.Context // used for all reads, because io.Reader passes no context
	name     names.Name
	id       content.ID
	kind     names.Kind
	size     int64
	outboard *content.Outboard // nil if the content has only one chunk group
	origin   origin
	stallMax time.Duration

	isDocument bool // see Resolved.isDocument
	isWhole    bool // group has all data, and never changes

	here  LocalFile   // the content, if it is on this machine; otherwise nil
	entry *cacheEntry // the content in the cache; nil until first used

	at      int64  // position of the next Read
	inOrder int64  // number of groups read in order since the last Seek; guarded by entry.mu
	index   int64  // number of the chunk group in group; -1: none
	group   []byte // part of buf, or memory that other readers also read
	buf     *[content.GroupSize]byte
	closed  bool

	pool readerPool // internal readers for ReadAt

	plain  *io.SectionReader // the decrypted bytes of a sealed content; nil: it is not sealed
	sealed Plain             // from which plain reads
}

// Name returns the name of the content, or "". Size returns its verified size in bytes.
func (r *Reader) Name() names.Name { return r.name }
func (r *Reader) ID() content.ID   { return r.id }
func (r *Reader) Size() int64      { return r.size }

// Seek implements io.Seeker. It downloads nothing.
func (r *Reader) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekStart:
	case io.SeekCurrent:
		offset += r.at
	case io.SeekEnd:
		offset += r.size
	default:
		return 0, fmt.Errorf("seek %s: bad whence", r.id)
	}
	if offset < 0 {
		return 0, fmt.Errorf("seek %s: before its start", r.id)
	}
	r.at = offset
	return offset, nil
}

// Read implements io.Reader. It reads at most to the end of a chunk group.
func (r *Reader) Read(p []byte) (int, error) {
	if r.closed {
		return 0, fs.ErrClosed
	}
	if err := r.opener.Life.Err(); err != nil {
		return 0, err
	}
	if len(p) == 0 {
		return 0, nil
	}
	if r.at >= r.size {
		return 0, io.EOF
	}
	if r.plain != nil {
		n, err := r.plain.ReadAt(p, r.at)
		r.at += int64(n)
		if n > 0 {
			err = nil
		}
		return n, err
	}
	index := r.at / content.GroupSize
	if index != r.index {
		if err := r.loadGroup(index); err != nil {
			return 0, err
		}
	}
	n := copy(p, r.group[r.at-index*content.GroupSize:])
	r.at += int64(n)
	return n, nil
}

// Close ends the downloads for r. Later reads return fs.ErrClosed. Close may be called twice.
func (r *Reader) Close() error {
	if r.closed {
		return nil
	}
	r.closed = true
	if r.sealed != nil {
		return r.sealed.Close()
	}
	r.pool.close()
	if r.here != nil {
		r.here.Close()
	}
	if r.buf != nil {
		disk.GroupBuffers.Put(r.buf)
	}
	if e := r.entry; e != nil {
		e.mu.Lock()
		delete(e.readers, r)
		e.requestWantedGroups()
		e.mu.Unlock()
		r.opener.cache.releaseEntry(e)
	}
	return nil
}

func (r *Reader) loadGroup(index int64) error {
	key := groupOfContent{r.id, index}
	if r.isDocument {
		if group, isKept := r.opener.documents.find(key); isKept {
			r.group = group
			r.index = index
			return nil
		}
	}

	if r.buf == nil {
		r.buf = disk.GroupBuffers.Get().(*[content.GroupSize]byte)
	}
	last := r.index
	r.index = -1
	if r.here != nil && !r.readGroupFromLocalFile(index) {
		r.here.Close()
		r.here = nil // the file has changed, so read the content from other peers
	}
	if r.here == nil {
		if err := r.fetchGroup(index, index == last+1); err != nil {
			return err
		}
	}

	r.group = r.buf[:content.GroupLen(r.size, index)]
	r.index = index
	if r.isDocument {
		r.opener.documents.keep(key, r.group, r.size)
	}
	return nil
}

func (r *Reader) readGroupFromLocalFile(index int64) (intact bool) {
	if err := r.here.ReadGroup(index, r.buf); err != nil {
		return false
	}
	return disk.VerifyGroup(r.id, r.outboard, index, r.buf[:content.GroupLen(r.size, index)]) == nil
}

// joinCacheEntry registers r as a reader of the cached content, and waits until the size is known.
func (r *Reader) joinCacheEntry() error {
	e, err := r.opener.cache.acquireEntry(r.id)
	if err != nil {
		return err
	}
	r.entry = e
	e.loadMetadata()
	e.addOriginAndRestrict(r.origin)
	e.mu.Lock()
	if e.about.Kind == "" {
		e.about.Kind = r.kind
		e.about.Name = r.name
	}
	e.readers[r] = -1
	e.mu.Unlock()
	if err := e.downloadUntil(r.ctx, r.stallMax, func() bool { return e.live != nil }); err != nil {
		return err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	r.size = e.live.Size()
	r.outboard = e.live.Outboard()
	return nil
}

// fetchGroup reads a chunk group into buf: from the cache, from a running download of this peer, or from other
// peers.
func (r *Reader) fetchGroup(index int64, sequential bool) error {
	if r.entry == nil {
		if err := r.joinCacheEntry(); err != nil {
			return err
		}
	}
	e := r.entry
	e.mu.Lock()
	r.inOrder++
	if !sequential {
		r.inOrder = 0
	}
	e.readers[r] = index
	e.requestWantedGroups()
	e.mu.Unlock()
	for {
		if e.readGroup(index, r.buf) != nil || r.readFromDownload(index) {
			return nil
		}
		err := e.downloadUntil(r.ctx, r.stallMax, func() bool { return e.live.HasGroup(index) })
		if err != nil {
			return err
		}
	}
}

func (r *Reader) readFromDownload(index int64) (found bool) {
	t := r.opener.Engine.Transfers.Find(r.id)
	if t == nil {
		return false
	}
	defer t.Release()
	if t.OnDemand || t.Size() != r.size || !t.HasGroup(index) {
		return false
	}
	_, err := t.Read(index, r.buf)
	return err == nil
}

func (e *cacheEntry) addOriginAndRestrict(h origin) {
	e.mu.Lock()
	e.origin = e.origin.mergedWith(h)
	e.mu.Unlock()
	e.restrictTo(h.Scope)
}

// downloadUntil lets a session download the content until isReady returns true. isReady is called with e.mu
// held. If the session fails, downloadUntil returns the session's error. The exception is a session that was
// running before the call, because it may not know the sources of this reader. Another session is then joined
// or started.
func (e *cacheEntry) downloadUntil(ctx context.Context, stall time.Duration, isReady func() bool) error {
	stalled := time.After(stall)
	e.mu.Lock()
	e.waiting++
	earlier := e.session
	e.mu.Unlock()
	defer func() {
		e.mu.Lock()
		e.waiting--
		e.mu.Unlock()
	}()
	for {
		e.mu.Lock()
		if isReady() {
			e.mu.Unlock()
			return nil
		}
		s, err := e.ensureSession()
		changed := e.changed.Next()
		e.mu.Unlock()
		if err != nil {
			return err
		}
		select {
		case <-changed:
		case <-s.done:
			if s.err != nil && s != earlier {
				return s.err
			}
		case <-stalled:
			return errStalledAt(e.id, stall)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Times returns two functions. of(path) returns the modification time that the publisher recorded for a file
// in the directory m, or the zero time if it is unknown. Call it for the files in the order of ReadResolved. If
// m is a file, of() returns the time of m for any path. The caller must call end() afterwards.
func (op *Opener) Times(m Resolved) (of func(names.Path) time.Time, end func()) {
	unknown := func(names.Path) time.Time { return time.Time{} }
	r, ok := op.findOwnShare(m)
	if !ok {
		return unknown, func() {}
	}
	if r.Kind != names.KindDir {
		f, known, err := op.Catalog.File(r.Key, r.Path)
		if err != nil || !known {
			return unknown, func() {}
		}
		return func(names.Path) time.Time { return time.Unix(0, f.Identity.Mtime) }, func() {}
	}
	f, err := op.Listings.Open(r.Attrs)
	if err != nil {
		return unknown, func() {}
	}
	return walkTimes(listing.SeekAttrs(f), f)
}

// PoolMax is how many calls of ReadAt on one Reader run at the same time; further calls wait. Each call
// reads ahead from its position, and keeps a chunk group in memory.
const PoolMax = 8

// readerPool has the internal readers with which ReadAt reads at several positions. The zero value has none yet.
type readerPool struct {
	life node.Lifetime // ends when the Reader is closed

	mu   sync.Mutex
	free []*Reader  // guarded by mu: internal readers that are not in use, the most recently used last
	busy int        // guarded by mu: number of internal readers in use
	left chans.Bell // guarded by mu: signals that an internal reader is no longer in use
}

// ReadAt implements io.ReaderAt. Unlike Read, it may be called from several goroutines at the same time, also
// together with Read. Close interrupts it. It is as fast as Read if it continues where an earlier ReadAt has
// ended.
func (r *Reader) ReadAt(p []byte, offset int64) (n int, err error) {
	if offset < 0 {
		return 0, fmt.Errorf("read %s at %d: before its start", r.id, offset)
	}
	if err := r.opener.Life.Err(); err != nil {
		return 0, err
	}
	if r.plain != nil {
		return r.plain.ReadAt(p, offset)
	}
	defer func() {
		if errors.Is(err, node.ErrClosed) && r.opener.Life.Err() == nil {
			err = fs.ErrClosed // r was closed, but this peer was not
		}
	}()
	ctx, end, err := r.pool.life.Use(r.ctx)
	if err != nil {
		return 0, err
	}
	defer end(&err)
	if offset >= r.size && len(p) > 0 {
		return 0, io.EOF
	}
	if r.isWhole && len(p) == 0 {
		return 0, nil
	}
	if r.isWhole {
		return bytes.NewReader(r.group).ReadAt(p, offset)
	}

	place, err := r.acquireReaderForGroup(ctx, offset/content.GroupSize)
	if err != nil {
		return 0, err
	}
	defer r.pool.releaseReader(place)
	place.ctx = ctx
	place.at = offset
	n, err = io.ReadFull(place, p)
	if err == io.ErrUnexpectedEOF {
		err = io.EOF
	}
	return n, err
}

// acquireReaderForGroup returns an internal reader for a chunk group. It prefers a reader whose position is in this
// chunk group or in the one before it.
func (r *Reader) acquireReaderForGroup(ctx context.Context, index int64) (*Reader, error) {
	s := &r.pool
	for {
		s.mu.Lock()
		i := slices.IndexFunc(s.free, func(f *Reader) bool { return f.index == index || f.index == index-1 })
		if i < 0 && s.busy+len(s.free) >= PoolMax && len(s.free) > 0 {
			i = 0
		}
		if i >= 0 {
			place := s.free[i]
			s.free = slices.Delete(s.free, i, i+1)
			s.busy++
			s.mu.Unlock()
			return place, nil
		}
		if s.busy < PoolMax {
			s.busy++
			s.mu.Unlock()
			place, err := r.opener.openContent(ctx, Resolved{Name: r.name, ID: r.id, Kind: r.kind, Size: r.size, origin: r.origin}, Options{StallMax: r.stallMax})
			if err != nil {
				s.releaseReader(nil)
			}
			return place, err
		}
		left := s.left.Next()
		s.mu.Unlock()
		if chans.Await(ctx, left) != nil {
			return nil, context.Cause(ctx)
		}
	}
}

// releaseReader makes an internal Reader available to other calls. The argument is nil if the Reader could
// not be opened.
func (p *readerPool) releaseReader(place *Reader) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy--
	if place != nil {
		p.free = append(p.free, place)
	}
	p.left.Ring()
}

func (p *readerPool) close() error {
	return p.life.Close(func() error {
		for _, place := range p.free {
			place.Close()
		}
		return nil
	})
}

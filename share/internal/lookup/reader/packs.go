package reader

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/packs"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/seal"
)

const (
	// recentGroups is how many chunk groups stay in memory. Neighboring files lie anywhere in a few packs.
	recentGroups = 4 * packs.PackSize / content.GroupSize
	// wholePackAt is the download that takes all the rest of a pack. Reading one file needs fewer.
	wholePackAt = 5
	// bulkReadFrom is the number of chunk groups from which a reader may count as reading whole packs.
	bulkReadFrom = packs.PackSize / content.GroupSize
	// packDownloadsMax keeps the packs that are on their way within the smallest cache.
	packDownloadsMax = CacheMaxMin / packs.PackSize / 2
)

// packFiles reads the packs of one sealed directory, from this machine or through the cache. A version has many packs, and is read
// out of order. So it has one set of sources for all of them, in place of a session for each.
type packFiles struct {
	opener  *Opener
	life    node.Lifetime
	ctx     context.Context // of all reads, because io.ReaderAt passes none
	stop    context.CancelFunc
	dir     Resolved
	stall   time.Duration
	listing *Reader
	recent  *lru.Cache[groupOfPack, []byte]
	slots   chan struct{} // one token for each running download
	ahead   aheadQueue

	// These count the different chunk groups that were downloaded, and those of them that were read.
	downloaded, used atomic.Int64

	mu      sync.Mutex
	byName  map[packs.Name]*packFile // guarded by mu
	sources *fetch.SourceSet         // guarded by mu; nil until the first download
}

type groupOfPack struct {
	pack  packs.Name
	index int64
}

type packFile struct {
	// turn has a token while the pack is read or downloaded. It guards the other fields. A mutex would stop virtual time.
	turn      chan struct{}
	entry     names.Entry // zero until it was looked up
	isRemote  bool        // this machine does not have it intact
	downloads int
	failure   error // of the last download that has failed
	failedAt  time.Time
	lost      map[int64]bool // chunk groups that no member has
	unused    map[int64]bool // chunk groups that were downloaded, and not read yet
}

func (op *Opener) openPackFiles(ctx context.Context, dir Resolved, o Options) (*packFiles, error) {
	list, err := op.openListing(ctx, dir, o)
	if err != nil {
		return nil, err
	}

	p := &packFiles{opener: op, dir: dir, stall: o.stallMax(), listing: list, byName: map[packs.Name]*packFile{}}
	p.recent, _ = lru.New[groupOfPack, []byte](recentGroups) // the size is valid
	p.slots = make(chan struct{}, packDownloadsMax)
	p.ctx, p.stop = op.Life.Within(ctx)
	return p, nil
}

// close interrupts the reads, and waits for them.
func (p *packFiles) close() error {
	p.stop()
	return p.life.Close(func() error {
		p.ahead.workers.Wait()
		if p.sources != nil {
			p.sources.Close()
		}
		return p.listing.Close()
	})
}

// read is a packs.ReadFunc.
func (p *packFiles) read(name packs.Name, offset int64, b []byte) error {
	last := (offset + int64(len(b)) - 1) / content.GroupSize
	for len(b) > 0 {
		index := offset / content.GroupSize
		group, isRecent := p.recent.Get(groupOfPack{name, index})
		if !isRecent {
			var err error
			group, err = p.loadGroup(name, content.Span{First: index, Count: last + 1 - index})
			if err != nil {
				return err
			}
		}

		rest := group[min(int(offset%content.GroupSize), len(group)):]
		if len(rest) == 0 {
			return errShortPack(name)
		}
		n := copy(b, rest)
		b = b[n:]
		offset += int64(n)
	}
	return nil
}

func errShortPack(name packs.Name) error {
	return fmt.Errorf("%w: pack %s is missing or too short", seal.ErrDamaged, name.Path())
}

// loadGroup returns the first chunk group of a span. The others will be needed next.
func (p *packFiles) loadGroup(name packs.Name, span content.Span) (_ []byte, err error) {
	ctx, end, err := p.life.Use(p.ctx)
	if err != nil {
		return nil, err
	}
	defer end(&err)

	asked := time.Now()
	f := p.findOrAddPack(name)
	if err := chans.Send(ctx, f.turn, struct{}{}); err != nil {
		return nil, err
	}
	defer func() { <-f.turn }()

	key := groupOfPack{name, span.First}
	if group, isRecent := p.recent.Get(key); isRecent { // another goroutine has just loaded it
		return group, nil
	}

	if f.failedAt.After(asked) { // this read has waited for that download, and shall not wait as long again
		return nil, f.failure
	}
	if err := p.lookUpPack(f, name, span); err != nil {
		return nil, err
	}

	buf := new([content.GroupSize]byte)
	f.isRemote = f.isRemote || !p.readLocalGroup(ctx, f.entry, span.First, buf)
	if f.isRemote {
		if err := p.readRemoteGroup(ctx, f, span, buf); err != nil {
			return nil, err
		}
	}

	group := buf[:content.GroupLen(f.entry.Size, span.First)]
	p.recent.Add(key, group)
	return group, nil
}

// lookUpPack sets f.entry, and checks that the pack has a span.
func (p *packFiles) lookUpPack(f *packFile, name packs.Name, span content.Span) error {
	if f.entry.ID.IsZero() {
		size := p.listing.Size()
		e, _, err := listing.Find(io.NewSectionReader(p.listing, 0, size), size, name.Path())
		if err != nil {
			return err
		}
		f.entry = e
	}

	if f.entry.Path != name.Path() || f.entry.Size > packs.PackSize || !span.In(f.entry.Size) {
		return errShortPack(name)
	}
	return nil
}

func (p *packFiles) findOrAddPack(name packs.Name) *packFile {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.byName[name] == nil {
		p.byName[name] = &packFile{lost: map[int64]bool{}, unused: map[int64]bool{}, turn: make(chan struct{}, 1)}
	}
	return p.byName[name]
}

func (p *packFiles) readLocalGroup(ctx context.Context, pack names.Entry, index int64, buf *[content.GroupSize]byte) (isRead bool) {
	h, err := p.opener.Local(ctx, pack.ID)
	if err != nil {
		return false
	}
	defer h.Close()
	return h.Size() == pack.Size && h.ReadGroup(index, buf) == nil
}

// acquireEntry returns the cache entry of a pack, which the caller must release.
func (p *packFiles) acquireEntry(f *packFile) (*cacheEntry, error) {
	e, err := p.opener.cache.acquireEntry(f.entry.ID)
	if err != nil {
		return nil, err
	}

	e.loadMetadata()
	if e.hasOtherSize(f.entry.Size) {
		p.opener.cache.releaseEntry(e)
		return nil, report.ErrSizeInListing
	}
	return e, nil
}

func (p *packFiles) readRemoteGroup(ctx context.Context, f *packFile, span content.Span, buf *[content.GroupSize]byte) error {
	e, err := p.acquireEntry(f)
	if err != nil {
		return err
	}
	defer p.opener.cache.releaseEntry(e)

	for e.readGroup(span.First, buf) == nil { // a small cache may have dropped it again
		if f.lost[span.First] {
			return errLostPart
		}
		if err := p.downloadAtLeast(ctx, f, e, span); err != nil {
			return err
		}
	}

	if f.unused[span.First] {
		delete(f.unused, span.First)
		p.used.Add(1)
	}
	return nil
}

// readsWholePacks reports whether nearly all that was downloaded was also read. Each part of a pack would then cost round trips in vain.
func (p *packFiles) readsWholePacks() bool {
	used := p.used.Load()
	return used >= bulkReadFrom && 8*used >= 7*p.downloaded.Load()
}

// countDownload is called before a span of a pack is downloaded into its cache entry.
func (p *packFiles) countDownload(f *packFile, e *cacheEntry, span content.Span) {
	for i := span.First; i < span.End(); i++ {
		if !e.hasGroup(i) && !f.unused[i] {
			f.unused[i] = true
			p.downloaded.Add(1)
		}
	}
}

func (e *cacheEntry) hasGroup(index int64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.live != nil && e.live.HasGroup(index)
}

// downloadAtLeast downloads spans of a pack, or all of it. Chunk groups that the members lack are marked as lost, and are no error.
func (p *packFiles) downloadAtLeast(ctx context.Context, f *packFile, e *cacheEntry, spans ...content.Span) error {
	f.downloads++
	if f.downloads == wholePackAt || p.readsWholePacks() {
		spans = []content.Span{{Count: content.GroupCount(f.entry.Size)}}
	}
	for _, span := range spans {
		p.countDownload(f, e, span)
	}

	missing, err := p.download(ctx, e, f.entry.Size, spans)
	if err != nil && !p.isLostByMembers(err) {
		f.failure = err
		f.failedAt = time.Now()
		return err
	}

	for _, index := range missing {
		f.lost[index] = true
	}
	return nil
}

// errLostPart concerns only the files with that part.
var errLostPart = fmt.Errorf("%w: no member that is online has this part intact", seal.ErrDamaged)

// isLostByMembers reports whether the error of a download means that members have answered, but lack the data.
func (p *packFiles) isLostByMembers(err error) bool {
	live, _, _ := p.openSources().Current()
	isMember := func(s fetch.Source) bool { return s.Peer() != p.opener.Node.ID() }
	_, isHolder, _ := p.opener.Replica(p.dir.ID) // false after an error
	return errors.Is(err, report.ErrNotFound) && (isHolder || slices.ContainsFunc(live, isMember))
}

func (e *cacheEntry) hasOtherSize(size int64) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.live != nil && e.live.Size() != size
}

// download puts spans of a pack into the cache. With an error, it returns the chunk groups that have not arrived.
func (p *packFiles) download(ctx context.Context, e *cacheEntry, size int64, spans []content.Span) (missing []int64, _ error) {
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}

	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	stalled := time.AfterFunc(p.stall, func() {
		end(errStalledAt(e.id, p.stall))
	})
	defer stalled.Stop()

	sink := &spanSink{cacheEntry: e, onGroup: func() { stalled.Reset(p.stall) }, onEnd: func() { end(errIdle) }}
	for _, span := range spans {
		for i := span.First; i < span.End(); i++ {
			sink.missing = append(sink.missing, i)
		}
	}

	sources := p.openSources()
	f := &fetch.Fetch{Sources: sources, Meter: sources.Meter, Dials: p.ctx, ID: e.id, Size: size, TrustsSize: true, Sink: sink, OnDemand: true}
	f.Opened = func() {
		sink.dropMissing(f.Have.Has)
		f.Focus(spans)
	}

	_, err := f.Run(ctx)
	switch cause := context.Cause(ctx); {
	case cause == errIdle:
		return nil, nil
	case cause != nil:
		return nil, cause
	}
	return sink.missing, err
}

func (p *packFiles) openSources() *fetch.SourceSet {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sources != nil {
		return p.sources
	}

	p.sources = p.opener.Engine.NewSourceSet(report.NewMeter(nil, report.PhaseLocal), fetch.SourceOptions{})
	searchSources(p.ctx, p.sources, p.dir.ID, p.dir.peers)
	return p.sources
}

// spanSink is a cache entry that reports when it has got its spans.
type spanSink struct {
	*cacheEntry
	onGroup, onEnd func()

	waitMu  sync.Mutex
	missing []int64 // guarded by waitMu
}

func (s *spanSink) Write(index int64, data []byte) error {
	if err := s.cacheEntry.Write(index, data); err != nil {
		return err
	}
	s.onGroup()
	s.dropMissing(func(i int64) bool { return i == index })
	return nil
}

func (s *spanSink) dropMissing(isThere func(index int64) bool) {
	s.waitMu.Lock()
	defer s.waitMu.Unlock()
	s.missing = slices.DeleteFunc(s.missing, isThere)
	if len(s.missing) == 0 {
		s.onEnd()
	}
}

package reader

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"golang.org/x/sync/errgroup"
)

// An archive, a file manager and fs.WalkDir open one file after the other. A session for each would search and dial again. So once
// readers have opened a few files of a directory, it counts as being copied, and gets one set of sources.
//
// That is only a shortcut. After any failure the copy ends, and the file gets a session with sources of its own.

const (
	// copyingFrom is the number of different files from which a directory counts as being copied.
	copyingFrom = 4
	// dirCopiesMax limits the directories that are watched or copied. A further one replaces the least recently used.
	dirCopiesMax = 4
	// arrivalWait is how long a reader waits while no small file arrives. A session can then ask two sources at once.
	arrivalWait = 5 * time.Second
)

// dirCopies records from which directories readers have lately downloaded files. The zero value is ready, and safe for concurrent use.
type dirCopies struct {
	mu     sync.Mutex
	recent []*openedDir // the most recently used last
}

type openedDir struct {
	id    content.ID
	at    time.Time    // when a file was last opened
	files []content.ID // the first ones that were opened
	copy  *dirCopy     // nil before copyingFrom files
}

// find returns the running copy of a directory, or nil.
func (dc *dirCopies) find(dir content.ID) *dirCopy {
	dc.mu.Lock()
	defer dc.mu.Unlock()

	for _, d := range dc.recent {
		if d.id == dir && d.copy != nil && d.copy.ctx.Err() == nil {
			return d.copy
		}
	}
	return nil
}

// isRequested reports whether a running copy has requested the file m.
func (dc *dirCopies) isRequested(m Resolved) bool {
	d := dc.find(m.within)
	return d != nil && m.entry != "" && d.small.has(m.ID)
}

// noteOpened counts a file of a directory, and returns the copy of that directory, or nil. It calls begin if the copy is due.
func (dc *dirCopies) noteOpened(m Resolved, begin func() *dirCopy) *dirCopy {
	dc.mu.Lock()
	defer dc.mu.Unlock()

	d := dc.moveToEnd(m.within)
	hasEnded := d.copy != nil && d.copy.ctx.Err() != nil
	wasLeft := d.copy == nil && time.Since(d.at) > sessionIdle
	if hasEnded || wasLeft {
		*d = openedDir{id: d.id}
	}
	d.at = time.Now()

	if d.copy == nil && !slices.Contains(d.files, m.ID) {
		d.files = append(d.files, m.ID)
	}
	if d.copy == nil && len(d.files) >= copyingFrom {
		d.copy = begin()
	}
	return d.copy
}

// The caller holds dc.mu.
func (dc *dirCopies) moveToEnd(id content.ID) *openedDir {
	d := &openedDir{id: id}
	if i := slices.IndexFunc(dc.recent, func(other *openedDir) bool { return other.id == id }); i >= 0 {
		d = dc.recent[i]
		dc.recent = slices.Delete(dc.recent, i, i+1)
	}

	if len(dc.recent) == dirCopiesMax {
		if oldest := dc.recent[0].copy; oldest != nil {
			oldest.stop()
		}
		dc.recent = slices.Delete(dc.recent, 0, 1)
	}
	dc.recent = append(dc.recent, d)
	return d
}

// forget frees the memory of a copy that has ended.
func (dc *dirCopies) forget(ended *dirCopy) {
	dc.mu.Lock()
	defer dc.mu.Unlock()
	dc.recent = slices.DeleteFunc(dc.recent, func(d *openedDir) bool { return d.copy == ended })
}

// dirCopy has the sources and the small files of a directory that is being copied.
type dirCopy struct {
	opener  *Opener
	dir     Resolved
	ctx     context.Context
	stop    context.CancelFunc
	options fetch.SourceOptions
	sources *fetch.SourceSet
	small   *smallFiles

	life   node.Lifetime // of the sessions that use sources
	users  atomic.Int64  // these sessions, and the readers that wait for a small file
	isUsed atomic.Bool   // a file was opened since awaitIdle has last looked
}

// readIfCopying is called for each file that is not on this machine. It returns the data of a small file in a directory that is
// being copied.
func (op *Opener) readIfCopying(ctx context.Context, m Resolved, stall time.Duration) (data []byte, isRead bool, _ error) {
	if m.entry == "" || m.Kind != names.KindFile || m.Size < 0 {
		return nil, false, nil
	}
	if m.Size == 0 && content.VerifyData(m.ID, nil) == nil {
		return nil, true, nil
	}
	if op.copies.find(m.within) == nil && op.cache.ensureIndexLoaded() != nil {
		return nil, false, nil // joinCacheEntry reports it
	}
	if op.cache.findEntry(m.ID) != nil && !op.copies.isRequested(m) {
		return nil, false, nil
	}

	d := op.copies.noteOpened(m, func() *dirCopy { return op.beginCopy(m) })
	if d == nil || d.options != op.chooseSourceOptions(m.Scope, m.offered) {
		return nil, false, nil
	}
	d.isUsed.Store(true)
	for _, p := range m.peers {
		d.sources.TryPeer(d.ctx, p)
	}

	if !isSmall(m.Size) {
		return nil, false, nil
	}
	return d.readSmallFile(ctx, m, min(stall, arrivalWait))
}

// findDocumentOfCopy returns the size of the listing or the times of a directory that is being copied, if they are in memory. Each
// request of the drive opens both.
func (op *Opener) findDocumentOfCopy(m Resolved) (size int64, isKnown bool) {
	if !m.isDocument {
		return 0, false
	}

	d := op.copies.find(cmp.Or(m.within, m.ID))
	if d == nil || d.options != op.chooseSourceOptions(m.Scope, m.offered) {
		return 0, false
	}
	return op.documents.findSize(m.ID)
}

// beginCopy starts the copy of the directory that has this file. It returns nil after Opener.Close.
func (op *Opener) beginCopy(file Resolved) *dirCopy {
	d := &dirCopy{opener: op, dir: Resolved{ID: file.within, Kind: names.KindDir, origin: file.origin}, small: newSmallFiles()}
	d.dir.within = content.ID{}
	d.ctx, d.stop = context.WithCancel(op.cache.ctx)
	d.options = op.chooseSourceOptions(file.Scope, file.offered)
	d.sources = op.Engine.NewSourceSet(report.NewMeter(nil, report.PhaseLocal), d.options)

	searchSources(d.ctx, d.sources, d.dir.ID, d.dir.peers) // before any session can find the set without sources
	d.sources.SearchDHT(d.ctx, d.dir.ID)
	if op.cache.start(d.run) != nil {
		d.sources.Close()
		return nil
	}
	return d
}

func (d *dirCopy) run() {
	batches := fetch.NewSmallFetch(d.sources)
	batches.Save = d.small.keepArrived
	batches.Lost = d.small.noteLost

	g, ctx := errgroup.WithContext(d.ctx)
	g.Go(func() error { return batches.Run(ctx) })
	g.Go(func() error { return d.keepRequesting(ctx, batches) })
	g.Go(func() error { return d.awaitIdle(ctx) })
	g.Wait() // the session of a file finds the same error, and reports it

	d.stop()
	d.opener.copies.forget(d)
	d.life.Close(func() error { return nil })
	d.sources.Close()
}

// awaitIdle returns errIdle when the copy was not used for sessionIdle.
func (d *dirCopy) awaitIdle(ctx context.Context) error {
	used := time.Now()
	for tick := time.Tick(sessionIdle / 8); time.Since(used) < sessionIdle; {
		if err := chans.Await(ctx, tick); err != nil {
			return err
		}
		if d.isUsed.Swap(false) || d.users.Load() > 0 {
			used = time.Now()
		}
	}
	return errIdle
}

// lendSources calls download, which uses d.sources. The end of the copy interrupts it.
func (d *dirCopy) lendSources(ctx context.Context, download func(context.Context) error) (err error) {
	lent, end, err := d.life.Use(ctx)
	if err != nil {
		return err
	}
	defer end(&err)
	d.users.Add(1)
	defer d.users.Add(-1)

	err = download(lent)
	if err != nil && ctx.Err() == nil {
		d.stop()
	}
	return err
}

// readSmallFile waits for the data of m, as long as files of the directory arrive.
func (d *dirCopy) readSmallFile(ctx context.Context, m Resolved, patience time.Duration) (data []byte, isRead bool, _ error) {
	d.users.Add(1)
	defer d.users.Add(-1)

	f := d.small.want(names.Entry{Path: m.entry, Kind: names.KindFile, ID: m.ID, Size: m.Size})
	for {
		arrivals := d.small.arrivals.Load()
		select {
		case <-f.done:
			if f.data == nil {
				d.stop()
				return nil, false, nil
			}
			d.rememberScope(m.Scope, m.ID) // the scope of its batch may have been unknown, or wider
			return f.data, true, nil
		case <-d.ctx.Done():
			return nil, false, nil
		case <-ctx.Done():
			return nil, false, context.Cause(ctx)
		case <-time.After(patience):
		}

		if d.small.arrivals.Load() == arrivals {
			d.stop()
		}
	}
}

// rememberScope records the restriction of the directory for files in it, as cacheEntry.restrictTo does. told may be nil.
func (d *dirCopy) rememberScope(told *report.Scope, ids ...content.ID) {
	scope := d.opener.Access.AsReceivedHere(told)
	if e := d.opener.cache.findEntry(d.dir.ID); e != nil {
		e.mu.Lock()
		scope = report.Both(scope, e.about.Scope)
		e.mu.Unlock()
	}

	if scope != nil {
		d.opener.Access.RememberRead(*scope, ids...)
	}
}

package reader

import (
	"context"
	"io"
	"iter"
	"maps"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/packs"
)

const (
	// aheadFrom is how much of a file is read before its next parts are downloaded ahead. A look at its head needs less.
	aheadFrom = 2 << 20
	// aheadFactor limits what is downloaded ahead to a multiple of what was read.
	aheadFactor = 8
	// aheadBytesMax spans many packs, because the parts of one pack lie scattered over several times its size.
	aheadBytesMax = 16 * packs.PackSize
	// aheadWorkers leaves one download for the parts that a reader waits for.
	aheadWorkers = packDownloadsMax - 1
	// aheadQueueMax is the number of packs that wait. Further ones are downloaded when they are read.
	aheadQueueMax = 256
)

// largeFile is a file of a sealed version. While it is read, its next parts are downloaded.
type largeFile struct {
	version *Packed
	link    packs.Link
	plain   io.ReaderAt

	mu   sync.Mutex
	plan aheadPlan // guarded by mu
}

func (f *largeFile) ReadAt(b []byte, offset int64) (int, error) {
	files := f.version.files
	if files.hasDownloaded() {
		f.mu.Lock()
		from, to := f.plan.advance(offset, int64(len(b)), min(aheadBytesMax, files.opener.cache.quota.Load()/4))
		f.mu.Unlock()

		if from < to {
			files.downloadAhead(f.version.Tree.FindParts(f.link, from, to))
		}
	}
	return f.plain.ReadAt(b, offset)
}

// aheadPlan decides which bytes of a file are downloaded before they are read.
type aheadPlan struct {
	read  int64 // bytes since the last jump
	start int64 // of the first read since the last jump
	end   int64 // of what was read or planned since then
}

// advance records a read, and returns the bytes that shall be downloaded now. It returns them in large steps, so that most packs
// need one download.
func (p *aheadPlan) advance(offset, length, reachMax int64) (from, to int64) {
	if offset < p.start || offset > p.end {
		*p = aheadPlan{start: offset}
	}
	p.read += length
	from = max(p.end, offset)
	p.end = max(p.end, offset+length)

	reach := min(aheadFactor*p.read, reachMax)
	if p.read < aheadFrom || p.end >= offset+length+reach/2 {
		return 0, 0
	}
	p.end = offset + length + reach
	return from, p.end
}

// aheadQueue has the packs of one version that will be read soon.
type aheadQueue struct {
	begin   sync.Once
	waiting chan wantedPack
	workers sync.WaitGroup
}

type wantedPack struct {
	name   packs.Name
	groups map[int64]bool
}

// groupByPack returns the chunk groups that have the parts, with the pack of the first part first.
func groupByPack(parts iter.Seq[packs.Link]) (list []wantedPack) {
	byName := map[packs.Name]wantedPack{}
	for part := range parts {
		pack, isListed := byName[part.Pack]
		if !isListed {
			pack = wantedPack{part.Pack, map[int64]bool{}}
			byName[part.Pack] = pack
			list = append(list, pack)
		}

		last := int64(part.Offset+part.Length-1) / content.GroupSize
		for i := int64(part.Offset) / content.GroupSize; i <= last; i++ {
			pack.groups[i] = true
		}
	}
	return list
}

// listSpans joins neighbouring chunk groups.
func (w wantedPack) listSpans() (spans []content.Span) {
	for _, i := range slices.Sorted(maps.Keys(w.groups)) {
		if len(spans) == 0 || spans[len(spans)-1].End() != i {
			spans = append(spans, content.Span{First: i})
		}
		spans[len(spans)-1].Count++
	}
	return spans
}

// hasDownloaded is false as long as this machine has had all that was read.
func (p *packFiles) hasDownloaded() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sources != nil
}

// downloadAhead queues the parts, and does not wait for them.
func (p *packFiles) downloadAhead(parts iter.Seq[packs.Link]) {
	_, end, err := p.life.Use(p.ctx)
	if err != nil {
		return
	}
	defer end(&err)

	p.ahead.begin.Do(func() {
		p.ahead.waiting = make(chan wantedPack, aheadQueueMax)
		for range aheadWorkers {
			p.ahead.workers.Go(p.downloadQueuedPacks)
		}
	})

	for _, pack := range groupByPack(parts) {
		select {
		case p.ahead.waiting <- pack:
		default:
		}
	}
}

func (p *packFiles) downloadQueuedPacks() {
	for {
		select {
		case pack := <-p.ahead.waiting:
			p.downloadWanted(p.ctx, pack) // the read of a missing part reports the error
		case <-p.ctx.Done():
			return
		}
	}
}

func (p *packFiles) downloadWanted(ctx context.Context, pack wantedPack) error {
	f := p.findOrAddPack(pack.name)
	if err := chans.Send(ctx, f.turn, struct{}{}); err != nil {
		return err
	}
	defer func() { <-f.turn }()

	spans := pack.listSpans()
	if err := p.lookUpPack(f, pack.name, spans[len(spans)-1]); err != nil {
		return err
	}
	if !f.isRemote {
		if local, err := p.opener.Local(ctx, f.entry.ID); err == nil {
			local.Close()
			return nil
		}
	}

	e, err := p.acquireEntry(f)
	if err != nil {
		return err
	}
	defer p.opener.cache.releaseEntry(e)

	maps.DeleteFunc(pack.groups, func(i int64, _ bool) bool { return f.lost[i] || e.hasGroup(i) })
	if len(pack.groups) == 0 {
		return nil
	}
	return p.downloadAtLeast(ctx, f, e, pack.listSpans()...)
}

package reader

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

const (
	// A reader waits only briefly for dates, because it can do without them.
	datesWait  = 3 * time.Second
	timesStall = 10 * time.Second
)

// WithDates returns r with the dates that FetchTimes needs. The peers may have the list of times.
func (r Resolved) WithDates(d report.Dates, peers ...peer.AddrInfo) Resolved {
	r.origin = r.origin.mergedWith(origin{peers: peers})
	r.dates = d
	return r
}

func readCandidateDates(c resolve.Candidate) report.Dates {
	m, _ := manifest.Open(c.Envelope, time.Now()) // a pin has no manifest
	signed := report.DatesOf(m)
	pinned := c.Original()
	return report.Dates{List: cmp.Or(pinned.Attrs, signed.List), Time: cmp.Or(pinned.Modified, signed.Time)}
}

// FindDates asks the sources of the ID in w for its manifest. The result is zero if there is none.
func (op *Opener) FindDates(ctx context.Context, w names.What, peers []peer.AddrInfo) report.Dates {
	ctx, cancel := context.WithTimeout(ctx, datesWait)
	defer cancel()
	if m, ok := op.Resolver.FindManifest(ctx, w, peers); ok && m.ID == w.ID {
		return report.DatesOf(m)
	}
	return report.Dates{}
}

// FetchTimes is like Times, but also knows the times that other peers have published, and those of files that Within
// has returned. If a file has no time, of returns the time of publishing.
func (op *Opener) FetchTimes(ctx context.Context, m Resolved) (of func(names.Path) time.Time, end func()) {
	if m.entry != "" {
		dir := Resolved{ID: m.within, Kind: names.KindDir, Size: -1, origin: m.origin}
		inDir, end := op.FetchTimes(ctx, dir)
		return func(names.Path) time.Time { return inDir(m.entry) }, end
	}
	published := m.dates.Time
	if m.sealed != nil {
		published = cmp.Or(m.sealed.Head.Original.Modified, m.sealed.Head.Made)
	}
	var recorded func(names.Path) time.Time
	if own, ok := op.findOwnShare(m); ok {
		published = cmp.Or(published, own.Share.Added)
		recorded, end = op.Times(m)
	} else {
		recorded, end = op.walkPublishedTimes(ctx, m)
	}
	return func(p names.Path) time.Time { return cmp.Or(recorded(p), published) }, end
}

// findOwnShare returns the record of this peer that has the times and modes of m.
func (op *Opener) findOwnShare(m Resolved) (_ catalog.Record, ok bool) {
	r, ok, _ := op.Catalog.FirstByID(m.ID) // after an error, the published times count
	return r, ok
}

// walkPublishedTimes downloads only those parts of the list of times that it needs.
func (op *Opener) walkPublishedTimes(ctx context.Context, m Resolved) (of func(names.Path) time.Time, end func()) {
	list, closer, err := op.openListOfTimes(ctx, m)
	if err != nil {
		return func(names.Path) time.Time { return time.Time{} }, func() {}
	}
	return walkTimes(listing.SeekAttrsIn(list), closer)
}

func (op *Opener) openListOfTimes(ctx context.Context, m Resolved) (*io.SectionReader, io.Closer, error) {
	o := Options{StallMax: timesStall}
	switch {
	case m.Kind != names.KindDir, m.sealed == nil && m.dates.List.IsZero():
		return nil, nil, report.ErrNotFound
	case m.sealed != nil:
		plain, err := op.OpenPlain(ctx, m.sealed, m.peers, o)
		if err != nil {
			return nil, nil, err
		}
		return plain.Attrs(), plain, nil
	}
	list := m.Within(names.Entry{ID: m.dates.List, Kind: names.KindFile, Size: -1})
	list.isDocument = true
	r, err := op.openContent(ctx, list, o)
	if err != nil {
		return nil, nil, err
	}
	return io.NewSectionReader(seekingReader{r}, 0, min(r.Size(), listing.SizeMax)), r, nil
}

// seekingReader reads at positions for a single goroutine. Reader.ReadAt would open further readers.
type seekingReader struct{ r *Reader }

func (s seekingReader) ReadAt(p []byte, offset int64) (int, error) {
	s.r.at = offset
	return io.ReadFull(s.r, p)
}

// walkTimes returns the results of Times for a walk through list.
func walkTimes(walk *listing.AttrsWalk, list io.Closer) (of func(names.Path) time.Time, end func()) {
	of = func(p names.Path) time.Time {
		if a := walk.Of(p); a.Path != "" {
			return a.Time()
		}
		return time.Time{}
	}
	return of, func() {
		walk.Stop()
		list.Close()
	}
}

package serve

import (
	"context"
	"io"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/lookup/search"
	"github.com/p2pshare/p2pshare/share/internal/store/access"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
)

// answerSearch answers one request with wire.OpSearch. A scan costs far more than a look at the index of words, so each has
// its own throttle, and a peer that is too busy to scan still answers from the index.
func (s *Server) answerSearch(ctx context.Context, w io.Writer, request wire.MetaRequest, from access.Asker) error {
	q := request.Query
	if q == nil {
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: "a search without a query"})
	}
	if err := q.Check(); err != nil {
		return wire.WriteLine(w, wire.MetaAnswer{End: true, Error: err.Error()})
	}
	to := from.Audiences() // before the turn, because this may wait for the asker
	end := wire.MetaAnswer{End: true}
	var scanned search.Scanned
	if request.Inside {
		var err error
		scanned, end.Inside, err = s.scanInTurn(ctx, *q, from, to)
		if err != nil {
			return err
		}
	}
	return s.searches.answerExclusively(ctx, w, func(w io.Writer) error {
		indexed, more, err := s.Catalog.SearchShares(*q, to, from.Allows, time.Now(), wire.MetaManifestsMax)
		if err != nil {
			return err
		}
		end.Partial = more || scanned.HasMore
		return s.writeSearchResults(w, slices.Concat(indexed, scanned.Named), scanned.Dirs, from, end)
	})
}

// scanMax is how long a scan for another peer may take. BenchmarkScan shows how many files that allows.
const scanMax = time.Second

// scanInTurn also returns the value for wire.MetaAnswer.Inside.
func (s *Server) scanInTurn(ctx context.Context, q names.Query, from access.Asker, to []catalog.Audience) (scanned search.Scanned, inside string, err error) {
	scan := search.Scan{Query: q, Listings: s.Files.Listings, Shares: s.listedShares(from, to),
		MayOpen: func(dir catalog.Record) bool { return !s.Access.WithholdsListing(dir, from) && s.Files.Servable(dir) },
		MayGet: func(dir catalog.Record, e names.Entry) bool {
			return !s.Book.Blocked("", e.ID) && !s.Access.WithholdsEntry(dir, e)
		}}
	hasRun := s.scans.runFairly(ctx, from.ID, func() {
		scanning, cancel := context.WithTimeout(ctx, scanMax)
		defer cancel()
		scanned, err = scan.Run(scanning)
	})
	switch {
	case !hasRun:
		return scanned, wire.InsideBusy, nil
	case scanned.IsUnfinished:
		return scanned, wire.InsidePart, nil
	}
	return scanned, wire.InsideAll, err
}

// listedShares yields the shares that the asker may list, newest first. It does not look at the disk.
func (s *Server) listedShares(from access.Asker, to []catalog.Audience) iter.Seq2[catalog.Record, error] {
	return func(yield func(catalog.Record, error) bool) {
		for before := catalog.NewestShare; ; {
			r, ok, err := s.Catalog.ListedBefore(to, before)
			if err != nil {
				yield(r, err)
			}
			if !ok {
				return
			}
			before = r.Key
			if isListedFor(r, from, time.Now()) && !s.Book.Blocked("", r.ID) && !yield(r, nil) {
				return
			}
		}
	}
}

// writeSearchResults writes the manifests of the directories and of the shares whose names match, and then the last line.
func (s *Server) writeSearchResults(w io.Writer, named []catalog.Record, dirs []search.ScannedDir, from access.Asker, end wire.MetaAnswer) error {
	var all []catalog.Record
	for _, dir := range dirs {
		hasNamesake, err := s.hasNamesake(dir.Record, from)
		if err != nil {
			return err
		}
		all = append(all, dir.Record)
		end.Dirs = append(end.Dirs, wire.DirOf(dir.ID, dir.Name, hasNamesake, dir.Entries))
	}
	for _, r := range named {
		switch {
		case slices.ContainsFunc(all, func(other catalog.Record) bool { return other.Key == r.Key }):
		case len(all) == wire.MetaManifestsMax:
			end.Partial = true
		case s.Files.Servable(r):
			all = append(all, r)
		}
	}
	for _, r := range all {
		if err := writeManifest(w, r, from); err != nil {
			return err
		}
	}
	return wire.WriteLine(w, end)
}

// hasNamesake reports whether a request for the name of r would also give the asker another share.
func (s *Server) hasNamesake(r catalog.Record, from access.Asker) (bool, error) {
	_, ok, err := s.Catalog.FindByName(r.Name.Digest(), func(other catalog.Record) bool { return other.ID != r.ID && from.Allows(other) })
	return ok, err
}

// fairThrottle is a throttle in whose queue each peer has at most one request, so that no peer can crowd out the others.
type fairThrottle struct {
	turns throttle

	mu     sync.Mutex
	queued map[peer.ID]chan struct{} // guarded by mu; a channel is closed when that peer's request leaves the throttle
}

func newFairThrottle() *fairThrottle {
	return &fairThrottle{turns: newThrottle(), queued: map[peer.ID]chan struct{}{}}
}

// runFairly is like throttle.runExclusively.
func (t *fairThrottle) runFairly(ctx context.Context, p peer.ID, fn func()) (ran bool) {
	ctx, cancel := context.WithTimeout(ctx, listWait)
	defer cancel()
	for earlier := t.enterQueue(p); earlier != nil; earlier = t.enterQueue(p) {
		if chans.Await(ctx, earlier) != nil {
			return false
		}
	}
	defer t.leaveQueue(p)
	return t.turns.runExclusively(ctx, fn)
}

// enterQueue returns nil if p has entered, and otherwise the channel of its earlier request.
func (t *fairThrottle) enterQueue(p peer.ID) (earlier <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	earlier = t.queued[p]
	if earlier == nil {
		t.queued[p] = make(chan struct{})
	}
	return earlier
}

func (t *fairThrottle) leaveQueue(p peer.ID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	close(t.queued[p])
	delete(t.queued, p)
}

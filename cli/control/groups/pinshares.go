package groups

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// A path that the user pins without sharing it gets a share of its own, from which the members copy it. This file ends these
// shares when no group needs them any more.

const (
	pinSharesSoon  = time.Second      // time between a pin and the first check of its share
	pinSharesAgain = 30 * time.Second // longest time between two checks
	pinSharesBatch = 50               // number of pins in one question to a group
)

// pinShares has the shares that exist only for pins.
type pinShares struct {
	added chan struct{} // capacity 1

	mu     sync.Mutex           // guards the fields below; also held while a share is ended
	byPath map[string]*pinShare // each request makes a new value, so that a check notices if it is outdated
	users  map[string]int       // number of running requests for each path
}

type pinShare struct {
	path  string
	id    content.ID
	group coord.GroupID // for which it was made last; zero: unknown
}

func newPinShares() *pinShares {
	return &pinShares{added: make(chan struct{}, 1), byPath: map[string]*pinShare{}, users: map[string]int{}}
}

// keepShared keeps the share of path from ending until release is called.
func (ps *pinShares) keepShared(path string) (release func()) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.users[path]++
	return func() {
		ps.mu.Lock()
		defer ps.mu.Unlock()
		ps.users[path]--
		if ps.users[path] == 0 {
			delete(ps.users, path)
		}
		if old := ps.byPath[path]; old != nil {
			ps.byPath[path] = new(*old)
			chans.TrySend(ps.added, struct{}{})
		}
	}
}

func (ps *pinShares) isInUse(path string) bool {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.users[path] > 0
}

func (ps *pinShares) add(sh pinShare) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	ps.byPath[sh.path] = &sh
}

func (ps *pinShares) get(path string) *pinShare {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return ps.byPath[path]
}

func (ps *pinShares) list() []*pinShare {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	return slices.Collect(maps.Values(ps.byPath))
}

// end ends a share, unless a request has used it since the caller got sh. After an error, the next check tries again.
func (ps *pinShares) end(ctx context.Context, l *share.Library, sh *pinShare) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.byPath[sh.path] != sh || ps.users[sh.path] > 0 {
		return
	}
	if gone, _ := l.EndPinShare(ctx, sh.path); gone {
		delete(ps.byPath, sh.path)
	}
}

// Run looks after the pins that have no copies yet, and ends the shares that pins no longer need, until ctx ends. This includes
// those of earlier runs.
func (s *Server) Run(ctx context.Context) {
	if s.cfg.Coord == nil {
		return
	}
	earlier, _ := s.cfg.Library.PinShares(ctx) // a damaged catalog stops the peer anyway
	for _, sh := range earlier {
		if s.shares.get(sh.Path) == nil {
			s.shares.add(pinShare{path: sh.Path, id: sh.ID})
			s.resumeOwnedPin(sh)
		}
	}
	for pause := time.Duration(0); chans.Await(ctx, time.After(pinSharesSoon)) == nil; {
		s.tendOwnedPins(ctx)
		ownedPaths := s.owned.listPaths()
		shares := slices.DeleteFunc(s.shares.list(), func(sh *pinShare) bool { return ownedPaths[sh.path] })
		for batch := range slices.Chunk(shares, pinSharesBatch) {
			s.endUnneededShares(ctx, batch...)
		}
		select {
		case <-s.shares.added:
			pause = 0
		case <-time.After(pause):
			pause = min(pause+pinSharesSoon, pinSharesAgain)
		case <-ctx.Done():
		}
	}
}

// finishPinShare is called at the end of a pin request, which has failed if err is not nil. hasCopies is true if it has waited for them.
func (s *Server) finishPinShare(ctx context.Context, here pinnedHere, hasCopies bool, err error) {
	if here.release == nil {
		return
	}
	here.release()
	switch sh := s.shares.get(here.path); {
	case sh == nil:
	case here.added && isCertainFailure(ctx, err):
		s.shares.end(ctx, s.cfg.Library, sh)
	case hasCopies:
		s.endUnneededShares(ctx, sh)
	}
}

// isCertainFailure reports whether a change has failed, and can't take effect later either.
func isCertainFailure(ctx context.Context, err error) bool {
	return err != nil && ctx.Err() == nil && !errors.Is(err, coord.ErrUnsure)
}

func (s *Server) endUnneededShares(ctx context.Context, shares ...*pinShare) {
	for _, g := range s.cfg.Coord.Known() {
		shares = s.leaveOutNeeded(ctx, g.ID, shares)
	}
	for _, sh := range shares {
		if s.cfg.IsLinked == nil || !s.cfg.IsLinked(sh.id) {
			s.shares.end(ctx, s.cfg.Library, sh)
		}
	}
}

// leaveOutNeeded returns the shares that a group does not need. A group that does not answer needs all that were made for it,
// because their pins may still take effect.
func (s *Server) leaveOutNeeded(ctx context.Context, group coord.GroupID, shares []*pinShare) []*pinShare {
	if len(shares) == 0 {
		return nil
	}
	var ids []content.ID
	for _, sh := range shares {
		ids = append(ids, sh.id)
	}
	cl := s.cfg.Coord.Client(group)
	fresh, cancel := context.WithTimeout(ctx, pinsWait)
	defer cancel()
	pins, _, err := cl.PinsOf(fresh, ids, coord.ReadOptions{}, false)
	if err != nil && !errors.Is(err, coord.ErrRemoved) && !errors.Is(err, coord.ErrDenied) {
		shares = slices.DeleteFunc(shares, func(sh *pinShare) bool { return sh.group == group || sh.group == coord.GroupID{} })
		pins, _, _ = cl.PinsOf(ctx, ids, coord.ReadOptions{Stale: true}, false) // empty after an error
	}
	for _, p := range pins {
		shares = slices.DeleteFunc(shares, func(sh *pinShare) bool { return sh.id == p.ID && needsSource(ctx, cl, p, sh.path) })
	}
	return shares
}

// needsSource reports whether members may still copy a pin from path.
func needsSource(ctx context.Context, cl *coord.Client, p coord.Pin, path string) bool {
	if len(p.Copies) == 0 {
		return true
	}
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return false
	}
	return !pinning.HasPlannedReplicas(p) || askIfAttrsAwaited(ctx, cl, p)
}

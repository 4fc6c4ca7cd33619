package groups

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/node/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
)

// Each request that pins a path makes its own record of it, from which the members copy the files. This file ends these records
// when their groups no longer need them.

const (
	recordsSoon  = time.Second      // time between a pin and the first check of its record
	recordsAgain = 30 * time.Second // longest time between two checks
	recordsBatch = 50               // number of pins in one question to a group
)

// runningPins has the requests that still look after their records.
type runningPins struct {
	paths sync.Map // by report.Owner
}

func (r *runningPins) has(owner report.Owner) bool {
	_, ok := r.paths.Load(owner)
	return ok
}

func (r *runningPins) hasPath(path string) bool {
	for _, other := range r.paths.Range {
		if other == path {
			return true
		}
	}
	return false
}

// mayBeFor reports whether a record is that of a pin in a group. Those of earlier releases may be for any group.
func mayBeFor(record share.Share, group coord.GroupID) bool {
	o := record.Owner
	return o.Kind == report.OwnerPin && (o.Group == "" || o.Group == group.String())
}

// listRecords returns the records of a path for a group, the oldest first.
func (s *Server) listRecords(group coord.GroupID, path string) []share.Share {
	all, _ := s.records.At(path) // empty after an error
	return slices.DeleteFunc(all, func(r share.Share) bool { return !mayBeFor(r, group) })
}

// findRecord returns the newest record of a pin's path.
func (s *Server) findRecord(o ownedPin) (_ share.Share, ok bool) {
	all := s.listRecords(o.group, o.path)
	if len(all) == 0 {
		return share.Share{}, false
	}
	return all[len(all)-1], true
}

// Run looks after the pins that have no copies yet, and ends the records that pins no longer need, until ctx ends. This includes
// those of earlier runs.
func (s *Server) Run(ctx context.Context) {
	if s.cfg.Coord == nil {
		return
	}
	for _, r := range slices.Backward(s.listUntendedRecords(ctx)) {
		s.resumeOwnedPin(r)
	}
	for pause := time.Duration(0); chans.Await(ctx, time.After(recordsSoon)) == nil; {
		s.tendOwnedPins(ctx)
		for batch := range slices.Chunk(s.listUntendedRecords(ctx), recordsBatch) {
			s.endUnneededRecords(ctx, batch)
		}
		select {
		case <-s.wake:
			pause = 0
		case <-time.After(pause):
			pause = min(pause+recordsSoon, recordsAgain)
		case <-ctx.Done():
		}
	}
}

// listUntendedRecords returns the records of the paths that neither a request nor an owned pin looks after.
func (s *Server) listUntendedRecords(ctx context.Context) []share.Share {
	all, _ := s.cfg.Library.PinShares(ctx) // a damaged catalog stops the peer anyway
	all = slices.DeleteFunc(all, func(r share.Share) bool { return s.running.has(r.Owner) || s.running.hasPath(r.Path) })
	ownedPaths := s.owned.listPaths() // only now, because a request owns its pin before it ends
	return slices.DeleteFunc(all, func(r share.Share) bool { return ownedPaths[r.Path] })
}

// finishRecord is called at the end of a pin request, which has failed if err is not nil. hasCopies is true if it has waited for
// them. If a record can't be removed here, Run tries again.
func (s *Server) finishRecord(ctx context.Context, here pinnedHere, hasCopies bool, err error) {
	if here.owner.IsZero() {
		return
	}
	defer chans.TrySend(s.wake, struct{}{})
	if isCertainFailure(ctx, err) {
		s.records.End(here.owner, here.path)
	}
	s.running.paths.Delete(here.owner)
	finished := slices.DeleteFunc(s.listRecords(here.group, here.path), func(r share.Share) bool {
		return s.running.has(r.Owner) || r.Owner.Group == ""
	})
	for ; len(finished) > 1; finished = finished[1:] { // the newest version has replaced them
		s.records.End(finished[0].Owner, here.path)
	}
	if hasCopies && !s.running.hasPath(here.path) {
		s.endUnneededRecords(ctx, finished)
	}
}

// isCertainFailure reports whether a change has failed, and can't take effect later either.
func isCertainFailure(ctx context.Context, err error) bool {
	return err != nil && ctx.Err() == nil && !errors.Is(err, coord.ErrUnsure)
}

func (s *Server) endUnneededRecords(ctx context.Context, records []share.Share) {
	records = slices.DeleteFunc(records, s.records.IsReplica)
	for _, g := range s.cfg.Coord.Known() {
		records = s.leaveOutNeeded(ctx, g.ID, records)
	}
	for _, r := range records {
		s.records.End(r.Owner, r.Path) // after an error, the next check tries again
	}
}

// leaveOutNeeded returns the records that a group does not need. A group that does not answer needs all that were made for it,
// because their pins may still take effect.
func (s *Server) leaveOutNeeded(ctx context.Context, group coord.GroupID, records []share.Share) []share.Share {
	if len(records) == 0 {
		return nil
	}
	var ids []content.ID
	for _, sh := range records {
		ids = append(ids, sh.ID)
	}
	cl := s.cfg.Coord.Client(group)
	fresh, cancel := context.WithTimeout(ctx, pinsWait)
	defer cancel()
	pins, _, err := cl.PinsOf(fresh, ids, coord.ReadOptions{}, false)
	if err != nil && !errors.Is(err, coord.ErrRemoved) && !errors.Is(err, coord.ErrDenied) {
		records = slices.DeleteFunc(records, func(sh share.Share) bool { return mayBeFor(sh, group) })
		pins, _, _ = cl.PinsOf(ctx, ids, coord.ReadOptions{Stale: true}, false) // empty after an error
	}
	for _, p := range pins {
		records = slices.DeleteFunc(records, func(sh share.Share) bool { return sh.ID == p.ID && needsSource(ctx, cl, p, sh.Path) })
	}
	return records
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

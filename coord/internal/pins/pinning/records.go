package pinning

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// Each request that pins a path makes its own record of it, from which the members copy the files. This file ends these records
// when their groups no longer need them. The hashes of the last version stay dormant for the next
// request, while a group has that version.

const (
	recordsSoon  = time.Second      // time between a pin and the first check of its record
	recordsAgain = 30 * time.Second // longest time between two checks
	recordsBatch = 50               // number of pins in one question to a group
)

// runningPins has the requests that still look after their records.
type runningPins struct {
	paths sync.Map // by report.Owner
}

func (r *runningPins) has(owner sharereport.Owner) bool {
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
func mayBeFor(sh share.Share, group report.GroupID) bool {
	o := sh.Owner
	return o.Kind == sharereport.OwnerPin && (o.Group == "" || o.Group == group.String())
}

// listRecords returns the records of a path for a group, the oldest first.
func (pn *Pinner) listRecords(group report.GroupID, path string) []share.Share {
	all, _ := pn.records.At(path) // empty after an error
	return slices.DeleteFunc(all, func(r share.Share) bool { return !mayBeFor(r, group) })
}

// findRecord returns the newest record of a pin's path.
func (pn *Pinner) findRecord(o ownedPin) (_ share.Share, ok bool) {
	all := pn.listRecords(o.group, o.path)
	if len(all) == 0 {
		return share.Share{}, false
	}
	return all[len(all)-1], true
}

// Run looks after the pins that have no copies yet, and ends the records that pins no longer need, until ctx ends. This includes
// those of earlier runs.
func (pn *Pinner) Run(ctx context.Context) {
	for _, r := range slices.Backward(pn.listUntendedRecords(ctx)) {
		pn.resumeOwnedPin(r)
	}

	sweep := time.After(sweepFirst)
	for pause := time.Duration(0); chans.Await(ctx, time.After(recordsSoon)) == nil; {
		pn.tendOwnedPins(ctx)
		for batch := range slices.Chunk(pn.listUntendedRecords(ctx), recordsBatch) {
			pn.endUnneededRecords(ctx, batch)
		}

		select {
		case <-pn.wake:
			pause = 0
		case <-time.After(pause):
			pause = min(pause+recordsSoon, recordsAgain)
		case <-sweep:
			pn.sweepOrigins(ctx)
			pn.sweepDormant(ctx)
			sweep = time.After(sweepAgain)
		case <-ctx.Done():
		}
	}
}

// sweepDormant removes the hashes of the versions that no group has any more.
func (pn *Pinner) sweepDormant(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, sweepWait)
	defer cancel()

	pn.records.SweepDormant(func(id content.ID) bool { // after an error, the next sweep tries again
		return slices.ContainsFunc(pn.groups.Known(), func(g report.Known) bool { return pn.mayHavePin(ctx, g.ID, id) })
	})
}

// mayHavePin is also true if the group does not answer.
func (pn *Pinner) mayHavePin(ctx context.Context, group report.GroupID, id content.ID) bool {
	pins, err := pn.groups.Client(group).PinsOf(ctx, []content.ID{id}, wire.ReadFresh)
	return len(pins) > 0 || (err != nil && !pn.hasLeftGroup(group, err))
}

// listUntendedRecords returns the records of the paths that neither a request nor an owned pin looks after.
func (pn *Pinner) listUntendedRecords(ctx context.Context) []share.Share {
	all, _ := pn.cfg.Library.PinShares(ctx) // a damaged catalog stops the peer anyway
	all = slices.DeleteFunc(all, func(r share.Share) bool { return pn.running.has(r.Owner) || pn.running.hasPath(r.Path) })
	ownedPaths := pn.owned.listPaths() // only now, because a request owns its pin before it ends
	return slices.DeleteFunc(all, func(r share.Share) bool { return ownedPaths[r.Path] })
}

// finishRecord is called at the end of a pin request, which has failed if err is not nil. hasCopies is true if it has waited for
// them. If a record can't be removed here, Run tries again.
func (pn *Pinner) finishRecord(ctx context.Context, here pathRecord, hasCopies bool, err error) {
	if here.owner.IsZero() {
		return
	}
	defer chans.TrySend(pn.wake, struct{}{})

	if isCertainFailure(ctx, err) {
		pn.records.MakeDormant(here.owner, here.path)
	}
	pn.running.paths.Delete(here.owner)

	finished := slices.DeleteFunc(pn.listRecords(here.group, here.path), func(r share.Share) bool {
		return pn.running.has(r.Owner) || r.Owner.Group == ""
	})
	for ; len(finished) > 1; finished = finished[1:] { // the newest version has replaced them
		pn.records.MakeDormant(finished[0].Owner, here.path)
	}

	if hasCopies && !pn.running.hasPath(here.path) {
		pn.endUnneededRecords(ctx, finished)
	}
}

// isCertainFailure reports whether a change has failed, and can't take effect later either.
func isCertainFailure(ctx context.Context, err error) bool {
	return err != nil && ctx.Err() == nil && !errors.Is(err, wire.ErrUnsure)
}

func (pn *Pinner) endUnneededRecords(ctx context.Context, records []share.Share) {
	records = slices.DeleteFunc(records, pn.records.IsReplica)
	for _, g := range pn.groups.Known() {
		records = pn.leaveOutNeeded(ctx, g.ID, records)
	}
	for _, r := range records {
		pn.records.MakeDormant(r.Owner, r.Path) // after an error, the next check tries again
	}
}

// leaveOutNeeded returns the records that a group does not need. A group that does not answer needs all that were made for it,
// because their pins may still take effect.
func (pn *Pinner) leaveOutNeeded(ctx context.Context, group report.GroupID, records []share.Share) []share.Share {
	if len(records) == 0 {
		return nil
	}

	var ids []content.ID
	for _, sh := range records {
		ids = append(ids, sh.ID)
	}

	cl := pn.groups.Client(group)
	fresh, cancel := context.WithTimeout(ctx, pinsWait)
	defer cancel()
	pins, err := cl.PinsOf(fresh, ids, wire.ReadFresh)
	if err != nil && !errors.Is(err, record.ErrRemoved) && !errors.Is(err, wire.ErrDenied) {
		records = slices.DeleteFunc(records, func(sh share.Share) bool { return mayBeFor(sh, group) })
		pins, _ = cl.PinsOf(ctx, ids, wire.ReadStale) // empty after an error
	}

	for _, p := range pins {
		records = slices.DeleteFunc(records, func(sh share.Share) bool { return sh.ID == p.ID && needsSource(ctx, cl, p, sh.Path) })
	}
	return records
}

// needsSource reports whether members may still copy a pin from path.
func needsSource(ctx context.Context, cl Client, p report.Pin, path string) bool {
	if len(p.Copies) == 0 {
		return true
	}
	if _, err := os.Lstat(path); errors.Is(err, fs.ErrNotExist) {
		return false
	}
	if !p.HasPlannedReplicas() {
		return true
	}

	answers := askAboutAttrs(ctx, cl, p)
	return findMemberWithoutAttrs(p, answers) != "" || len(listWholeCopies(p, answers)) == 0
}

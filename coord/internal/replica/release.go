package replica

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Rules for deleting a replica. The group's state must allow it, and this member must have checked that
// nothing gets lost:
//
//	pinned, but planned elsewhere   all planned holders have proved their replicas to this member; but see pinnedversions.go
//	an earlier version of a name    as judgeVersions decides, or the holders of the name have proved theirs
//	unpinned                        it was pinned in this epoch, and was unpinned a while ago (RegretFor)
//	otherwise                       the replica stays: see Purpose
const (
	// This member deletes replicas only if it had contact with a leader within leaderContactMax.
	leaderContactMax = 5 * time.Second
	// RegretFor is how long a replica stays after it was unpinned or replaced, in case it is pinned again. It is
	// deleted earlier if space is needed, or after Discard. A replica that was unpinned while this member did not
	// run stays for regretLeast at least.
	RegretFor   = 24 * time.Hour
	regretLeast = 10 * time.Minute
	// RegretSoon is how long an unpinned replica stays while space is scarce.
	RegretSoon = 10 * time.Second
	// releaseAgain is the time between two checks whether unpinned replicas can be deleted.
	releaseAgain = 5 * time.Second
)

// verdict is how long a replica stays that the plan does not assign to this member.
type verdict int

const (
	goesNow     verdict = iota
	staysIfRoom         // for now, unless space is needed
	stays
)

// ending records since when a stored replica is not pinned.
type ending struct {
	at      time.Time
	removal uint64 // log index at which its name was unpinned; 0: it was replaced, or had no name
}

// deleteUnneededReplicas deletes replicas that are not needed. It does nothing while this member is not up to date,
// because the member may have missed the command that pins the content. It keeps content that another group of this
// peer may want.
func (r *Replicator) deleteUnneededReplicas(ctx context.Context, ids []content.ID, now time.Time) {
	if !r.isUpToDate() {
		return
	}
	defer func() { r.regretted = true }()
	if len(ids) == 0 || r.Copies.IsUnmounted() {
		r.Copies.setExpendable(r.Group, nil)
		r.pinnedVersions = 0
		return
	}
	hasNews := len(r.queue) > 0 || len(ids) > len(r.unpinned)+r.pinnedVersions || r.hasDiscardRequests()
	if !hasNews && now.Sub(r.released) < releaseAgain && !r.Copies.isRoomRequested(now) {
		return // all of them stay for a while, so do not check the disk in each step
	}
	r.released = now
	fates := r.judgeUnpinned(ids, now)
	pinnedFates := r.judgePinnedVersions(ids, now)
	maps.Copy(fates, pinnedFates)
	r.pinnedVersions = len(pinnedFates)
	var spare []expendable
	for _, id := range ids {
		if ctx.Err() != nil {
			return
		}
		if r.Copies.HoldingOf(id).Fetching {
			continue
		}
		switch v := r.judgeReplica(id, fates[id], now); {
		case v == stays || r.Member.WantedElsewhere(id):
		case v == goesNow:
			r.releaseReplica(ctx, id)
		default:
			spare = append(spare, expendable{id, fates[id], r.unpinned[id].at})
		}
	}
	r.forgetDiscardRequests()
	r.Member.SettleQuota() // a last complete version does not count against the capacity
	r.makeRoom(ctx, spare, now)
}

func (r *Replicator) isUpToDate() bool {
	age := r.Raft.Age()
	return r.Raft.CaughtUp() && age >= 0 && age <= leaderContactMax
}

// judgeReplica applies the rules at the beginning of this file. It also requests missing proofs, and records since when the
// content is unpinned.
func (r *Replicator) judgeReplica(id content.ID, f replicaFate, now time.Time) verdict {
	switch _, pinned := r.State.Pin(id); {
	case !r.Copies.Has(id):
		return r.judgePartialDownload(id)
	case pinned:
		return r.judgeMovedReplica(id, f, now)
	case !r.Copies.isKeptForGroup(id, r.Group, r.epoch):
		return stays
	}
	end, known := r.unpinned[id]
	if !known || end.removal != f.removal {
		end = ending{r.estimateUnpinTime(f.endedAt, now), f.removal}
		r.unpinned[id] = end
	}
	r.Copies.setSuperseded(id, f.fate == lastComplete || f.move == entrusted)
	hasExpired := f.fate == ended && now.Sub(end.at) >= r.Regret
	switch {
	case f.fate == lastComplete:
		return stays
	case r.isDiscarded(id, f):
		r.recordDeletion(id, f)
		return goesNow
	case hasExpired || f.move == moved:
		return goesNow
	case f.move == entrusted:
		return stays
	}
	return staysIfRoom
}

// judgePartialDownload keeps the files of a directory that was replaced during its download, because the new version needs most of
// them. Otherwise a folder that changes faster than it is copied would never be complete.
func (r *Replicator) judgePartialDownload(id content.ID) verdict {
	was, known := r.State.Removed(id)
	if !known || was.Kind != pinset.KindDir {
		return goesNow
	}
	current, _ := r.State.Resolve(share.Name(was.Name).Lookup())
	place, _ := r.plan.Place(current.ID)
	isAwaited := slices.Contains(place.Holders, r.Self) && !r.Copies.Has(current.ID)
	if isAwaited && r.Problem(current.ID) != report.ProblemRoom {
		return stays
	}
	return goesNow
}

func (r *Replicator) judgeMovedReplica(id content.ID, f replicaFate, now time.Time) verdict {
	place, _ := r.plan.Place(id)
	switch {
	case slices.Contains(place.Holders, r.Self), f.move == entrusted, !r.checkOrRequestProofs(id, now):
		return stays
	case f.lookup != "":
		return staysIfRoom
	}
	return goesNow
}

// releaseReplica deletes a replica, unless it is also kept for another group.
func (r *Replicator) releaseReplica(ctx context.Context, id content.ID) {
	if r.Copies.IsForOthers(id, r.Group) {
		if err := r.Copies.unmarkKeptForGroup(id, r.Group); err != nil {
			r.Log.Warn("recording that a replica is no longer needed failed", "id", id, "err", err)
		}
		return
	}
	r.Copies.Drop(ctx, id)
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.proofs, id)
}

// estimateUnpinTime returns the time at which content was unpinned or replaced. Normally this is now, because this member
// has just noticed the change. After a start, the change can be long ago. Then its time is logged, which comes from the
// leader's clock and may be wrong. So the replica stays for at least regretLeast.
func (r *Replicator) estimateUnpinTime(logged, now time.Time) time.Time {
	if r.regretted || logged.IsZero() {
		return now
	}
	return now.Add(-min(max(now.Sub(logged), 0), r.Regret-regretLeast))
}

// Discard lets unpinned replicas be deleted without the usual delay of RegretFor. It ignores content that is pinned. Only an
// admin may discard the earlier versions of a name, because they are what is left after a writer's device was stolen.
func (r *Replicator) Discard(ids []content.ID, byAdmin bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		if r.Copies.Has(id) {
			r.discards[id] = discardRequest{byAdmin: byAdmin || r.discards[id].byAdmin, at: time.Now()}
		}
	}
	r.Wake()
}

type discardRequest struct {
	byAdmin bool
	at      time.Time
}

func (r *Replicator) hasDiscardRequests() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.discards) > 0
}

func (r *Replicator) isDiscarded(id content.ID, f replicaFate) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	request, found := r.discards[id]
	return found && (request.byAdmin || !f.isEarlier)
}

// forgetDiscardRequests drops the requests that could not be fulfilled for regretLeast, so that none takes effect weeks later.
func (r *Replicator) forgetDiscardRequests() {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.discards, func(_ content.ID, d discardRequest) bool { return time.Since(d.at) > regretLeast })
}

// forgetPinnedEndings stops counting content as unpinned if it was pinned again, or deleted. A request to discard it may be
// newer than the state, which was read at the time read.
func (r *Replicator) forgetPinnedEndings(read time.Time) {
	isOver := func(id content.ID) bool {
		_, pinned := r.State.Pin(id)
		return pinned || !r.Copies.Has(id)
	}
	for id := range r.unpinned {
		if isOver(id) {
			delete(r.unpinned, id)
			r.Copies.setSuperseded(id, false)
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.discards, func(id content.ID, d discardRequest) bool { return d.at.Before(read) && isOver(id) })
}

// expendable is a replica that stays only while there is room.
type expendable struct {
	id content.ID
	replicaFate
	since time.Time // when it was unpinned or replaced
}

// makeRoom deletes as many replicas as the store's space requires: first those that would go soon anyway, and of each kind
// the oldest first. The newest earlier version of each name goes last of its kind.
func (r *Replicator) makeRoom(ctx context.Context, spare []expendable, now time.Time) {
	slices.SortFunc(spare, func(a, b expendable) int {
		return cmp.Or(cmp.Compare(a.rankForRoom(), b.rankForRoom()), cmp.Compare(a.index, b.index))
	})
	var left []content.ID
	space := r.Copies.measureSpace(now)
	for _, x := range spare {
		if ctx.Err() != nil || !space.displaces(x, now) || r.hasJustStoppedStoring() {
			left = append(left, x.id)
			continue
		}
		r.evictReplica(ctx, x)
		space = r.Copies.measureSpace(now)
	}
	r.Copies.setExpendable(r.Group, left)
}

// hasJustStoppedStoring reports whether NoStore was set during this step. The quota may then be gone already, while the fates do not
// say yet that the versions are entrusted.
func (r *Replicator) hasJustStoppedStoring() bool {
	return !r.storesNothing(r.State) && r.storesNothing(r.Raft.FSM.Clone())
}

func (x expendable) rankForRoom() int {
	switch {
	case x.isPinned: // others have it
		return 0
	case x.isNewest && x.removal == 0:
		return 2*int(x.fate) + 1
	}
	return 2 * int(x.fate)
}

// evictReplica deletes a replica for room. An earlier version is not copied again until the room has grown further.
func (r *Replicator) evictReplica(ctx context.Context, x expendable) {
	before := r.measureRoom()
	r.releaseReplica(ctx, x.id)
	if x.lookup == "" || x.removal > 0 {
		return
	}
	after := r.measureRoom()
	r.copying.decline(x.id, declinedVersion{x.lookup, max(after+1, after-before)})
	r.markIfCramped(x.lookup)
}

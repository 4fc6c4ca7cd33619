package replica

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// Rules for deleting a replica. The group's state must allow it, and this member must have checked that
// nothing gets lost:
//
//	pinned, but planned elsewhere   all planned holders have proved their replicas to this member; but see pinnedversions.go
//	an earlier version of a name    judgeVersions has ended it, a person has named it, or the holders of the name have proved
//	                                theirs; for the one exception, see loans.go
//	unpinned                        it was pinned in this epoch, and was unpinned a while ago (RegretFor), or a pin needs its space
//	otherwise                       the replica stays: see Purpose
const (
	// This member deletes replicas only if it had contact with a leader within leaderContactMax.
	leaderContactMax = 5 * time.Second
	// RegretFor is how long a replica stays after it was unpinned or replaced, in case it is pinned again. It is
	// deleted earlier after Discard. A replica that was unpinned while this member did not
	// run stays for regretLeast at least.
	RegretFor   = 24 * time.Hour
	regretLeast = 10 * time.Minute
	// releaseAgain is the time between two checks whether unpinned replicas can be deleted.
	releaseAgain = 5 * time.Second
)

// verdict is how long a replica stays that the plan does not assign to this member.
type verdict int

const (
	goesNow     verdict = iota
	staysIfRoom         // it is unpinned, and stays for its last day unless a pin needs the space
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
	if !isUpToDate(r.Raft) {
		return
	}
	defer r.hasJudged.Store(true)
	hasNothingToJudge := len(ids) == 0 && !r.Discards.hasDiscardRequests() && len(r.Room.listLoans()) == 0
	if hasNothingToJudge || r.Copies.IsUnmounted() {
		r.Copies.setExpendable(r.Group, nil)
		r.Room.clearSpare()
		r.pinnedVersions = 0
		return
	}

	isCountChanged := len(ids) != len(r.unpinned)+r.pinnedVersions
	hasNews := isCountChanged || r.Fetcher.hasQueue() || r.Discards.hasDiscardRequests() || r.Copies.isRoomRequested(now) || r.Room.isAnyLoanDue()
	if !hasNews && now.Sub(r.released) < releaseAgain {
		return // all of them stay for a while, so do not check the disk in each step
	}
	r.released = now

	all := r.judge.fillShelf(r.View, slices.Concat(ids, r.Discards.listDiscarded()))
	fates := r.judge.judgeUnpinned(r.View, all, now)
	pinnedFates := r.judge.judgePinnedVersions(r.View, all, ids, now)
	maps.Copy(fates, pinnedFates)
	r.pinnedVersions = len(pinnedFates)

	r.Room.clearSpare()
	awaiting := map[content.ID]bool{}
	for _, id := range ids {
		if ctx.Err() != nil {
			return
		}
		if r.Copies.HoldingOf(id).Fetching {
			continue
		}

		f := fates[id]
		awaiting[id] = f.fate == lastComplete
		v := r.judgeReplica(id, f, now)
		mayMakeRoom := v == staysIfRoom || (f.lookup != "" && !r.View.isPinned(id) && r.Copies.isKeptForGroup(id, r.Group, r.View.Epoch))
		switch {
		case (v == stays && !mayMakeRoom) || r.Member.WantedElsewhere(id):
		case v == goesNow:
			r.remover.releaseReplica(ctx, id)
		case !r.Copies.IsForOthers(id, r.Group): // otherwise its release frees nothing
			r.Room.addSpare(spareReplica{id, f, v == staysIfRoom})
		}
	}
	r.setAwaitingSuccessor(awaiting)
	r.Discards.forgetDiscards(now)

	r.Member.SettleQuota() // entrusted versions do not count against the capacity
	r.Room.makeRoom(ctx, r.View, r.Fetcher.isDownloading, now)
}

// HasJudged reports whether this member has looked for unpinned replicas since it started. Only then does it know which
// versions of an earlier epoch the group keeps.
func (r *Replicator) HasJudged() bool { return r.hasJudged.Load() }

// judgeReplica applies the rules at the beginning of this file. It also requests missing proofs, and records since when the
// content is unpinned.
func (r *Replicator) judgeReplica(id content.ID, f replicaFate, now time.Time) verdict {
	switch _, pinned := r.View.State.Pin(id); {
	case !r.Copies.Has(id):
		return r.Fetcher.judgePartialDownload(r.View, id)
	case pinned:
		return r.judgeMovedReplica(id, f, now)
	case !r.Copies.isKeptForGroup(id, r.Group, r.View.Epoch):
		return stays
	}
	end, known := r.unpinned[id]
	if !known || end.removal != f.removal {
		end = ending{r.estimateUnpinTime(f.endedAt, now), f.removal}
		r.unpinned[id] = end
	}
	r.Copies.setEntrusted(id, f.move == entrusted)

	isDiscarded := f.isDiscarded || (f.lookup == "" && len(r.Discards.listDiscards(id)) > 0)
	hasExpired := f.fate == ended && now.Sub(end.at) >= r.Regret
	switch {
	case f.fate == lastComplete:
		return stays
	case isDiscarded || hasExpired || f.move == moved:
		return goesNow
	case f.move == entrusted || f.isVersion():
		return stays
	}
	return staysIfRoom
}

func (r *Replicator) judgeMovedReplica(id content.ID, f replicaFate, now time.Time) verdict {
	place, _ := r.View.Plan.Place(id)
	if slices.Contains(place.Holders, r.Self) || f.lookup != "" || !r.prover.checkOrRequestProofs(r.View.Plan, id, now) {
		return stays
	}
	return goesNow
}

// remover carries out the deletions that the rules above and those of Room allow. It has no state.
type remover struct {
	group       record.GroupID
	copies      *Inventory
	log         *slog.Logger
	forgetProof func(content.ID)
}

func newRemover(c Config, forgetProof func(content.ID)) *remover {
	return &remover{group: c.Group, copies: c.Copies, log: c.Log, forgetProof: forgetProof}
}

// releaseReplica deletes a replica, unless it is also kept for another group.
func (rm *remover) releaseReplica(ctx context.Context, id content.ID) {
	if rm.copies.IsForOthers(id, rm.group) {
		if err := rm.copies.unmarkKeptForGroup(id, rm.group); err != nil {
			rm.log.Warn("recording that a replica is no longer needed failed", "id", id, "err", err)
		}
		return
	}
	rm.copies.Drop(ctx, id)
	rm.forgetProof(id)
}

// estimateUnpinTime returns the time at which content was unpinned or replaced. Normally this is now, because this member
// has just noticed the change. After a start, the change can be long ago. Then its time is logged, which comes from the
// leader's clock and may be wrong. So the replica stays for at least regretLeast.
func (r *Replicator) estimateUnpinTime(logged, now time.Time) time.Time {
	if r.HasJudged() || logged.IsZero() {
		return now
	}
	return now.Add(-min(max(now.Sub(logged), 0), r.Regret-regretLeast))
}

// forgetPinnedEndings stops counting content as unpinned if it was pinned again, or deleted.
func (r *Replicator) forgetPinnedEndings() {
	for id := range r.unpinned {
		if r.View.isPinned(id) || !r.Copies.Has(id) {
			delete(r.unpinned, id)
			r.Copies.setEntrusted(id, false)
		}
	}
}

func (r *Replicator) setAwaitingSuccessor(ids map[content.ID]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaiting = ids
}

// awaitsSuccessor reports whether a replica is the last complete version of its name.
func (r *Replicator) awaitsSuccessor(id content.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.awaiting[id]
}

// listDamagedVersions returns the damaged replicas that are kept for this group without a pin.
func (r *Replicator) listDamagedVersions(have map[content.ID]share.Held) (ids []content.ID) {
	for id := range r.unpinned {
		if have[id].Damaged {
			ids = append(ids, id)
		}
	}
	return ids
}

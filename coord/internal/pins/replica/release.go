package replica

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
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

// Releaser applies the rules above. It owns the times since which replicas are unpinned, and the results of its last check. Only
// HasJudged and awaitsSuccessor may be called outside of the Replicator's loop.
type Releaser struct {
	group      record.GroupID
	self       pinset.Peer
	copies     *Inventory
	member     Member
	regret     time.Duration // see Config.Regret
	isUpToDate func() bool
	judge      *versionJudge
	discards   *Discards
	prover     *prover
	room       *Room
	remover    *remover
	downloads  downloads

	unpinned       map[content.ID]ending
	pinnedVersions int         // number of replicas that stay as pinnedversions.go describes
	released       time.Time   // time of the last check for replicas to delete
	hasJudged      atomic.Bool // see HasJudged

	mu       sync.Mutex
	awaiting map[content.ID]bool // guarded by mu: see awaitsSuccessor
}

// downloads is what the Releaser needs to know from the Fetcher.
type downloads interface {
	hasQueue() bool
	isDownloading(content.ID) bool
	judgePartialDownload(View, content.ID) verdict
}

// newReleaser uses the discards and the prover of judge, and the remover of room.
func newReleaser(c Config, judge *versionJudge, room *Room, downloads downloads) *Releaser {
	return &Releaser{
		group:      c.Group,
		self:       c.Self,
		copies:     c.Copies,
		member:     c.Member,
		regret:     c.Regret,
		isUpToDate: func() bool { return isUpToDate(c.Raft) },
		judge:      judge,
		discards:   judge.discards,
		prover:     judge.prover,
		room:       room,
		remover:    room.remover,
		downloads:  downloads,
		unpinned:   map[content.ID]ending{},
	}
}

// deleteUnneededReplicas deletes replicas that are not needed. It does nothing while this member is not up to date,
// because the member may have missed the command that pins the content. It keeps content that another group of this
// peer may want.
func (r *Releaser) deleteUnneededReplicas(ctx context.Context, view View, ids []content.ID, now time.Time) {
	if !r.isUpToDate() {
		return
	}
	defer r.hasJudged.Store(true)
	hasNothingToJudge := len(ids) == 0 && !r.discards.hasDiscardRequests() && len(r.room.listLoans()) == 0
	if hasNothingToJudge || r.copies.IsUnmounted() {
		r.copies.setExpendable(r.group, nil)
		r.room.clearSpare()
		r.pinnedVersions = 0
		return
	}

	isCountChanged := len(ids) != r.countKept()
	hasNews := isCountChanged || r.downloads.hasQueue() || r.discards.hasDiscardRequests() || r.copies.isRoomRequested(now) || r.room.isAnyLoanDue()
	if !hasNews && now.Sub(r.released) < releaseAgain {
		return // all of them stay for a while, so do not check the disk in each step
	}
	r.released = now

	all := r.judge.fillShelf(view, slices.Concat(ids, r.discards.listDiscarded()))
	fates := r.judge.judgeUnpinned(view, all, now)
	pinnedFates := r.judge.judgePinnedVersions(view, all, ids, now)
	maps.Copy(fates, pinnedFates)
	r.pinnedVersions = len(pinnedFates)

	r.room.clearSpare()
	awaiting := map[content.ID]bool{}
	// The oldest versions go first, because the store writes a whole file to free a version that an older one needs.
	byAge := func(a, b content.ID) int { return cmp.Compare(fates[a].binding.Index, fates[b].binding.Index) }
	for _, id := range slices.SortedStableFunc(slices.Values(ids), byAge) {
		if ctx.Err() != nil {
			return
		}
		if r.copies.HoldingOf(id).Fetching {
			continue
		}

		f := fates[id]
		awaiting[id] = f.fate == lastComplete
		v := r.judgeReplica(view, id, f, now)
		mayMakeRoom := v == staysIfRoom || (f.lookup != "" && !view.isPinned(id) && r.copies.isKeptForGroup(id, r.group, view.Epoch))
		switch {
		case (v == stays && !mayMakeRoom) || r.member.WantedElsewhere(id):
		case v == goesNow:
			r.remover.releaseReplica(ctx, id)
		case !r.copies.IsForOthers(id, r.group): // otherwise its release frees nothing
			r.room.addSpare(spareReplica{id, f, v == staysIfRoom})
		}
	}
	r.setAwaitingSuccessor(awaiting)
	r.discards.forgetDiscards(now)

	r.member.SettleQuota() // entrusted versions do not count against the capacity
	r.room.makeRoom(ctx, view, r.downloads.isDownloading, now)
}

// countKept returns how many replicas are known to stay, although the plan does not assign them to this member.
func (r *Releaser) countKept() int { return len(r.unpinned) + r.pinnedVersions }

// HasJudged reports whether this member has looked for unpinned replicas since it started. Only then does it know which
// versions of an earlier epoch the group keeps.
func (r *Releaser) HasJudged() bool { return r.hasJudged.Load() }

// judgeReplica applies the rules at the beginning of this file. It also requests missing proofs, and records since when the
// content is unpinned.
func (r *Releaser) judgeReplica(view View, id content.ID, f replicaFate, now time.Time) verdict {
	switch _, pinned := view.State.Pin(id); {
	case !r.copies.Has(id):
		return r.downloads.judgePartialDownload(view, id)
	case pinned:
		return r.judgeMovedReplica(view, id, f, now)
	case !r.copies.isKeptForGroup(id, r.group, view.Epoch):
		return stays
	}
	end, known := r.unpinned[id]
	if !known || end.removal != f.removal {
		end = ending{r.estimateUnpinTime(f.endedAt, now), f.removal}
		r.unpinned[id] = end
	}
	r.copies.setEntrusted(id, f.move == entrusted)

	isDiscarded := f.isDiscarded || (f.lookup == "" && len(r.discards.listDiscards(id)) > 0)
	hasExpired := f.fate == ended && now.Sub(end.at) >= r.regret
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

func (r *Releaser) judgeMovedReplica(view View, id content.ID, f replicaFate, now time.Time) verdict {
	place, _ := view.Plan.Place(id)
	if slices.Contains(place.Holders, r.self) || f.lookup != "" || !r.prover.checkOrRequestProofs(view.Plan, id, now) {
		return stays
	}
	return goesNow
}

// estimateUnpinTime returns the time at which content was unpinned or replaced. Normally this is now, because this member
// has just noticed the change. After a start, the change can be long ago. Then its time is logged, which comes from the
// leader's clock and may be wrong. So the replica stays for at least regretLeast.
func (r *Releaser) estimateUnpinTime(logged, now time.Time) time.Time {
	if r.HasJudged() || logged.IsZero() {
		return now
	}
	return now.Add(-min(max(now.Sub(logged), 0), r.regret-regretLeast))
}

// forgetPinnedEndings stops counting content as unpinned if it was pinned again, or deleted.
func (r *Releaser) forgetPinnedEndings(view View) {
	for id := range r.unpinned {
		if view.isPinned(id) || !r.copies.Has(id) {
			delete(r.unpinned, id)
			r.copies.setEntrusted(id, false)
		}
	}
}

func (r *Releaser) setAwaitingSuccessor(ids map[content.ID]bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.awaiting = ids
}

// awaitsSuccessor reports whether a replica is the last complete version of its name.
func (r *Releaser) awaitsSuccessor(id content.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.awaiting[id]
}

// listDamagedVersions returns the damaged replicas that are kept for this group without a pin.
func (r *Releaser) listDamagedVersions(have map[content.ID]share.Held) (ids []content.ID) {
	for id := range r.unpinned {
		if have[id].Damaged {
			ids = append(ids, id)
		}
	}
	return ids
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

package replica

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

// Rules for deleting a replica. The group's state must allow it, and this member must have checked that
// nothing gets lost:
//
//	pinned, but planned elsewhere   all planned holders have proved their replicas to this member
//	unpinned                        it was pinned in this epoch, was unpinned a while ago (RegretFor), and
//	                                any new version with the same name has its own replicas
//	otherwise                       the replica stays: see Purpose
const (
	// This member deletes replicas only if it had contact with a leader within leaderContactMax.
	leaderContactMax = 5 * time.Second
	// RegretFor is how long a replica stays after it was unpinned or replaced, in case it is pinned again. It is
	// deleted earlier if space is needed, or after Discard. A replica that was unpinned while this member did not
	// run stays for regretLeast at least.
	RegretFor   = 24 * time.Hour
	regretLeast = 10 * time.Minute
	// RegretSoon replaces RegretFor while the disk has fewer than regretFree bytes of free space.
	RegretSoon = 10 * time.Second
	regretFree = 1 << 30
	// releaseAgain is the time between two checks whether unpinned replicas can be deleted.
	releaseAgain = 5 * time.Second
	// proofValidFor is how long a proof by the other members stays valid. proofRetry is the time before a
	// failed check is repeated.
	proofValidFor = 10 * time.Minute
	proofRetry    = 10 * time.Second
	proofsMax     = 8 // maximum number of checks of other members at the same time
	// proofsPending is how many checks can wait. Further ones are requested again later.
	proofsPending = 4096
	// holdersAskedMax is how many holders of some content are asked for a proof. If they all succeed, further
	// holders are not asked.
	holdersAskedMax = 5
)

// deleteUnneededReplicas deletes replicas that are not needed. It does nothing while this member is not up to date,
// because the member may have missed the command that pins the content. It keeps content that another group of this
// peer may want.
func (r *Replicator) deleteUnneededReplicas(ctx context.Context, ids []content.ID, now time.Time) {
	age := r.Raft.Age()
	if !r.Raft.CaughtUp() || age < 0 || age > leaderContactMax {
		return
	}
	defer r.updateReclaimableBytes()
	if len(ids) == 0 || r.Copies.IsUnmounted() {
		return
	}
	if len(r.queue) == 0 && len(ids) <= len(r.unpinned) && now.Sub(r.released) < releaseAgain && !r.hasDiscardRequests() {
		return // all of them stay for a while, so do not check the disk in each step
	}
	r.released, r.room = now, r.Copies.mergeSpaceNeeds(r.checkSpaceNeed(), now)
	for _, id := range ids {
		if ctx.Err() != nil {
			return
		}
		if r.active[id] != nil || !r.mayDelete(id, now) || r.Member.WantedElsewhere(id) {
			continue
		}
		if r.Copies.IsForOthers(id, r.Group) {
			if err := r.Copies.unmarkKeptForGroup(id, r.Group); err != nil {
				r.Log.Warn("recording that a replica is no longer needed failed", "id", id, "err", err)
			}
			continue
		}
		r.Copies.Drop(ctx, id)
		r.mu.Lock()
		delete(r.proofs, id)
		r.mu.Unlock()
	}
}

// mayDelete reports whether a replica may be deleted according to the rules at the beginning of this file. It
// also requests missing proofs, and records since when the content is unpinned.
func (r *Replicator) mayDelete(id content.ID, now time.Time) bool {
	switch _, pinned := r.State.Pin(id); {
	case !r.Copies.Has(id):
		return true // there is only a partial download
	case pinned:
		place, _ := r.plan.Place(id)
		return !slices.Contains(place.Holders, r.Self) && r.checkOrRequestProofs(id, now)
	case !r.Copies.isKeptForGroup(id, r.Group, r.epoch):
		return false
	}
	if r.unpinned[id].IsZero() {
		r.unpinned[id] = r.estimateUnpinTime(id, now)
	}
	stays := r.Regret
	if r.room == roomScarce {
		stays = RegretSoon
	}
	isInTheWay := r.room == roomNeeded || r.Copies.isSuperseded(id)
	if now.Sub(r.unpinned[id]) < stays && !isInTheWay && !r.isDiscardRequested(id) {
		return false
	}
	replaced := r.isNewVersionSafeOrAbsent(id, now)
	r.Copies.setSuperseded(id, !replaced)
	return replaced
}

// estimateUnpinTime returns the time at which content was unpinned. Normally this is now, because this member
// has just noticed the change. After a start, the change can be long ago. Then its time comes from the leader's
// clock, which may be wrong, so the replica stays for at least regretLeast.
func (r *Replicator) estimateUnpinTime(id content.ID, now time.Time) time.Time {
	if r.regretted {
		return now
	}
	at := now
	for _, p := range r.Copies.PurposesOf(id) {
		if lookup, named := r.findPinnedName(p); named {
			if h := r.State.History(lookup); len(h) > 0 && h[0].ID != id {
				at = time.UnixMilli(h[0].At)
			}
		}
	}
	return now.Add(-min(max(now.Sub(at), 0), r.Regret-regretLeast))
}

// updateReclaimableBytes updates the size of the unpinned replicas that are deleted as soon as space is needed.
func (r *Replicator) updateReclaimableBytes() {
	var bytes int64
	for id := range r.unpinned {
		x, _ := r.Copies.Replica(id)
		bytes += x.Bytes
	}
	r.reclaimable.Store(bytes)
	r.regretted = true
}

// Reclaimable returns the size of the unpinned replicas that are deleted as soon as space is needed.
func (r *Replicator) Reclaimable() int64 { return r.reclaimable.Load() }

// Discard lets unpinned replicas be deleted without the usual delay of RegretFor. It ignores content
// that is pinned.
func (r *Replicator) Discard(ids []content.ID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range ids {
		if r.Copies.Has(id) {
			r.discarded[id] = true
		}
	}
	r.Wake()
}

func (r *Replicator) hasDiscardRequests() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.discarded) > 0
}

func (r *Replicator) isDiscardRequested(id content.ID) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.discarded[id]
}

// isNewVersionSafeOrAbsent reports whether unpinned content has no new version, or one whose planned replicas
// all exist and were proved. The new version is the content that is now pinned under the same name. Missing
// proofs are requested.
func (r *Replicator) isNewVersionSafeOrAbsent(id content.ID, now time.Time) bool {
	for _, p := range r.Copies.PurposesOf(id) {
		b, bound := r.findCurrentBinding(p)
		if !bound || b.ID == id {
			continue
		}
		pin, _ := r.State.Pin(b.ID)
		place, _ := r.plan.Place(b.ID)
		if len(pin.Copies) == 0 || slices.ContainsFunc(place.Holders, func(h pinset.Peer) bool { return !slices.Contains(pin.Copies, h) }) || !r.checkOrRequestProofs(b.ID, now) {
			return false
		}
	}
	return true
}

// findCurrentBinding returns the present binding of the name under which a replica was pinned. It returns false if
// another group pinned it, or if the name was removed later.
func (r *Replicator) findCurrentBinding(p Purpose) (b pinset.Binding, bound bool) {
	lookup, named := r.findPinnedName(p)
	if !named {
		return b, false
	}
	return r.State.Resolve(lookup)
}

// findPinnedName returns the name under which a replica was pinned in this group.
func (r *Replicator) findPinnedName(p Purpose) (lookup string, named bool) {
	_, name, _ := strings.Cut(p.Name, "/")
	if p.Group != r.Group || name == "" {
		return "", false
	}
	lookup, err := share.LookupForm(name)
	return lookup, err == nil
}

// spaceState says whether unpinned replicas can stay.
type spaceState int

const (
	roomEnough spaceState = iota
	roomScarce            // the disk has little free space, or the replicas exceed the capacity
	roomNeeded            // a download has failed because space was missing, or one of the next would
)

func (r *Replicator) checkSpaceNeed() spaceState {
	if r.HasProblem(report.ProblemRoom) {
		return roomNeeded
	}
	var needed int64
	for _, id := range r.queue {
		if pin, _ := r.State.Pin(id); !r.Copies.Has(id) { // otherwise only its times and modes are missing
			needed += pin.Size
		}
	}
	u := r.Copies.Store.Usage()
	switch {
	case needed > 0 && (u.Free >= 0 && needed > u.Free || u.Quota > 0 && u.Used+u.Reserved+needed > u.Quota):
		return roomNeeded
	case u.Free >= 0 && u.Free < regretFree, u.Quota > 0 && u.Used > u.Quota:
		return roomScarce
	}
	return roomEnough
}

// mergeSpaceNeeds returns roomNeeded if any group of this peer has recently needed space, because all groups use the
// same store.
func (cs *Inventory) mergeSpaceNeeds(found spaceState, now time.Time) spaceState {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if found == roomNeeded {
		cs.roomNeededAt = now
	}
	if now.Sub(cs.roomNeededAt) < RegretSoon {
		return roomNeeded
	}
	return found
}

// recordReplicasForGroup records which replicas are kept or planned for this group. Content that was pinned again is
// no longer counted as unpinned.
func (r *Replicator) recordReplicasForGroup(useful []content.ID) {
	for id := range r.unpinned {
		if _, pinned := r.State.Pin(id); pinned || !r.Copies.Has(id) {
			delete(r.unpinned, id)
			r.Copies.setSuperseded(id, false)
		}
	}
	r.mu.Lock()
	maps.DeleteFunc(r.discarded, func(id content.ID, _ bool) bool {
		_, pinned := r.State.Pin(id)
		return pinned || !r.Copies.Has(id)
	})
	r.mu.Unlock()
	group := r.Member.Name() + "/"
	err := r.Copies.markKeptForGroup(useful, r.Group, r.epoch, func(id content.ID) string {
		for _, b := range r.State.NamesOf(id) {
			return group + b.Name
		}
		return group
	})
	if err != nil {
		r.Log.Warn("recording the groups of a replica failed: unpinned replicas may stay on the disk", "err", err)
	}
}

// checkOrRequestProofs reports whether all planned holders have recently proved their replicas. If not, it requests a
// check.
func (r *Replicator) checkOrRequestProofs(id content.ID, now time.Time) (proved bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	x := r.proofs[id]
	if !x.at.IsZero() && now.Sub(x.at) < proofValidFor {
		if place, _ := r.plan.Place(id); slices.Equal(place.Holders, x.by) {
			return true
		}
	}
	if now.Before(x.retryAt) || len(r.toProve) >= cap(r.toProve) {
		return false
	}
	x.retryAt = now.Add(challengeWait + proofRetry)
	r.proofs[id] = x
	r.toProve <- id // does not block: the capacity was checked above, and only this function sends, with r.mu held
	return false
}

// proofState is the last proof by the planned holders of some content, and the earliest time for the next check.
// It is removed when the replica is deleted, because the other members may have lost their replicas by the
// time the content is stored here again.
type proofState struct {
	at, retryAt time.Time
	by          []pinset.Peer
}

// requestQueuedProofs asks other members to prove their replicas of the contents in r.toProve.
func (r *Replicator) requestQueuedProofs(ctx context.Context) error {
	var tasks errgroup.Group
	for range proofsMax {
		tasks.Go(func() error {
			for {
				select {
				case id := <-r.toProve:
					r.recordProof(id, r.requestHolderProofs(ctx, id))
				case <-ctx.Done():
					return nil
				}
			}
		})
	}
	return tasks.Wait()
}

// recordProof stores which holders have proved their replicas; nil: the check failed.
func (r *Replicator) recordProof(id content.ID, by []pinset.Peer) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	x := proofState{retryAt: now.Add(proofRetry)}
	if by != nil {
		x.at, x.by = now, by
		r.Wake()
	}
	r.proofs[id] = x
	for id, x := range r.proofs {
		if len(r.proofs) <= cap(r.toProve) {
			break
		}
		if now.After(x.retryAt) && now.Sub(x.at) > proofValidFor {
			delete(r.proofs, id)
		}
	}
}

// requestHolderProofs asks the planned holders of some content to prove their replicas. It returns the holders if
// all succeed, otherwise nil. It reports failures to the leader.
func (r *Replicator) requestHolderProofs(ctx context.Context, id content.ID) (provedBy []pinset.Peer) {
	state, plan := r.Raft.Plan()
	place, pinned := plan.Place(id)
	if !pinned || len(place.Holders) == 0 {
		return nil
	}
	for _, p := range place.Holders[:min(len(place.Holders), holdersAskedMax)] {
		if p == r.Self && r.Copies.Has(id) {
			continue
		}
		err := r.requestReplicaProof(ctx, state, p, id)
		if errors.Is(err, share.ErrUnproven) {
			r.Log.Warn("a replica is kept because another member failed to prove its own", "peer", p, "id", id, "err", err)
			r.Accuse(wire.Accusation{Peer: p, ID: id})
		}
		if err != nil {
			return nil
		}
	}
	return place.Holders
}

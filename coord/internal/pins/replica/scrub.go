package replica

import (
	"context"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

const (
	// ScrubDefault is how often a stored replica is verified. Disks lose bits within months. Verifying all
	// replicas once a week reads about 2 MB per second for each terabyte.
	ScrubDefault = 7 * 24 * time.Hour
	ScrubMin     = 5 * time.Second
	// scrubRateMin is the lowest limit for the read rate of scrubbing, in bytes per second.
	scrubRateMin = 16 << 20
	scrubWait    = time.Hour // time limit for verifying one replica
	scrubRetry   = 5 * time.Second
	suspectedMax = 64 // maximum length of Replicator.suspected; if it is reached, a new entry replaces the last one
	// DamageEvery is the interval at which the store is asked whether it has found damaged replicas while
	// serving them.
	DamageEvery = 5 * time.Second
)

// damageFinder is a Store that also finds damage between scrubs.
type damageFinder interface {
	FindMissing(context.Context) error
	Damaged(context.Context) ([]content.ID, error)
}

// watchForDamagedReplicas checks once for replicas that are missing on the disk, and then regularly for replicas that
// were found to be damaged, or that the store has recovered.
func (r *Replicator) watchForDamagedReplicas(ctx context.Context) error {
	s, can := r.Copies.Store.(damageFinder)
	if !can {
		return nil
	}
	if !r.Copies.filesChecked.Swap(true) {
		if err := s.FindMissing(ctx); err != nil && ctx.Err() == nil {
			r.Log.Warn("checking for missing replicas failed", "err", err)
		}
	}
	tick := time.Tick(DamageEvery)
	for {
		ids, err := s.Damaged(ctx)
		if err != nil && ctx.Err() == nil {
			r.Log.Warn("reading the list of damaged replicas failed", "err", err)
		}
		if r.Copies.RefreshRecovered(ctx) || (err == nil && r.Copies.refreshDamaged(ids)) {
			r.Wake()
		}
		if r.Copies.forgetChangedAdoptions() {
			r.Wake()
		}
		if chans.Await(ctx, tick) != nil {
			return nil
		}
	}
}

// keepScrubbing verifies this member's replicas, the one with the oldest verification first. A replica is due after
// half of the period. During downloads, it can wait until three quarters of the period. So all replicas are
// verified within the period. Replicas that are damaged or failed a proof come before all others.
func (r *Replicator) keepScrubbing(ctx context.Context) error {
	tick := time.Tick(min(time.Minute, max(r.Scrub/100, 200*time.Millisecond)))
	again := map[content.ID]time.Time{} // replicas that could not be repaired, with the time of the next attempt
	failures := map[content.ID]int{}
	for {
		id, urgent, wait := r.nextReplicaToScrub(again, time.Now())
		if wait {
			select {
			case <-tick:
			case <-r.urgent:
			case <-awaitNextRetry(again):
			case <-ctx.Done():
				return nil
			}
			continue
		}
		if err := r.scrubReplica(ctx, id, urgent); err != nil && ctx.Err() == nil {
			r.Log.Warn("verifying a replica failed", "id", id, "err", err)
			again[id] = time.Now().Add(r.chooseScrubRetry(id, failures[id]))
			failures[id]++
		} else {
			delete(failures, id)
			delete(again, id)
		}
		if ctx.Err() != nil {
			return nil
		}
	}
}

// awaitNextRetry returns nil if no attempt lies ahead. The first repair after a start often fails, because the other members are not
// connected yet, and a member that runs only briefly would not live to see the next tick.
func awaitNextRetry(retryAt map[content.ID]time.Time) <-chan time.Time {
	var next time.Duration
	for _, at := range retryAt {
		if wait := time.Until(at); wait >= 0 && (next == 0 || wait < next) {
			next = wait + time.Millisecond
		}
	}
	if next == 0 {
		return nil
	}
	return time.After(next)
}

// chooseScrubRetry lets unpinned content wait longer each time, because a damaged version may stay for a year.
func (r *Replicator) chooseScrubRetry(id content.ID, failures int) time.Duration {
	if _, pinned := r.Raft.FSM.Clone().Pin(id); pinned {
		return scrubRetry
	}
	return doubleDelay(scrubRetry, failures, r.Scrub)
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

// nextReplicaToScrub returns the next replica to verify. The result wait is true if nothing is due.
func (r *Replicator) nextReplicaToScrub(retryAt map[content.ID]time.Time, now time.Time) (id content.ID, urgent, wait bool) {
	if r.Copies.IsUnmounted() {
		return id, false, true
	}
	if id, ok := r.takeNextRepair(retryAt, now); ok {
		return id, true, false
	}
	id, oldest := r.Copies.leastRecentlyVerified(retryAt, now)
	age := now.Sub(oldest)
	return id, false, id.IsZero() || age < r.Scrub/2 || (age < 3*r.Scrub/4 && r.Copies.isFetching())
}

func (r *Replicator) scrubReplica(ctx context.Context, id content.ID, urgent bool) error {
	ctx, cancel := context.WithTimeout(ctx, scrubWait)
	defer cancel()
	o := share.ScrubOptions{}
	if !urgent {
		o.Rate = max(scrubRateMin, int64(4*float64(r.Copies.storedBytes())/r.Scrub.Seconds()))
	}
	state := r.Raft.FSM.Clone()
	pin, pinned := state.Pin(id)
	if _, isOfGroup := r.Copies.findPurpose(id, r.Group); isOfGroup && !pinned {
		pin.Copies = r.guessVersionCopies(id)
	}
	r.Copies.Refresh(id) // the scrub of another version may have repaired it
	if x, _ := r.Copies.Replica(id); !pinned && !x.Damaged {
		// Of the earlier versions that have a file, only the oldest reads it.
		o.Except = r.Copies.findVersionBefore(id)
	}
	o.Sources = r.listDownloadSources(state, nil, pin)
	s, err := r.Copies.Store.Scrub(ctx, id, o)
	r.Copies.Refresh(id)
	if s.Damaged > 0 {
		r.Log.Warn("a replica was damaged", "id", id, "groups", s.Damaged, "fetched", s.Fetched, "err", err)
	}
	problem := report.Problem("")
	if x, _ := r.Copies.Replica(id); x.Damaged {
		problem = classifyFetchError(err)
	}
	r.Problems.setProblem(id, problem)
	r.Wake()
	return err
}

// guessVersionCopies returns the members that may have an earlier version, beginning with the holders of its name.
func (r *Replicator) guessVersionCopies(id content.ID) (members []pinset.Peer) {
	state, plan := r.Raft.Plan()
	for _, l := range r.Labels.findLabels(state, id) {
		current, _ := state.Resolve(l.Lookup)
		place, _ := plan.Place(current.ID)
		members = append(members, place.Holders...)
	}
	for _, m := range state.Members() {
		if state.MayStore(m.Peer) {
			members = append(members, m.Peer)
		}
	}
	return members
}

func (r *Replicator) setRepairQueue(ids []content.ID) {
	r.mu.Lock()
	r.repairs = ids
	r.mu.Unlock()
	if len(ids) > 0 {
		chans.TrySend(r.urgent, struct{}{})
	}
}

// AddMend records that a replica may be damaged, so that it is verified before all others.
func (r *Replicator) AddMend(id content.ID) {
	r.mu.Lock()
	r.suspected = append(r.suspected[:min(len(r.suspected), suspectedMax)], id)
	r.mu.Unlock()
	chans.TrySend(r.urgent, struct{}{})
}

// takeNextRepair returns the next replica to repair, and removes it from its list. It drops replicas whose next
// attempt is not due yet.
func (r *Replicator) takeNextRepair(retryAt map[content.ID]time.Time, now time.Time) (content.ID, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, list := range []*[]content.ID{&r.suspected, &r.repairs} {
		for len(*list) > 0 {
			id := (*list)[0]
			*list = (*list)[1:]
			if now.After(retryAt[id]) && r.Copies.Has(id) {
				return id, true
			}
		}
	}
	return content.ID{}, false
}

package replica

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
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
	suspectedMax = 64 // maximum length of Scrubber.suspected; if it is reached, a new entry replaces the last one
	// DamageEvery is the interval at which the store is asked whether it has found damaged replicas while
	// serving them.
	DamageEvery = 5 * time.Second
)

// Scrubber verifies and repairs this member's replicas. It owns the queues of those that can't wait for their turn.
type Scrubber struct {
	group    record.GroupID
	self     pinset.Peer
	raft     *raftnode.Node
	copies   *Inventory
	period   time.Duration // in which each replica is verified
	log      *slog.Logger
	labels   *Labels
	problems *Problems
	wakeLoop signal

	urgent signal // a replica needs to be verified or repaired

	mu        sync.Mutex
	suspected []content.ID // guarded by mu: replicas to verify first
	repairs   []content.ID // guarded by mu: replicas to verify after the suspected ones, but before all others
}

func newScrubber(c Config, labels *Labels, problems *Problems, wakeLoop signal) *Scrubber {
	return &Scrubber{
		group:    c.Group,
		self:     c.Self,
		raft:     c.Raft,
		copies:   c.Copies,
		period:   c.Scrub,
		log:      c.Log,
		labels:   labels,
		problems: problems,
		wakeLoop: wakeLoop,
		urgent:   newSignal(),
	}
}

// damageFinder is a Store that also finds damage between scrubs.
type damageFinder interface {
	FindMissing(context.Context) error
	Damaged(context.Context) ([]content.ID, error)
}

// watchForDamagedReplicas checks once for replicas that are missing on the disk, and then regularly for replicas that
// were found to be damaged, or that the store has recovered.
func (sc *Scrubber) watchForDamagedReplicas(ctx context.Context) error {
	s, can := sc.copies.Store.(damageFinder)
	if !can {
		return nil
	}

	if !sc.copies.filesChecked.Swap(true) {
		if err := s.FindMissing(ctx); err != nil && ctx.Err() == nil {
			sc.log.Warn("checking for missing replicas failed", "err", err)
		}
	}

	tick := time.Tick(DamageEvery)
	for {
		ids, err := s.Damaged(ctx)
		if err != nil && ctx.Err() == nil {
			sc.log.Warn("reading the list of damaged replicas failed", "err", err)
		}
		if sc.copies.RefreshRecovered(ctx) || (err == nil && sc.copies.refreshDamaged(ids)) {
			sc.wakeLoop.send()
		}
		if sc.copies.forgetChangedAdoptions() {
			sc.wakeLoop.send()
		}
		if chans.Await(ctx, tick) != nil {
			return nil
		}
	}
}

// keepScrubbing verifies this member's replicas, the one with the oldest verification first. A replica is due after
// half of the period. During downloads, it can wait until three quarters of the period. So all replicas are
// verified within the period. Replicas that are damaged or failed a proof come before all others.
func (sc *Scrubber) keepScrubbing(ctx context.Context) error {
	tick := time.Tick(min(time.Minute, max(sc.period/100, 200*time.Millisecond)))
	again := map[content.ID]time.Time{} // replicas that could not be repaired, with the time of the next attempt
	failures := map[content.ID]int{}

	for {
		id, urgent, wait := sc.nextReplicaToScrub(again, time.Now())
		if wait {
			select {
			case <-tick:
			case <-sc.urgent:
			case <-awaitNextRetry(again):
			case <-ctx.Done():
				return nil
			}
			continue
		}

		if err := sc.scrubReplica(ctx, id, urgent); err != nil && ctx.Err() == nil {
			sc.log.Warn("verifying a replica failed", "id", id, "err", err)
			again[id] = time.Now().Add(sc.chooseScrubRetry(id, failures[id]))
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
func (sc *Scrubber) chooseScrubRetry(id content.ID, failures int) time.Duration {
	if _, pinned := sc.raft.FSM.Clone().Pin(id); pinned {
		return scrubRetry
	}
	return doubleDelay(scrubRetry, failures, sc.period)
}

// nextReplicaToScrub returns the next replica to verify. The result wait is true if nothing is due.
func (sc *Scrubber) nextReplicaToScrub(retryAt map[content.ID]time.Time, now time.Time) (id content.ID, urgent, wait bool) {
	if sc.copies.IsUnmounted() {
		return id, false, true
	}
	if id, ok := sc.takeNextRepair(retryAt, now); ok {
		return id, true, false
	}
	id, oldest := sc.copies.leastRecentlyVerified(retryAt, now)
	age := now.Sub(oldest)
	return id, false, id.IsZero() || age < sc.period/2 || (age < 3*sc.period/4 && sc.copies.isFetching())
}

func (sc *Scrubber) scrubReplica(ctx context.Context, id content.ID, urgent bool) error {
	ctx, cancel := context.WithTimeout(ctx, scrubWait)
	defer cancel()

	o := share.ScrubOptions{}
	if !urgent {
		o.Rate = max(scrubRateMin, int64(4*float64(sc.copies.storedBytes())/sc.period.Seconds()))
	}

	state := sc.raft.FSM.Clone()
	pin, pinned := state.Pin(id)
	if _, isOfGroup := sc.copies.findPurpose(id, sc.group); isOfGroup && !pinned {
		pin.Copies = sc.guessVersionCopies(id)
	}
	sc.copies.Refresh(id) // the scrub of another version may have repaired it
	if x, _ := sc.copies.Replica(id); !pinned && !x.Damaged {
		// Of the earlier versions that have a file, only the oldest reads it.
		o.Except = sc.copies.findVersionBefore(id)
	}
	o.Sources = listDownloadSources(sc.self, state, nil, pin)

	s, err := sc.copies.Store.Scrub(ctx, id, o)
	sc.copies.Refresh(id)
	if s.Damaged > 0 {
		sc.log.Warn("a replica was damaged", "id", id, "groups", s.Damaged, "fetched", s.Fetched, "err", err)
	}

	problem := report.Problem("")
	if x, _ := sc.copies.Replica(id); x.Damaged {
		problem = classifyFetchError(err)
	}
	sc.problems.setProblem(id, problem)
	sc.wakeLoop.send()
	return err
}

// guessVersionCopies returns the members that may have an earlier version, beginning with the holders of its name.
func (sc *Scrubber) guessVersionCopies(id content.ID) (members []pinset.Peer) {
	state, plan := sc.raft.Plan()
	for _, l := range sc.labels.findLabels(state, id) {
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

func (sc *Scrubber) setRepairQueue(ids []content.ID) {
	sc.mu.Lock()
	sc.repairs = ids
	sc.mu.Unlock()
	if len(ids) > 0 {
		sc.urgent.send()
	}
}

// AddMend records that a replica may be damaged, so that it is verified before all others.
func (sc *Scrubber) AddMend(id content.ID) {
	sc.mu.Lock()
	sc.suspected = append(sc.suspected[:min(len(sc.suspected), suspectedMax)], id)
	sc.mu.Unlock()
	sc.urgent.send()
}

// takeNextRepair returns the next replica to repair, and removes it from its list. It drops replicas whose next
// attempt is not due yet.
func (sc *Scrubber) takeNextRepair(retryAt map[content.ID]time.Time, now time.Time) (content.ID, bool) {
	sc.mu.Lock()
	defer sc.mu.Unlock()
	for _, list := range []*[]content.ID{&sc.suspected, &sc.repairs} {
		for len(*list) > 0 {
			id := (*list)[0]
			*list = (*list)[1:]
			if now.After(retryAt[id]) && sc.copies.Has(id) {
				return id, true
			}
		}
	}
	return content.ID{}, false
}

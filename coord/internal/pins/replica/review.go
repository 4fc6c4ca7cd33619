package replica

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
)

// The holders of a name's current version look after its earlier ones. The log says nothing about that, because a member
// of an earlier release stops at a command that it does not know. Instead, each member reviews a name when it starts, and when the
// name, its holders or the members change. It asks the others which versions they have (survey.go), and then
//
//	as a holder    copies those with too few copies, after the pins and while it has room (copyversions.go)
//	otherwise      lets its own go when the holders have proved theirs (handover.go)
//
// A review that leaves nothing to do is not repeated, so an idle group is silent.

const (
	// reviewRetry is the time until an unfinished review is repeated. It doubles each time.
	reviewRetry = 2 * time.Second
	// missedRetriesMax is how often a review is repeated for a member that is offline. That member offers its versions when it
	// is online again.
	missedRetriesMax = 3
)

// A review is this member's progress with the earlier versions of one name.
type review struct {
	index   uint64        // log index of the current version
	holders []pinset.Peer // of the current version

	due        time.Time // zero: nothing is left to do
	attempts   int
	hasOffered bool                     // the holders were told that they lack versions
	handedOver map[content.ID]time.Time // when the holders proved each version; not modified
}

// reviews has the names whose earlier versions this member has, or should have.
type reviews struct {
	wake chan struct{} // capacity 1

	// Only used by keepReviewing:
	index   uint64 // of the state from which byName was made; 0: make it again
	members []pinset.Member

	mu      sync.Mutex
	byName  map[string]review // guarded by mu; only keepReviewing changes it
	offered map[string]bool   // guarded by mu: keys of byName that are due at once
}

func (rs *reviews) get(lookup string) (_ review, found bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	x, found := rs.byName[lookup]
	return x, found
}

func (rs *reviews) put(lookup string, x review) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.byName[lookup] = x
}

func (rs *reviews) takeDue(now time.Time) (lookups []string) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for lookup, x := range rs.byName {
		if rs.offered[lookup] || (!x.due.IsZero() && !now.Before(x.due)) {
			lookups = append(lookups, lookup)
		}
	}
	clear(rs.offered)
	return lookups
}

// ReviewSoon makes this member look for earlier versions of a name that it lacks.
func (r *Replicator) ReviewSoon(lookup string) {
	r.reviews.mu.Lock()
	defer r.reviews.mu.Unlock()
	if _, found := r.reviews.byName[lookup]; found {
		r.reviews.offered[lookup] = true
	}
}

// keepReviewing is woken by each step of reconcileStore that has no pin to download.
func (r *Replicator) keepReviewing(ctx context.Context) error {
	for chans.Await(ctx, r.reviews.wake) == nil {
		if !isUpToDate(r.Raft) {
			r.reviews.index, r.reviews.members = 0, nil // others may have missed this member, so it reviews all names afterwards
			continue
		}
		_, plan := r.Raft.Plan()
		begun := time.Now()
		r.scheduleReviews(plan, begun)
		r.reconsiderDeclined()
		due := r.reviews.takeDue(begun)
		pause := min(idlePauseFactor*time.Since(begun), time.Minute)
		if len(due) > 0 {
			r.reviewNames(ctx, plan, due)
			pause = max(pause, ReplicateEvery)
		}
		chans.Await(ctx, time.After(pause)) // the loop's condition notices the end of ctx
	}
	return nil
}

// scheduleReviews begins a review for each name whose situation has changed.
func (r *Replicator) scheduleReviews(plan *pinset.Plan, now time.Time) {
	state := plan.State()
	rs := &r.reviews
	if state.Index() == rs.index {
		return
	}
	members := state.Members()
	areMembersSame := slices.EqualFunc(members, rs.members, storesAlike)
	rs.index = state.Index()
	rs.members = members
	labeled := sync.OnceValue(func() map[string]bool { return r.Copies.listLabeledNames(r.Group) })
	next := map[string]review{}
	for lookup, current := range state.ReplacedNames() {
		place, _ := plan.Place(current.ID)
		isHolder := slices.Contains(place.Holders, r.Self)
		if r.IsSecondName(lookup) || (!isHolder && !labeled()[lookup]) {
			continue
		}
		slices.Sort(place.Holders)
		x, _ := rs.get(lookup)
		if isHolder && x.index != current.Index && r.hasVersionsSince(state.History(lookup), x.index) {
			x.index = current.Index
		}
		isSame := areMembersSame && x.index == current.Index && slices.Equal(x.holders, place.Holders)
		if !isSame {
			x = review{index: current.Index, holders: place.Holders, due: now}
		}
		next[lookup] = x
	}
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.byName = next
}

func storesAlike(a, b pinset.Member) bool {
	return a.Peer == b.Peer && a.Capacity == b.Capacity && a.NoStore == b.NoStore && a.Away == b.Away
}

// hasVersionsSince reports whether this member has the version of a log index, and all that were replaced after it.
func (r *Replicator) hasVersionsSince(history []pinset.Binding, index uint64) bool {
	for _, b := range history[1:] {
		if !r.Copies.Has(b.ID) {
			return false
		}
		if b.Index == index {
			return true
		}
	}
	return false
}

func (r *Replicator) reviewNames(ctx context.Context, plan *pinset.Plan, lookups []string) {
	surveyor := r.newSurveyor(plan)
	for _, lookup := range lookups {
		if ctx.Err() != nil {
			return
		}
		x, _ := r.reviews.get(lookup)
		isDone := r.actOnSurvey(ctx, surveyor.surveyName(ctx, lookup), &x)
		x.due = time.Time{}
		if !isDone || (surveyor.hasMissedMember && x.attempts < missedRetriesMax) {
			x.due = time.Now().Add(doubleDelay(reviewRetry, x.attempts, r.Scrub))
			x.attempts++
		}
		r.reviews.put(lookup, x)
	}
}

func (r *Replicator) actOnSurvey(ctx context.Context, s *survey, x *review) (isDone bool) {
	r.Deletions.learnOfDeletedFirst(s, r.Self)
	wanted := s.listWanted(r.Deletions.IsFirstDeleted(s.lookup, s.history), r.Regret, time.Now())
	if !x.hasOffered {
		x.hasOffered = r.offerVersions(ctx, s, wanted)
	}
	if slices.Contains(s.place.Holders, r.Self) {
		return r.copyVersions(ctx, s, wanted)
	}
	x.handedOver, isDone = r.handOverVersions(ctx, s, wanted)
	return isDone
}

// doubleDelay returns first, doubled for each failure, and at most longest.
func doubleDelay(first time.Duration, failures int, longest time.Duration) time.Duration {
	return min(first<<min(failures, 20), longest)
}

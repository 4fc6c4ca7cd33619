package replica

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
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

// Reviewer moves earlier versions to the holders of their names. It owns the reviews, and the downloads of versions. It deletes no
// complete replica, but records which ones the holders have proved.
type Reviewer struct {
	group        record.GroupID
	self         pinset.Peer
	raft         *raftnode.Node
	copies       *Inventory
	member       Member
	scrub        time.Duration // see Config.Scrub
	regret       time.Duration // see Config.Regret
	isSecondName func(string) bool
	log          *slog.Logger
	labels       *Labels
	deletions    *Deletions

	reviews    reviews
	copying    versionCopies
	awaitsPins atomic.Bool // a pin is to be downloaded, so earlier versions wait
}

func newReviewer(c Config, labels *Labels, deletions *Deletions) *Reviewer {
	return &Reviewer{
		group:        c.Group,
		self:         c.Self,
		raft:         c.Raft,
		copies:       c.Copies,
		member:       c.Member,
		scrub:        c.Scrub,
		regret:       c.Regret,
		isSecondName: c.IsSecondName,
		log:          c.Log,
		labels:       labels,
		deletions:    deletions,
		reviews:      reviews{wake: newSignal(), offered: map[string]bool{}},
		copying:      versionCopies{attrsTries: map[content.ID]int{}, declined: map[content.ID]declinedVersion{}},
	}
}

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
	wake signal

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
func (r *Reviewer) ReviewSoon(lookup string) {
	r.reviews.mu.Lock()
	defer r.reviews.mu.Unlock()
	if _, found := r.reviews.byName[lookup]; found {
		r.reviews.offered[lookup] = true
	}
}

// setAwaitsPins records whether a pin is to be downloaded. If not, it wakes keepReviewing.
func (r *Reviewer) setAwaitsPins(awaits bool) {
	r.awaitsPins.Store(awaits)
	if !awaits {
		r.reviews.wake.send()
	}
}

// keepReviewing is woken by each step of reconcileStore that has no pin to download.
func (r *Reviewer) keepReviewing(ctx context.Context) error {
	for chans.Await(ctx, r.reviews.wake) == nil {
		if !isUpToDate(r.raft) {
			r.reviews.index, r.reviews.members = 0, nil // others may have missed this member, so it reviews all names afterwards
			continue
		}

		_, plan := r.raft.Plan()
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
func (r *Reviewer) scheduleReviews(plan *pinset.Plan, now time.Time) {
	state := plan.State()
	rs := &r.reviews
	if state.Index() == rs.index {
		return
	}

	members := state.Members()
	areMembersSame := slices.EqualFunc(members, rs.members, storesAlike)
	rs.index = state.Index()
	rs.members = members

	labeled := sync.OnceValue(func() map[string]bool { return r.copies.listLabeledNames(r.group) })
	next := map[string]review{}
	for lookup, current := range state.ReplacedNames() {
		place, _ := plan.Place(current.ID)
		isHolder := slices.Contains(place.Holders, r.self)
		if r.isSecondName(lookup) || (!isHolder && !labeled()[lookup]) {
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
func (r *Reviewer) hasVersionsSince(history []pinset.Binding, index uint64) bool {
	for _, b := range history[1:] {
		if !r.copies.Has(b.ID) {
			return false
		}
		if b.Index == index {
			return true
		}
	}
	return false
}

func (r *Reviewer) reviewNames(ctx context.Context, plan *pinset.Plan, lookups []string) {
	surveyor := r.newSurveyor(plan)
	for _, lookup := range lookups {
		if ctx.Err() != nil {
			return
		}
		x, _ := r.reviews.get(lookup)
		isDone := r.actOnSurvey(ctx, surveyor.surveyName(ctx, lookup), &x)
		x.due = time.Time{}
		if !isDone || (surveyor.hasMissedMember && x.attempts < missedRetriesMax) {
			x.due = time.Now().Add(doubleDelay(reviewRetry, x.attempts, r.scrub))
			x.attempts++
		}
		r.reviews.put(lookup, x)
	}
}

func (r *Reviewer) actOnSurvey(ctx context.Context, s *survey, x *review) (isDone bool) {
	r.deletions.learnOfDeletedFirst(s, r.self)
	wanted := s.listWanted(r.deletions.IsFirstDeleted(s.lookup, s.history), r.regret, time.Now())
	if !x.hasOffered {
		x.hasOffered = r.offerVersions(ctx, s, wanted)
	}
	if slices.Contains(s.place.Holders, r.self) {
		return r.copyVersions(ctx, s, wanted)
	}
	x.handedOver, isDone = r.handOverVersions(ctx, s, wanted)
	return isDone
}

// doubleDelay returns first, doubled for each failure, and at most longest.
func doubleDelay(first time.Duration, failures int, longest time.Duration) time.Duration {
	return min(first<<min(failures, 20), longest)
}

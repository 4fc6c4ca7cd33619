// Package replica stores this peer's replicas of pinned content, as planned by its groups. It downloads,
// verifies and repairs replicas, asks other members to prove theirs, and deletes a replica when enough other
// members have one.
//
// It does not decide what is pinned or which member stores it. That is in the group's state,
// coord/internal/state/pinset.
//
// Start reading with Replicator and its method reconcileStore in this file. Each group has one Replicator, which
// consists of these parts:
//
//	Reporter      report.go      informs the leader of the differences between the plan and the disk
//	Fetcher       fetch.go       downloads pins; Problems in problems.go has the failures
//	Volunteer     volunteer.go   chooses pins that the plan assigns to others, also in standin.go
//	Room          room.go        makes room for a pin, also in loans.go
//	Scrubber      scrub.go       verifies and repairs replicas
//	prover        prove.go       asks other members to prove theirs
//	Labels        purpose.go     records why a replica is kept; versions.go knows the earlier versions of names from that
//	Reviewer      review.go      moves versions with their names
//	versionJudge  fates.go       decides which versions stay, with thinning.go and first.go
//	Discards      discard.go     has a person's requests to delete; Deletions in deletions.go remembers them
//	Releaser      release.go     deletes replicas
//
// Inventory in store.go is shared by all groups: it has the store and its content.
package replica

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/sync/errgroup"
)

const (
	loadRetry      = 10 * time.Second       // time until the store is read again after an error
	ReplicateEvery = time.Second            // time between two calls of Replicator.reconcileStore if nothing changes; longer in a large group
	ReplicateLeast = 100 * time.Millisecond // shortest time between two calls of Replicator.reconcileStore
	// busyPauseFactor and idlePauseFactor limit the processor time that Replicator.reconcileStore uses in a large
	// group. The pause after a step is this many times as long as the step took to compare the state with the
	// store. idlePauseFactor applies if there was nothing to do.
	busyPauseFactor = 25
	idlePauseFactor = 100
)

type Config struct {
	Group  record.GroupID
	Dir    string // has this member's files of the group
	Self   pinset.Peer
	Raft   *raftnode.Node
	Copies *Inventory
	Scrub  time.Duration // period in which each replica is verified
	Regret time.Duration // how long a replica stays after it was unpinned; 0: RegretFor
	Member Member
	// IsSecondName reports whether a lookup form only keeps a version of another name.
	IsSecondName func(string) bool
	Log          *slog.Logger
}

// Member is this peer's membership of the group.
type Member interface {
	// Name returns the group's local name.
	Name() string
	AddrsOf(peer.ID) peer.AddrInfo
	// Adopts reports whether the user's own files, which this peer shares without copying them, count as its
	// replicas.
	Adopts() bool
	// NextPulse returns a channel that is closed at the group's next regular check.
	NextPulse() <-chan struct{}
	// Report sends a report to the leader, which may be this member.
	Report(ctx context.Context, leader peer.ID, r wire.Report) error
	// Ask sends a request to a member, which may be this one.
	Ask(context.Context, pinset.Peer, wire.Request) (wire.Answer, error)
	// WantedElsewhere reports whether another group may need this peer's replica of a content.
	WantedElsewhere(content.ID) bool
	// SettleQuota updates the store's quota after this peer's capacity has changed.
	SettleQuota()
}

// Replicator keeps this member's replicas as the group plans them. Each step compares the state with the
// store, starts downloads and deletions, and reports differences to the leader. Its parts do that work, and
// none of them knows the Replicator.
//
// Replicas are made and deleted in the order below. After a crash, the next step continues where the last one
// has stopped.
//
//	planned here → downloaded, verified and on disk → reported → in the state
//	planned elsewhere → N other members have verified replicas → removed from the state → deleted
type Replicator struct {
	Config

	// View is that of the last step. Only the goroutine that runs runReconcileLoop uses it.
	View View

	// These parts keep records for the others:
	Labels    *Labels
	Deletions *Deletions
	Discards  *Discards
	Problems  *Problems

	// These parts decide and act:
	Reporter  *Reporter
	Scrubber  *Scrubber
	Volunteer *Volunteer
	Reviewer  *Reviewer
	Room      *Room
	Fetcher   *Fetcher
	Releaser  *Releaser
	prover    *prover
	judge     *versionJudge

	wake signal // a step is needed
}

// Open reads the store, and retries until it succeeds. It returns nil if ctx ends first.
func Open(ctx context.Context, c Config) *Replicator {
	for logged := false; ; logged = true {
		err := c.Copies.Load(ctx)
		if err == nil {
			break
		}
		if !logged && ctx.Err() == nil {
			c.Log.Error("the replica store can't be read: this member provides no replicas until it can", "err", err)
		}
		if chans.Await(ctx, time.After(loadRetry)) != nil {
			return nil
		}
	}

	c.Regret = cmp.Or(c.Regret, RegretFor)
	return newReplicator(c)
}

// newReplicator connects the parts. Each one uses only parts that are made before it.
func newReplicator(c Config) *Replicator {
	r := &Replicator{Config: c, wake: newSignal()}
	r.Labels = newLabels(c)
	r.Deletions = openDeletions(c)
	r.Discards = newDiscards(c.Copies, r.wake)
	r.Problems = newProblems()

	r.Reporter = newReporter(c, r.wake)
	r.prover = newProver(c, r.Reporter.Accuse, r.wake)
	r.Scrubber = newScrubber(c, r.Labels, r.Problems, r.wake)
	r.Volunteer = newVolunteer(c, r.Problems, r.wake)
	r.Reviewer = newReviewer(c, r.Labels, r.Deletions)

	r.Room = openRoom(c, r.Labels, newRemover(c, r.prover.forgetProof), r.Reviewer.copying.decline)
	r.Fetcher = newFetcher(c, r.Problems, r.Volunteer, r.Room, r.Reviewer.copying.giveWay, r.wake)
	r.judge = newVersionJudge(c, r.Labels, r.Deletions, r.Discards, r.prover, &r.Reviewer.reviews)
	r.Releaser = newReleaser(c, r.judge, r.Room, r.Fetcher)
	return r
}

func (r *Replicator) Run(ctx context.Context) error {
	defer r.Copies.setExpendable(r.Group, nil)

	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error { return r.runReconcileLoop(ctx) })
	tasks.Go(func() error { return r.Reporter.sendHeartbeats(ctx) })
	tasks.Go(func() error { return r.Scrubber.keepScrubbing(ctx) })
	tasks.Go(func() error { return r.Scrubber.watchForDamagedReplicas(ctx) })
	tasks.Go(func() error { return r.prover.keepRequestingProofs(ctx) })
	tasks.Go(func() error { return r.prover.requestQueuedProofs(ctx) })
	tasks.Go(func() error { return r.Reviewer.keepReviewing(ctx) })
	tasks.Go(func() error { return r.Volunteer.keepStandingIn(ctx) })
	return tasks.Wait()
}

// Wake makes the Replicator compare its replicas with the plan again soon.
func (r *Replicator) Wake() { r.wake.send() }

func (r *Replicator) runReconcileLoop(ctx context.Context) error {
	defer func() { r.Fetcher.awaitFetches(r.View) }() // with the view of the last step

	timer := time.NewTimer(0)
	defer timer.Stop()
	var changed <-chan struct{}
	var notBefore time.Time
	var steps stepTimes
	soon := func() { timer.Reset(max(0, time.Until(notBefore))) }

	for {
		select {
		case <-changed:
			changed = nil
			if !r.Fetcher.hasQueue() { // otherwise, the end of a download triggers the next step
				soon()
			}
		case <-r.wake:
			soon()
		case f := <-r.Fetcher.results:
			r.Fetcher.recordFetchResult(r.View, f)
			r.Fetcher.startFetches(ctx, r.View)
			if f.err == nil || !r.Fetcher.hasQueue() {
				soon()
			}
		case <-timer.C:
			changed = r.Raft.FSM.Changed()
			least, regular := steps.choosePauses(r.reconcileStore(ctx))
			timer.Reset(regular)
			notBefore = time.Now().Add(least)
		case <-ctx.Done():
			return nil
		}
	}
}

// stepTimes remembers how long the last call of reconcileStore took to compare.
type stepTimes struct{ last time.Duration }

// choosePauses returns the shortest and the regular pause after a step. It goes by the faster of the last two steps.
// Otherwise one stall of the machine or its disk would stop the replication for many times as long.
func (s *stepTimes) choosePauses(settled bool, took time.Duration) (least, regular time.Duration) {
	faster := min(took, s.last)
	s.last = took

	factor := time.Duration(busyPauseFactor)
	if settled {
		factor = idlePauseFactor
	}
	return max(ReplicateLeast, busyPauseFactor*faster), max(ReplicateEvery, factor*faster)
}

// reconcileStore does everything that is due. It returns whether the store matches the group's state (settled), and how
// long the comparison took.
func (r *Replicator) reconcileStore(ctx context.Context) (settled bool, took time.Duration) {
	now := time.Now()
	r.Fetcher.collectFinishedFetches(r.View)
	r.Member.SettleQuota()

	state, plan := r.Raft.Plan()
	if _, member := state.Member(r.Self); !member || !r.Raft.HasJoined(state) {
		return false, 0
	}

	have := r.Copies.Snapshot()
	d := compareWithStore(state, plan, r.Self, have)
	r.Volunteer.addVolunteered(&d, plan)
	withoutAttrs := r.Fetcher.findMissingAttrs(state, have, d)
	incomplete := slices.Concat(d.missing, withoutAttrs)
	took = time.Since(now)

	isStateNew := r.View.State == nil || r.View.State.Index() != state.Index()
	r.View = View{State: state, Plan: plan, Epoch: EpochOfState(state)}
	r.Fetcher.queueDueDownloads(incomplete, now)
	r.Releaser.forgetPinnedEndings(r.View)
	if isStateNew {
		r.Deletions.forgetOutdatedDeletions(state)
	}

	// This comes before the download, because a replica without a recorded group is never deleted after it is unpinned.
	r.Labels.recordPurposes(r.View, d.listWanted(state))
	r.Fetcher.cancelUnplannedDownloads(d, withoutAttrs)

	for _, id := range r.Copies.Partials() {
		if !d.planned[id] {
			d.drop = append(d.drop, id)
		}
	}
	r.Releaser.deleteUnneededReplicas(ctx, r.View, d.drop, now) // before the downloads, which may need the space
	r.Fetcher.retryWithMoreRoom()
	r.Fetcher.startFetches(ctx, r.View)

	d.spare = slices.DeleteFunc(d.spare, func(id content.ID) bool { return !r.prover.checkOrRequestProofs(r.View.Plan, id, now) })
	r.Reporter.reportChangesToLeader(ctx, r.Raft.Leader(), d, now)
	r.Scrubber.setRepairQueue(append(d.repair, r.Releaser.listDamagedVersions(have)...))

	r.Reviewer.setAwaitsPins(r.Problems.isAnyUntried(d.missing))
	r.Reporter.noteLeader(r.Raft.Leader())

	differences := len(d.missing) + len(d.gone) + len(d.stored) + len(d.spare) + len(d.repair)
	settled = differences == 0 && len(d.drop) <= r.Releaser.countKept()
	return settled, took
}

// AddDiskState sets the fields of x that say why there is no room for a pin. free is in bytes. A new version of a
// directory needs only what it adds, and that is unknown until its download is tried.
func (r *Replicator) AddDiskState(x *report.Holding, state *pinset.State, pin pinset.Pin, free int64) {
	if pin.Kind == pinset.KindDir && !r.Copies.findPreviousVersion(state, pin.ID).IsZero() {
		pin.Size = 0
	}
	MarkIfDiskFull(x, pin.Size, free)

	r.Problems.addRefusalTo(x, pin.ID)
}

// ListVersionsByHealth returns the versions of a name of which this member has an intact or a damaged replica, newest first.
func (r *Replicator) ListVersionsByHealth(state *pinset.State, lookup string) (intact, damaged []report.Version) {
	history := state.History(lookup)
	removal := findRemoval(history)
	stored := r.judge.listStored(state, lookup, nil)

	for _, v := range stored {
		isGone := r.Deletions.isDeletedAtOnce(lookup, history, v) && !r.Releaser.awaitsSuccessor(v.ID)
		if isGone {
			continue // another name may still keep the replica
		}

		version := report.Version{
			Binding:   v.Binding,
			Original:  r.Labels.findOriginal(state, v.Binding),
			IsRemoved: v.isDeleted || v.Index < removal.Index,
			IsFirst:   v.isFirst && !r.IsSecondName(lookup),
		}
		if x, _ := r.Copies.Replica(v.ID); x.Damaged {
			damaged = append(damaged, version)
		} else {
			intact = append(intact, version)
		}
	}
	return intact, damaged
}

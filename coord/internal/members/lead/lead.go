// Package lead does the work of the member that leads a group. It promotes learners to voters, removes
// expired pins, commits the members' reports about replicas, detects members that are offline or dishonest,
// and compares the members' states.
//
// It does not elect the leader or replicate the log. Raft does: see coord/internal/state/raftnode.
//
// Start reading with Leader.Run in this file. votes.go gives votes, and spare.go keeps their number odd.
// successor.go replaces a voter that goes, and onevoter.go keeps the vote with one member.
// reports.go and copies.go process reports, and judge.go requests proofs. ages.go measures time without
// trusting clocks. plan.go predicts the effect of membership changes.
package lead

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
)

const (
	MarkEvery   = 30 * time.Second // time between two comparisons of the members' states
	expireEvery = time.Second
)

type Config struct {
	Group  record.GroupID
	Self   pinset.Peer
	Dir    string           // the group's directory, for ages.json
	Scrub  time.Duration    // period in which each replica is verified
	Wall   func() time.Time // this peer's clock, which can be wrong
	Member Member
	Log    *slog.Logger
}

// Member is this peer's membership of the group.
type Member interface {
	// Ask sends one request to another member.
	Ask(context.Context, pinset.Peer, wire.Request) (wire.Answer, error)
	// GroupFile returns the content of group.json.
	GroupFile() record.File
	Addrs() []string
	// NextPulse returns a channel that is closed at the group's next regular check.
	NextPulse() <-chan struct{}
	// Prove asks a member to prove its replica of some content.
	Prove(context.Context, *pinset.State, pinset.Peer, content.ID) error
	// RequestScrub requests that this member verifies its own replica.
	RequestScrub(content.ID)
}

// Leader does the leader's work while this member leads. It also measures elapsed time while another member
// leads: see entryAges.
type Leader struct {
	Config
	client pinset.Client // identifies this member's commands, together with seq
	seq    atomic.Uint64
	kicked chan struct{} // capacity 1; makes Run check for work immediately

	ages       *entryAges
	reports    reportTracker
	suspicions chan suspicion // capacity suspicionsMax; further ones are dropped, and reported again later
	handedOver time.Time      // used only by CheckSuspicions: when it last tried to hand over leadership; see handOverAfterRepair

	votesLock      chan struct{} // capacity 1; see LockVotes
	spareKeptUntil time.Time     // guarded by votesLock: takeSpareVote does nothing before this time
	markSettledAt  uint64        // guarded by votesLock: index of a state that needs no mark; see onevoter.go
}

func New(c Config) *Leader {
	l := &Leader{
		Config:     c,
		kicked:     make(chan struct{}, 1),
		ages:       openEntryAges(c.Dir),
		suspicions: make(chan suspicion, suspicionsMax),
		votesLock:  make(chan struct{}, 1),
	}
	rand.Read(l.client[:])
	return l
}

// tenure is the leader's data for one term.
type tenure struct {
	term          uint64
	caughtUpSince map[pinset.Peer]time.Time // since when a learner's log is up to date
	lastCommit    uint64                    // commit index at the last check; a learner that has all entries up to this index is up to date
	marked        time.Time
	expiredAt     time.Time // time of the last check for expired pins
}

func (l *Leader) Run(ctx context.Context, n *raftnode.Node) error {
	var t *tenure
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-l.Member.NextPulse():
		case <-l.kicked:
		}
		if !n.Leads() {
			t = nil
			l.reports.endTerm()
			continue
		}
		if term := n.Term(); t == nil || t.term != term {
			t = &tenure{term: term, caughtUpSince: map[pinset.Peer]time.Time{}}
			l.reports.beginTerm(term)
			l.Log.Info("this member leads the group", "term", term)
		}
		if err := l.runDueLeaderTasks(ctx, n, t); err != nil && ctx.Err() == nil {
			l.Log.Debug("the leader's work is postponed", "err", err)
		}
	}
}

// runDueLeaderTasks does all work of a leader that is due. The next regular check of the group calls it again, also
// after an error.
func (l *Leader) runDueLeaderTasks(ctx context.Context, n *raftnode.Node, t *tenure) error {
	if err := n.Fence(ctx); err != nil {
		return err
	}
	if err := l.proposeFoundingIfNeeded(ctx, n); err != nil {
		return err
	}
	if err := l.settleVotes(ctx, n); err != nil {
		return err
	}
	return errors.Join(l.promoteLearners(ctx, n, t), l.removeExpiredPinsAndTokens(ctx, n, t), l.commitReports(ctx, n), l.commitAbsencesAndReturns(ctx, n), l.proposeStateComparison(ctx, n, t))
}

// proposeFoundingIfNeeded proposes the first command if this member created the group.
func (l *Leader) proposeFoundingIfNeeded(ctx context.Context, n *raftnode.Node) error {
	founded := false
	n.FSM.View(func(s *pinset.State) { _, founded = s.Group() })
	if founded {
		return nil
	}
	f := l.Member.GroupFile()
	if f.Founding == nil {
		return errors.New("the group is not founded, and not by this member")
	}
	record, err := record.OpenFounding(f.Record)
	if err != nil {
		return err
	}
	return l.proposeCommand(ctx, n, &pinset.Found{Group: pinset.Digest(l.Group), Name: record.Name, Recovery: record.Recovery,
		Capacity: f.Founding.Capacity, Zone: f.Founding.Zone, NoStore: f.Founding.NoStore,
		Addrs: l.Member.Addrs(), Grace: f.Founding.Grace})
}

// removeExpiredPinsAndTokens removes pins and tokens that have expired, both by this member's clock and by the elapsed
// time (see entryAges).
func (l *Leader) removeExpiredPinsAndTokens(ctx context.Context, n *raftnode.Node, t *tenure) error {
	now := time.Now()
	if now.Sub(t.expiredAt) < expireEvery {
		return nil
	}
	t.expiredAt = now
	for more := true; more; {
		var at int64
		var alone []pinset.Pin
		n.FSM.View(func(s *pinset.State) {
			wall := l.Wall().UnixMilli()
			at, alone = s.FindExpired(wall, func(index uint64) int64 { return min(wall, l.ages.estimateLeaderClock(index, wall, false)) })
		})
		more = false
		if at > 0 {
			r, err := l.proposeWithTimestamp(ctx, n, &pinset.Expire{}, at)
			if err != nil {
				return err
			}
			more = r.More
		}
		for _, p := range alone {
			err := l.proposeCommand(ctx, n, &pinset.Unpin{ID: &p.ID, Expect: pinset.Expect(p.Index)})
			if err != nil && !errors.Is(err, wire.ErrConflict) && !errors.Is(err, wire.ErrNotFound) {
				return err
			}
		}
	}
	return nil
}

// proposeStateComparison starts a comparison of the members' states if there were changes since the last comparison.
func (l *Leader) proposeStateComparison(ctx context.Context, n *raftnode.Node, t *tenure) error {
	now := time.Now()
	if t.marked.IsZero() {
		t.marked = now
	}
	if now.Sub(t.marked) < MarkEvery {
		return nil
	}
	c := &pinset.Mark{}
	changed := false
	n.FSM.View(func(s *pinset.State) {
		c.Index, c.Hash = s.Mark()
		changed = s.Index() > c.Index
	})
	if !changed {
		return nil
	}
	t.marked = now
	return l.proposeCommand(ctx, n, c)
}

// proposeCommand applies a command in the name of this member. If another peer has requested the command, the caller
// must set the field By to that peer.
func (l *Leader) proposeCommand(ctx context.Context, n *raftnode.Node, c pinset.Command) error {
	_, err := l.proposeWithTimestamp(ctx, n, c, l.Wall().UnixMilli())
	return err
}

// proposeWithTimestamp is like proposeCommand, but sets the time of the command, in Unix milliseconds.
func (l *Leader) proposeWithTimestamp(ctx context.Context, n *raftnode.Node, c pinset.Command, at int64) (pinset.Result, error) {
	h := c.Head()
	*h = pinset.Header{Client: l.client, Seq: l.seq.Add(1), By: cmp.Or(h.By, l.Self), At: max(1, at)}
	frame, err := pinset.EncodeCommand(c)
	if err != nil {
		return pinset.Result{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, wire.RequestWait)
	defer cancel()
	r, err := n.Apply(ctx, frame)
	return r, errors.Join(err, wire.ResultError(r))
}

// Wake makes Run check for work immediately.
func (l *Leader) Wake() { chans.TrySend(l.kicked, struct{}{}) }

// awakeClock is a clock that does not advance while this process is suspended, for example on a sleeping
// laptop or a paused virtual machine. Messages of other members were not received during that time, so their
// silence means nothing. The zero value is ready to use.
type awakeClock struct {
	mu    sync.Mutex
	last  time.Time     // guarded by mu: time of the last call
	slept time.Duration // guarded by mu
}

// awakeGap is the longest normal time between two calls of awakeClock.awakeTime, which is called twice a second. A
// longer time means that the process was suspended.
const awakeGap = 5 * time.Second

func (a *awakeClock) awakeTime() time.Time {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	if gap := now.Sub(a.last); !a.last.IsZero() && gap > awakeGap {
		a.slept += gap
	}
	a.last = now
	return now.Add(-a.slept)
}

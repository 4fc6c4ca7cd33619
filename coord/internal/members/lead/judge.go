package lead

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pins/replica"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

const (
	// judgeMore is how many more replicas of a member the leader checks after a failed proof. If most of them
	// fail, too, no replica of the member counts.
	judgeMore      = 3
	judgedAgain    = 10 * time.Second // time between two attempts of a leader to have its own replicas checked
	acquitEveryMax = time.Minute      // longest time between two checks of a distrusted member
	// SecondChance is how long a member without replicas stays distrusted. Then it gets replicas again,
	// because it may have been repaired.
	SecondChance = time.Hour
)

// CheckSuspicions checks suspicious replicas while this member leads: replicas whose proof to another member has
// failed, and replicas that a member claims to have again after a failed proof.
func (l *Leader) CheckSuspicions(ctx context.Context, n *raftnode.Node) error {
	tick := time.Tick(min(acquitEveryMax, max(time.Second, l.Scrub/replica.ChallengesPerScrub)))
	since := map[pinset.Peer]time.Time{} // when this loop first found that a member is distrusted
	for {
		select {
		case s := <-l.suspicions:
			if n.Leads() {
				l.checkSuspectReplica(ctx, n, s)
			}
		case <-tick:
			if n.Leads() {
				l.recheckDistrustedMembers(ctx, n, since)
			} else {
				clear(since)
			}
		case <-ctx.Done():
			return nil
		}
	}
}

func (l *Leader) checkSuspectReplica(ctx context.Context, n *raftnode.Node, s suspicion) {
	state := n.FSM.Clone()
	pin, pinned := state.Pin(s.id)
	switch {
	case !pinned:
		return
	case s.peer == l.Self && !s.claim:
		l.Member.RequestScrub(s.id)
		return
	case s.claim && !slices.Contains(pin.Unproven, s.peer), !s.claim && !slices.Contains(pin.Copies, s.peer):
		return // an earlier check has already decided this
	}
	err := l.Member.Prove(ctx, state, s.peer, s.id)
	switch {
	case err == nil && s.peer == l.Self:
		l.handOverAfterRepair(ctx, n)
	case err == nil && s.claim:
		l.reports.addChange(s.peer, s.id, proven)
	case errors.Is(err, share.ErrUnproven) && !s.claim:
		l.Log.Warn("a member failed to prove a replica", "peer", s.peer, "id", s.id)
		l.reports.addChange(s.peer, s.id, unproven)
		l.distrustIfMoreProofsFail(ctx, n, state, s.peer)
	}
}

// handOverAfterRepair hands over leadership after this member has repaired a replica that had failed a proof. Only
// another voter can confirm the repair, and only the leader checks replicas.
func (l *Leader) handOverAfterRepair(ctx context.Context, n *raftnode.Node) {
	if !n.HasOtherVoters() || time.Since(l.handedOver) < judgedAgain {
		return
	}
	l.handedOver = time.Now()
	l.Log.Info("this member hands over the lead, so that another one checks its repaired replicas")
	if err := n.TransferLeadershipToAny(ctx); err != nil {
		l.Log.Debug("hand over the lead", "err", err)
	}
}

// distrustIfMoreProofsFail checks more replicas of a member that failed a proof. If too many of them fail, it
// commits that no replica of the member counts; see mustDistrust.
func (l *Leader) distrustIfMoreProofsFail(ctx context.Context, n *raftnode.Node, state *pinset.State, p pinset.Peer) {
	asked := 0
	failed := 0
	for _, id := range replica.SampleReplicas(state, p, judgeMore) {
		err := l.Member.Prove(ctx, state, p, id)
		l.Log.Debug("a member that is doubted was asked for another copy", "peer", p, "id", id, "err", err)
		if err == nil || errors.Is(err, share.ErrUnproven) {
			asked++
		}
		if errors.Is(err, share.ErrUnproven) {
			failed++
			l.reports.addChange(p, id, unproven)
		}
	}
	if !mustDistrust(asked, failed, countUnprovenUpToLimit(state, p)) {
		return
	}
	l.Log.Warn("a member failed most proofs: none of its replicas counts", "peer", p)
	l.commitMemberStatus(ctx, n, &pinset.Away{Unproven: []pinset.Peer{p}})
}

// mustDistrust reports whether to distrust all replicas of a member that failed a proof. asked and failed count
// the further proofs that the leader has requested after this failure.
func mustDistrust(asked, failed, failedEarlier int) bool {
	return (asked >= 2 && 2*failed > asked) || (failed == asked && 1+failed+failedEarlier >= judgeMore)
}

func countUnprovenUpToLimit(state *pinset.State, p pinset.Peer) (n int) {
	for pin := range state.Pins(content.ID{}) {
		if slices.Contains(pin.Unproven, p) {
			n++
			if n == judgeMore {
				break
			}
		}
	}
	return n
}

// recheckDistrustedMembers checks distrusted members again. A member is trusted again if it proves all replicas that it
// is asked for.
func (l *Leader) recheckDistrustedMembers(ctx context.Context, n *raftnode.Node, since map[pinset.Peer]time.Time) {
	state := n.FSM.Clone()
	for _, x := range state.Members() {
		if !x.Unproven {
			delete(since, x.Peer)
			continue
		}
		if since[x.Peer].IsZero() {
			since[x.Peer] = time.Now()
		}
		if x.Away || x.Peer == l.Self {
			continue
		}
		ids := replica.SampleReplicas(state, x.Peer, judgeMore+1)
		passed := len(ids) > 0 || time.Since(since[x.Peer]) >= SecondChance
		for _, id := range ids {
			err := l.Member.Prove(ctx, state, x.Peer, id)
			if errors.Is(err, share.ErrUnproven) {
				l.reports.addChange(x.Peer, id, unproven)
			}
			passed = passed && err == nil
		}
		if passed {
			l.Log.Info("a member can prove its replicas again", "peer", x.Peer)
			l.commitMemberStatus(ctx, n, &pinset.Away{Proven: []pinset.Peer{x.Peer}})
		}
	}
}

func (l *Leader) commitMemberStatus(ctx context.Context, n *raftnode.Node, c *pinset.Away) {
	if err := l.proposeCommand(ctx, n, c); err != nil {
		l.Log.Debug("commit the result of a check", "err", err)
	}
}

const suspicionsMax = 64

// suspicion is a replica that the leader has to check. If claim is set, the member itself says that it has
// the replica again, after a failed proof.
type suspicion struct {
	peer  pinset.Peer
	id    content.ID
	claim bool
}

// queueSuspectReplica queues a suspicious replica for a check, unless too many are waiting.
func (l *Leader) queueSuspectReplica(s suspicion) {
	if s.claim && len(l.suspicions) > suspicionsMax/2 {
		return // keep room in the queue for failed proofs, because a dishonest member can make many claims
	}
	chans.TrySend(l.suspicions, s) // if the queue is full, the replica will be reported again
}

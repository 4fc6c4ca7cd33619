package lead

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
	"golang.org/x/sync/errgroup"
)

const (
	votersMax = 5
	SteadyFor = 2 * time.Second // how long a learner must be up to date before it is promoted
)

// reconcileRaftConfig makes Raft's configuration match the group's members, one member at a time.
func (l *Leader) reconcileRaftConfig(ctx context.Context, n *raftnode.Node) error {
	for {
		var members []pinset.Member
		n.FSM.View(func(s *pinset.State) { members = s.Members() })
		c, p, found := nextConfigChange(members, n.Servers())
		if !found {
			return nil
		}
		if p == l.Self && c != raftnode.AddVoter {
			if !n.HasOtherVoters() {
				return nil
			}
			return n.TransferLeadership(ctx)
		}
		l.Log.Info("the group's configuration changes", "peer", p, "change", c)
		if err := n.Configure(ctx, c, p); err != nil {
			return err
		}
	}
}

// nextConfigChange returns the next change to Raft's configuration. Removals come first, so that a removed voter
// does not count for the majority when a new one is added. A revoked vote ends before a spare one, because the
// member with the revoked vote may be offline.
func nextConfigChange(members []pinset.Member, servers []raftnode.Server) (raftnode.Change, pinset.Peer, bool) {
	for _, s := range servers {
		if !slices.ContainsFunc(members, func(x pinset.Member) bool { return x.Peer == s.ID }) {
			return raftnode.Remove, s.ID, true
		}
	}
	for _, x := range members {
		if !x.MayVote && slices.Contains(servers, raftnode.Server{ID: x.Peer, Votes: true}) {
			return raftnode.Demote, x.Peer, true
		}
	}
	for _, x := range members {
		i := slices.IndexFunc(servers, func(s raftnode.Server) bool { return s.ID == x.Peer })
		votes := x.Vote == pinset.Voter
		switch {
		case votes && (i < 0 || !servers[i].Votes):
			return raftnode.AddVoter, x.Peer, true
		case i < 0:
			return raftnode.AddLearner, x.Peer, true
		case !votes && servers[i].Votes:
			return raftnode.Demote, x.Peer, true
		}
	}
	return 0, "", false
}

// promoteLearners gives votes to waiting learners that have been up to date for a while, one after the other.
func (l *Leader) promoteLearners(ctx context.Context, n *raftnode.Node, t *tenure) error {
	members, _ := listVotersAndWaiting(n)
	waiting := slices.DeleteFunc(members, func(x pinset.Member) bool { return x.Vote == pinset.Voter })
	if len(waiting) == 0 {
		clear(t.caughtUpSince)
		return nil
	}
	l.pollLearnerProgress(ctx, n, t, waiting)

	unlock, err := l.LockVotes(ctx)
	if err != nil {
		return err
	}
	defer unlock()

	members, atOnce := listVotersAndWaiting(n) // a request may have changed them during the poll
	for _, p := range learnersToPromote(members, atOnce, t.caughtUpSince, time.Now()) {
		if err := l.promote(ctx, n, p); err != nil {
			return err
		}
	}
	return nil
}

// listVotersAndWaiting leaves out the members that vote only as successors.
func listVotersAndWaiting(n *raftnode.Node) (members []pinset.Member, atOnce map[pinset.Peer]bool) {
	atOnce = map[pinset.Peer]bool{}
	n.FSM.View(func(s *pinset.State) {
		keepsOneVoter := s.CountVoters() == 1 && s.HasOneVoterMark()
		for _, x := range s.Members() {
			atOnce[x.Peer] = s.VotesAtOnce(x)
			if x.Vote == pinset.Voter || atOnce[x.Peer] || (x.MayVote && !keepsOneVoter) {
				members = append(members, x)
			}
		}
	})
	return members, atOnce
}

func (l *Leader) promote(ctx context.Context, n *raftnode.Node, p pinset.Peer) error {
	if err := l.proposeCommand(ctx, n, &pinset.SetMember{Peer: p, Vote: pinset.Voter}); err != nil {
		return err
	}
	return l.reconcileRaftConfig(ctx, n)
}

// learnersToPromote returns the learners that become voters now, so that there are 1, 3 or 5 voters. Learners
// invited with AsVoterAtOnce come first, and do not wait for an odd number.
func learnersToPromote(members []pinset.Member, atOnce map[pinset.Peer]bool, caughtUpSince map[pinset.Peer]time.Time, now time.Time) []pinset.Peer {
	voters := 0
	var first, ready []pinset.Peer
	for _, x := range members {
		since, caughtUp := caughtUpSince[x.Peer]
		switch {
		case x.Vote == pinset.Voter:
			voters++
		case !x.MayVote || !caughtUp || now.Sub(since) < SteadyFor:
		case atOnce[x.Peer]:
			first = append(first, x.Peer)
		default:
			ready = append(ready, x.Peer)
		}
	}
	return append(first, ready...)[:countLearnersToPromote(voters, len(first), len(ready))]
}

// pollLearnerProgress asks learners for their applied index, because Raft does not report it.
func (l *Leader) pollLearnerProgress(ctx context.Context, n *raftnode.Node, t *tenure, learners []pinset.Member) {
	goal := t.lastCommit
	t.lastCommit = n.CommitIndex()
	if goal == 0 {
		return // the first check only stores the commit index
	}
	ctx, cancel := context.WithTimeout(ctx, wire.StatusPollWait)
	defer cancel()
	var mu sync.Mutex
	var tasks errgroup.Group
	tasks.SetLimit(16)
	for _, x := range learners {
		tasks.Go(func() error {
			a, err := l.Member.Ask(ctx, x.Peer, wire.Request{Op: wire.OpStatus, Read: wire.ReadStale})
			mu.Lock()
			defer mu.Unlock()
			if err != nil || a.Status == nil || a.Status.Applied < goal {
				delete(t.caughtUpSince, x.Peer)
			} else if _, was := t.caughtUpSince[x.Peer]; !was {
				t.caughtUpSince[x.Peer] = time.Now()
			}
			return nil
		})
	}
	tasks.Wait()
}

// ExplainWaiting returns why a learner that may vote has no vote yet. For any other member, it returns "". The
// parameter members has all members of the group.
func ExplainWaiting(members []report.Member, m report.Member) string {
	if m.Vote == pinset.Voter || !m.MayVote {
		return ""
	}
	voters := 0
	waiting := 0
	for _, x := range members {
		switch {
		case x.Vote == pinset.Voter:
			voters++
		case x.MayVote:
			waiting++
		}
	}
	switch n := voters + 1; {
	case m.IsSuccessor:
		return "until the only voter leaves or loses its vote, because an admin has left the vote to one member"
	case voters >= votersMax:
		return fmt.Sprintf("the group has %d voters, and takes no more", voters)
	case m.AtOnce || n%2 == 1 || waiting > 1:
		return "until it has caught up"
	default:
		return fmt.Sprintf("until one more voter is invited, because %d voters survive no more failures than %d", n, voters)
	}
}

// RemoveVote removes the vote of a member that has lost its log. It returns the commit index after this change.
func (l *Leader) RemoveVote(ctx context.Context, n *raftnode.Node, from pinset.Peer) (uint64, error) {
	unlock, err := l.LockVotes(ctx)
	if err != nil {
		return 0, err
	}
	defer unlock()

	if err := n.ReadIndex(ctx); err != nil {
		return 0, err
	}
	l.spareKeptUntil = time.Now().Add(rejoinWait)

	if x, _ := n.FSM.Member(from); x.Vote == pinset.Voter {
		if err := l.proposeCommand(ctx, n, &pinset.SetMember{Peer: from, Vote: pinset.Learner}); err != nil {
			return 0, err
		}
	}
	if n.HasVote(from) {
		if err := n.Configure(ctx, raftnode.Demote, from); err != nil {
			return 0, err
		}
	}
	return n.CommitIndex(), n.ReadIndex(ctx)
}

// countLearnersToPromote returns how many learners become voters. Afterwards there are 1, 3 or 5 voters, or 2 or 4 if
// all new ones were invited with AsVoterAtOnce.
func countLearnersToPromote(voters, atOnce, ready int) int {
	n := min(atOnce+ready, votersMax-voters)
	if n > atOnce && (voters+n)%2 == 0 {
		n--
	}
	return max(n, 0)
}

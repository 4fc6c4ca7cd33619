package lead

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
)

// A successor gets its vote before a voter goes, because afterwards there may be no majority left to give it.

// successorWait is how long the members may take to answer. A client waits only a little longer for the whole request.
const successorWait = 1500 * time.Millisecond

// PromoteSuccessors prepares the end of a member's vote. With keepMajority, it changes nothing and returns an error if too few
// voters would be online afterwards. The caller has called LockVotes.
func (l *Leader) PromoteSuccessors(ctx context.Context, n *raftnode.Node, lost pinset.Peer, keepMajority bool) error {
	if x, _ := n.FSM.Member(lost); x.Vote != pinset.Voter {
		return nil
	}

	var rest View
	n.FSM.View(func(s *pinset.State) { rest = viewCandidates(s).without(lost) })
	polled, cancel := context.WithTimeout(ctx, successorWait)
	defer cancel()
	l.pollCandidates(polled, n, &rest)

	successors := rest.chooseSuccessors()
	if after := rest.countWith(successors); keepMajority && after.Up < after.Majority() {
		return wire.Errorf(wire.WordConflict, "%s", describeLostMajority(after))
	}

	for _, p := range successors {
		if err := l.promote(ctx, n, p); err != nil {
			return err
		}
	}
	return nil
}

// chooseSuccessors returns the learners that get a vote. The view lacks the voter that goes.
func (v View) chooseSuccessors() []pinset.Peer {
	ready := slices.DeleteFunc(slices.Clone(v.Members), func(m report.Member) bool {
		return m.Vote == pinset.Voter || !m.MayVote || !v.Ready[m.Peer]
	})
	slices.SortFunc(ready, compareSuccessors)

	voters := countVotersAndOnline(v.Members, v.Up).Voters
	count := countLearnersToPromote(voters, 0, len(ready))
	if v.KeepsOneVoter {
		count = min(count, 1)
	}

	var successors []pinset.Peer
	for _, m := range ready[:count] {
		successors = append(successors, m.Peer)
	}
	return successors
}

// compareSuccessors puts admins first, and then the newest member, which has probably come as the replacement.
func compareSuccessors(a, b report.Member) int {
	if isAdmin(a) != isAdmin(b) {
		if isAdmin(a) {
			return -1
		}
		return 1
	}
	return cmp.Compare(b.Index, a.Index)
}

// countWith returns the voters after these learners, which are online, have got their votes.
func (v View) countWith(successors []pinset.Peer) report.Quorum {
	q := countVotersAndOnline(v.Members, v.Up)
	return report.Quorum{Voters: q.Voters + len(successors), Up: q.Up + len(successors)}
}

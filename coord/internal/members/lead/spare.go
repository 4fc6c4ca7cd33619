package lead

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/coord/report"
)

// Two voters survive no more failures than one, and four no more than three. So if a group loses a voter and no learner can
// replace it, one more member gives up its vote. It then waits for a vote like a member that has just joined.

const (
	// lagMax is how many committed entries a member may lack without being behind, because they are on their way.
	lagMax = 16
	// rejoinWait is how long the number of voters may stay even for a member that has lost its log. It is usually back by then.
	rejoinWait    = time.Minute
	handOverAgain = 10 * time.Second // time between two attempts to hand over leadership, during which writes fail
)

// LockVotes keeps other requests and the leader's own work from taking votes until unlock is called. Otherwise two voters
// could each lose their vote because the other one has one.
func (l *Leader) LockVotes(ctx context.Context) (unlock func(), err error) {
	select {
	case l.votesLock <- struct{}{}:
		return func() { <-l.votesLock }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// settleVotes makes the number of voters odd, and then changes Raft's configuration. A client that waits for the end of a
// member's vote therefore waits for both.
func (l *Leader) settleVotes(ctx context.Context, n *raftnode.Node) error {
	unlock, err := l.LockVotes(ctx)
	if err != nil {
		return err
	}
	defer unlock()

	if err := l.takeSpareVote(ctx, n); err != nil {
		l.Log.Debug("the number of voters stays even for now", "err", err)
	}
	if err := l.reconcileRaftConfig(ctx, n); err != nil {
		return err
	}
	return l.settleOneVoterMark(ctx, n)
}

func (l *Leader) takeSpareVote(ctx context.Context, n *raftnode.Node) error {
	if time.Now().Before(l.spareKeptUntil) {
		return nil
	}
	v, isDue := l.viewIfVoterIsLost(n)
	if !isDue {
		return nil
	}

	l.pollCandidates(ctx, n, &v)
	spare, found := v.findSpareVoter()
	if !found {
		return nil
	}

	if isFounder(spare) {
		if spare.Peer == l.Self {
			l.spareKeptUntil = time.Now().Add(handOverAgain)
			return n.TransferLeadership(ctx) // only an admin can grant roles, and all other voters are admins
		}
		if err := l.grantVoterRoles(ctx, n, spare.Peer); err != nil {
			return err
		}
	}

	l.Log.Info("a member gives up its vote, so that the number of voters is odd", "peer", spare.Peer)
	return l.proposeCommand(ctx, n, &pinset.SetMember{Peer: spare.Peer, Vote: pinset.Learner})
}

// viewIfVoterIsLost returns the members that may vote, if the number of voters is even because of a removal or a revoked
// vote. A number that is even because of an invitation with AsVoterAtOnce stays until then.
func (l *Leader) viewIfVoterIsLost(n *raftnode.Node) (v View, isDue bool) {
	inRaft := n.Voters()
	voters := 0
	selfVotes := false
	var newest, lastRemoval uint64
	n.FSM.View(func(s *pinset.State) {
		for _, x := range s.Members() {
			switch {
			case !x.MayVote:
				isDue = isDue || slices.Contains(inRaft, x.Peer)
			case x.Vote == pinset.Voter:
				voters++
				newest = max(newest, x.Index)
				selfVotes = selfVotes || x.Peer == l.Self
			}
		}
		if voters%2 == 0 {
			v = viewCandidates(s)
			lastRemoval = s.LastRemoval()
		}
	})
	return v, selfVotes && voters%2 == 0 && (isDue || lastRemoval > newest)
}

// viewCandidates returns the members that may vote, without their states.
func viewCandidates(s *pinset.State) View {
	v := View{KeepsOneVoter: s.KeepsOneVoter()}
	for _, x := range s.Members() {
		if x.MayVote {
			v.Members = append(v.Members, report.Member{Peer: x.Peer, Vote: x.Vote, MayVote: true, AtOnce: s.VotesAtOnce(x),
				Roles: s.Roles(x.Peer), By: x.By, Index: x.Index})
		}
	}
	return v
}

// pollCandidates records in v which of its members are online, and which of these are behind.
func (l *Leader) pollCandidates(ctx context.Context, n *raftnode.Node, v *View) {
	ctx, cancel := context.WithTimeout(ctx, wire.StatusPollWait)
	defer cancel()

	began := time.Now()
	commit := n.CommitIndex()
	v.Ready = map[pinset.Peer]bool{}
	v.Up = map[pinset.Peer]bool{l.Self: true}
	v.Behind = map[pinset.Peer]bool{}
	var mu sync.Mutex
	var tasks sync.WaitGroup
	for _, m := range v.Members {
		if m.Peer == l.Self {
			continue
		}
		tasks.Go(func() {
			a, err := l.Member.Ask(ctx, m.Peer, wire.Request{Op: wire.OpStatus, Read: wire.ReadStale})
			if err != nil || a.Status == nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			v.Up[m.Peer] = true
			v.Behind[m.Peer] = IsBehind(*a.Status, commit)
			v.Ready[m.Peer] = IsReady(*a.Status, commit)
		})
	}
	tasks.Wait()

	for _, m := range v.Members {
		if !v.Up[m.Peer] && m.Vote == pinset.Voter && n.LastAcked(m.Peer).After(began) { // its answer needs a new stream, which is slower
			v.Up[m.Peer] = true
			v.Behind[m.Peer] = true
		}
	}
}

// IsBehind reports whether a member's log lacks more than the latest entries up to the leader's commit index.
func IsBehind(st report.Status, commit uint64) bool { return max(st.Last, st.Applied)+lagMax < commit }

// IsReady reports whether a learner could vote at once. In a small group, one that has not received anything yet is not behind.
func IsReady(st report.Status, commit uint64) bool {
	return st.Applied > 0 && !IsBehind(st, commit) && !st.DiskHangs
}

// findSpareVoter returns the member that gives up its vote, if the number of voters is even. It returns none if a learner will
// make the number odd, or if the other voters could not decide at once.
func (v View) findSpareVoter() (_ report.Member, found bool) {
	var voters []report.Member
	for _, m := range v.Members {
		switch {
		case m.Vote == pinset.Voter && m.AtOnce:
			return report.Member{}, false // its invitation has asked for an even number
		case m.Vote == pinset.Voter:
			voters = append(voters, m)
		case m.MayVote && v.Up[m.Peer]:
			return report.Member{}, false
		}
	}
	now := countVotersAndOnline(voters, v.Up)
	if now.Voters%2 == 1 || now.Up < now.Majority() {
		return report.Member{}, false
	}

	slices.SortFunc(voters, func(a, b report.Member) int {
		return cmp.Or(cmp.Compare(v.rankVoter(a), v.rankVoter(b)), cmp.Compare(b.Index, a.Index))
	})
	for i, m := range voters {
		if v.canSpare(m, slices.Concat(voters[:i], voters[i+1:])) {
			return m, true
		}
	}
	return report.Member{}, false
}

// rankVoter returns a low number for a voter that the group misses least.
func (v View) rankVoter(m report.Member) int {
	switch {
	case !v.Up[m.Peer]:
		return 0
	case v.Behind[m.Peer]:
		return 1
	case !isAdmin(m):
		return 2
	}
	return 3
}

// canSpare reports whether the other voters are enough without m.
func (v View) canSpare(m report.Member, others []report.Member) bool {
	admins := 0
	current := 0
	for _, x := range others {
		if isAdmin(x) {
			admins++
		}
		if v.Up[x.Peer] && !v.Behind[x.Peer] {
			current++
		}
	}

	switch {
	case current <= len(others)/2:
		return false
	case isFounder(m): // the leader must be an admin; see grantVoterRoles
		return !isAdmin(m) && admins == len(others)
	}
	return !isAdmin(m) || admins > 0
}

func isAdmin(m report.Member) bool { return m.Roles.Has(pinset.RoleAdmin) }

// isFounder reports whether a member has created the group, or has restored it from a backup.
func isFounder(m report.Member) bool { return m.By == m.Peer }

// grantVoterRoles lets the founder pin and store replicas without a vote. Other voters got these roles with their invitation.
func (l *Leader) grantVoterRoles(ctx context.Context, n *raftnode.Node, founder pinset.Peer) error {
	for _, role := range []pinset.Roles{pinset.RoleWriter, pinset.RoleStorage} {
		err := l.proposeCommand(ctx, n, &pinset.Grant{Peer: founder, Role: role})
		if err != nil && !errors.Is(err, wire.ErrExists) {
			return err
		}
	}
	return nil
}

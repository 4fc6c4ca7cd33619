package lead

import (
	"context"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
)

// The leader looks after the mark of a group that keeps one voter: see onevoter.go in pinset. It is set when an admin revokes a
// vote. It ends when an admin grants one, or when the group has three voters anyway.

// settleOneVoterMark sets the mark after an earlier release has revoked a vote, or ends it. The caller has called LockVotes.
func (l *Leader) settleOneVoterMark(ctx context.Context, n *raftnode.Node) error {
	var voters int
	var isWanted bool
	n.FSM.View(func(s *pinset.State) {
		if s.Index() != l.markSettledAt {
			voters, isWanted = s.CountVoters(), s.WantsOneVoter()
		}
		if !isWanted {
			l.markSettledAt = s.Index()
		}
	})

	switch {
	case !isWanted:
		return nil
	case voters >= 3:
		return l.EndOneVoter(ctx, n)
	}
	return l.KeepOneVoter(ctx, n)
}

// KeepOneVoter sets the mark. The caller has called LockVotes.
func (l *Leader) KeepOneVoter(ctx context.Context, n *raftnode.Node) error {
	var c *pinset.Grant
	n.FSM.View(func(s *pinset.State) {
		if !s.HasOneVoterMark() {
			c = &pinset.Grant{Header: pinset.Header{By: s.Admins()[0]}, Peer: s.OneVoterMark(), Role: pinset.RoleReader}
		}
	})
	if c == nil {
		return nil
	}
	return l.proposeCommand(ctx, n, c)
}

// EndOneVoter lets waiting members get their votes again. The caller has called LockVotes.
func (l *Leader) EndOneVoter(ctx context.Context, n *raftnode.Node) error {
	var c *pinset.Revoke
	n.FSM.View(func(s *pinset.State) {
		if s.WantsOneVoter() {
			c = &pinset.Revoke{Header: pinset.Header{By: s.Admins()[0]}, Peer: s.OneVoterMark(), Role: pinset.RoleReader}
		}
	})
	if c == nil {
		return nil
	}

	if err := l.KeepOneVoter(ctx, n); err != nil { // only a role that was granted can be revoked
		return err
	}
	return l.proposeCommand(ctx, n, c)
}

package coord

import (
	"context"

	"github.com/p2pshare/p2pshare/coord/internal/members/answer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftnode"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
)

// This file has the leader's steps around the requests that may change who votes.

func mayChangeVoters(op wire.Op) bool {
	return op == wire.OpLeave || op == wire.OpRemove || op == wire.OpUnvote || op == wire.OpVote
}

// commitChangeOfVoters is commitUnlessRepeated for such a request.
func (g server) commitChangeOfVoters(ctx context.Context, n *raftnode.Node, origin requestOrigin, r wire.Request) (pinset.Result, error) {
	unlock, err := g.leader.LockVotes(ctx)
	if err != nil {
		return pinset.Result{}, err
	}
	defer unlock()

	member := r.Peer
	if r.Op == wire.OpLeave {
		member = origin.peer
	}

	var isDue bool
	n.FSM.View(func(s *pinset.State) {
		_, isRepeated := s.Result(r.Client, r.Seq)
		isDue = !isRepeated && answer.MayChangeVoter(s, origin.peer, member, r)
	})
	switch {
	case !isDue: // commitUnlessRepeated has the answer
	case r.Op == wire.OpVote:
		err = g.leader.EndOneVoter(ctx, n)
	default:
		err = g.leader.PromoteSuccessors(ctx, n, member, r.KeepMajority)
	}
	if err != nil {
		return pinset.Result{}, err
	}

	result, err := g.commitUnlessRepeated(ctx, n, origin, r)
	if err == nil && result.Code == pinset.OK && r.Op == wire.OpUnvote {
		if err := g.leader.KeepOneVoter(ctx, n); err != nil {
			return result, raftnode.HandedOnError{Err: err} // the client repeats its request
		}
	}
	return result, err
}

package raftnode

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// ReadIndex waits until the state includes everything that was committed before the call. A following read is
// then linearizable. It returns ErrNotLeader if this member does not lead.
//
// It follows Raft's dissertation, §6.4: apply a barrier in this term, read the commit index, check that this
// member still leads, and wait for the state. Without the barrier, a new leader may not know the last commits
// of its predecessor. Without the check, another leader may have committed more. A linearizability checker
// found errors if either was missing. Raft's own VerifyLeader is not sufficient for the check: see
// ackCarrier.
func (n *Node) ReadIndex(ctx context.Context) error {
	if !n.Leads() {
		return ErrNotLeader
	}
	if err := n.Fence(ctx); err != nil {
		return err
	}
	term := n.Raft.CurrentTerm()
	commit := n.Raft.CommitIndex()
	if err := n.verifyLeadership(ctx, term); err != nil {
		return err
	}
	if n.Raft.CurrentTerm() != term || !n.hasPassedBarrier(term) {
		return ErrNoLeader // this member was elected again in a later term, in which no barrier was applied yet
	}
	return n.FSM.Wait(ctx, commit)
}

// Fenced reports whether Fence has already applied a barrier in this term.
func (n *Node) Fenced() bool { return n.hasPassedBarrier(n.Raft.CurrentTerm()) }

func (n *Node) hasPassedBarrier(term uint64) bool { return n.fenceTerm.Load() == term }

// Fence applies a barrier once in each term. Raft passes all entries after the barrier to the FSM, so callers
// can wait until the FSM has applied an entry. Raft's own applied index can't be used for this, because it
// increases too early.
func (n *Node) Fence(ctx context.Context) error {
	if n.hasPassedBarrier(n.Raft.CurrentTerm()) {
		return nil
	}
	select {
	case n.fencing <- struct{}{}:
		defer func() { <-n.fencing }()
	case <-ctx.Done():
		return ctx.Err()
	}
	term := n.Raft.CurrentTerm()
	if n.hasPassedBarrier(term) {
		return nil
	}
	f := n.Raft.Barrier(enqueueTimeout)
	if err := n.awaitFuture(ctx, f); err != nil {
		return wrapLostLeadership(err)
	}
	if n.Raft.CurrentTerm() != term {
		return ErrNoLeader
	}
	if i, ok := f.(raft.IndexFuture); ok {
		n.FSM.markApplied(i.Index())
	}
	n.fenceTerm.Store(term)
	return nil
}

// verifyLeadership waits until a quorum has acknowledged messages that this leader sent in this term after the call.
// This proves that no other leader was elected before the call.
func (n *Node) verifyLeadership(ctx context.Context, term uint64) error {
	since := time.Now()
	self := raft.ServerID(n.acks.LocalAddr())
	if err := n.awaitCall(ctx, n.Raft.VerifyLeader); err != nil {
		return wrapLostLeadership(err)
	}
	// Raft has sent new heartbeats, or sends them after the answers to earlier ones. Wait until a quorum has
	// answered.
	for {
		next := n.acks.acked.Next()
		switch {
		case n.acks.hasQuorumSince(n.Voters(), self, term, since):
			return nil
		case !n.Leads() || n.Term() != term:
			return ErrNoLeader
		}
		select {
		case <-next:
		case <-time.After(commitPause): // check again whether this member still leads
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

package raftnode

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// The same timeouts apply in all networks. A leader sends the next heartbeat 150 to 300 ms after the answer to the last one,
// which is a tenth to a fifth of electionTimeout. So the timeouts allow a round trip of 600 ms, or one of 300 ms with a lost
// packet.
const (
	electionTimeout = 1500 * time.Millisecond            // time without a heartbeat before an election
	leaseTimeout    = electionTimeout - time.Millisecond // time without a quorum before a leader steps down; see checkLeaderNow
	electionJitter  = 300 * time.Millisecond             // keeps two members from standing at the same time
)

// watchLeader starts an election as soon as the leader has been silent for electionTimeout. Raft alone checks at random
// intervals, and may need three times as long.
func (n *Node) watchLeader(ctx context.Context) {
	for wait := electionTimeout; chans.Await(ctx, time.After(wait+rand.N(electionJitter))) == nil; {
		wait = electionTimeout - time.Since(n.Raft.LastContact())
		if wait > 0 {
			continue
		}
		wait = electionTimeout
		if n.Raft.State() == raft.Follower {
			n.checkLeaderNow()
		}
	}
}

// checkLeaderNow makes Raft check whether its leader is silent. Raft does that whenever the timeout is shortened.
func (n *Node) checkLeaderNow() {
	if n.Abstains() {
		return
	}

	c := n.Raft.ReloadableConfig()
	c.ElectionTimeout = electionTimeout
	for _, c.HeartbeatTimeout = range []time.Duration{leaseTimeout, electionTimeout} {
		if err := n.Raft.ReloadConfig(c); err != nil {
			panic(fmt.Sprintf("Raft refuses our heartbeat timeout of %v: %v", c.HeartbeatTimeout, err))
		}
	}
}

// UntilLeaderChanges returns a context that also ends when this member loses its leader, or learns of another one.
func (n *Node) UntilLeaderChanges(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(n.reign.current(), cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// reign is the time in which a member has the same leader. The zero value is ready.
type reign struct {
	mu  sync.Mutex      // guards the fields below
	ctx context.Context // nil until it is needed
	end context.CancelFunc
}

func (r *reign) current() context.Context {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx == nil || r.ctx.Err() != nil {
		r.ctx, r.end = context.WithCancel(context.Background())
	}
	return r.ctx
}

func (r *reign) newObserver() *raft.Observer {
	return raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		if _, changed := o.Data.(raft.LeaderObservation); changed && r.end != nil {
			r.end()
		}
		return false
	})
}

// candidateCarrier gets the vote of a member that has slept through this member's promotion. Raft v1.8.0 refuses a candidate that
// has no vote in its own configuration, although only a leader could update that, so the two would wait for each other.
//
// After a refusal, the request is therefore repeated with the receiver's own ID in the field that Raft checks. The vote is still
// stored for the candidate's address, and the streams admit only peers that may vote.
type candidateCarrier struct{ learnerCarrier }

func (t candidateCarrier) RequestPreVote(id raft.ServerID, to raft.ServerAddress, args *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if err := t.learnerCarrier.RequestPreVote(id, to, args, resp); err != nil || resp.Granted {
		return err
	}

	again := *args
	again.ID = []byte(id)
	return t.learnerCarrier.RequestPreVote(id, to, &again, resp)
}

func (t candidateCarrier) RequestVote(id raft.ServerID, to raft.ServerAddress, args *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if err := t.learnerCarrier.RequestVote(id, to, args, resp); err != nil || resp.Granted {
		return err
	}

	again := *args
	again.ID = []byte(id)
	return t.learnerCarrier.RequestVote(id, to, &again, resp)
}

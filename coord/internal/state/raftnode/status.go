package raftnode

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

func (n *Node) Leads() bool { return n.Raft.State() == raft.Leader }

func (n *Node) Term() uint64 { return n.Raft.CurrentTerm() }

// CommitIndex returns the highest index that this member knows to be committed.
func (n *Node) CommitIndex() uint64 { return n.Raft.CommitIndex() }

// AppliedIndex returns the last index that Raft has applied here, including no-ops.
func (n *Node) AppliedIndex() uint64 { return n.Raft.AppliedIndex() }

// CaughtUp reports whether this member has applied all known commits at least once since it started. Before
// that, its state may lack recent changes of permissions. A leader reports only those commits that it has sent, so a new
// member must also have reached Config.Joined.
func (n *Node) CaughtUp() bool {
	if n.caughtUp.Load() {
		return true
	}
	last := n.CommitIndex()
	if last == 0 || n.Abstains() || n.FSM.View(nil) < max(n.lastCommandIndex(last), n.config.Joined) { // the commit index is 0 until a leader sends it
		return false
	}
	n.caughtUp.Store(true)
	return true
}

// HasJoined reports whether a state includes this member's joining. An older one may have other voters, and an earlier
// membership or removal of this peer. So may the states of a member that receives its lost log again.
func (n *Node) HasJoined(s *pinset.State) bool {
	_, isFounded := s.Group()
	return isFounded && s.Index() >= n.config.Joined && !n.Abstains()
}

// IsBeingReplaced reports whether this member leads although its disk hangs, so that the other voters elect a new leader.
func (n *Node) IsBeingReplaced() bool { return n.Log.Hangs() && n.Leads() && n.HasOtherVoters() }

// lastCommandIndex returns the index of the last command at or before the given index, or 0 if a snapshot has
// replaced that part of the log. It is needed because Raft's own applied index increases before the FSM has
// applied the entries, and the FSM does not get all entries.
func (n *Node) lastCommandIndex(index uint64) uint64 {
	for l := (raft.Log{}); index > 0; index-- {
		if n.Log.GetLog(index, &l) != nil {
			return 0
		}
		if l.Type == raft.LogCommand {
			break
		}
	}
	return index
}

// AwaitIndex waits until the state includes all commands up to a log index that another member has reported.
// Log entries without a command never reach the FSM, so AwaitIndex waits for the last command up to this
// index.
func (n *Node) AwaitIndex(ctx context.Context, index uint64) error {
	tick := time.Tick(commitPause / 10)
	for n.CommitIndex() < index {
		if err := chans.Await(ctx, tick); err != nil {
			return err
		}
	}
	return n.FSM.Wait(ctx, n.lastCommandIndex(index))
}

// LastEntry returns the term and index of the log's last entry.
func (n *Node) LastEntry() (term, index uint64) {
	stats := n.Raft.Stats() // the only way to get the term of the last entry
	number := func(key string) uint64 { x, _ := strconv.ParseUint(stats[key], 10, 64); return x }
	index = number("last_snapshot_index")
	if index > number("last_log_index") {
		return number("last_snapshot_term"), index
	}
	return number("last_log_term"), number("last_log_index")
}

// Leader returns the leader that this member knows, or "".
func (n *Node) Leader() peer.ID {
	if time.Since(n.Raft.LastContact()) > electionTimeout && n.Abstains() { // Raft forgets a leader only when it would stand
		return ""
	}

	_, id := n.Raft.LeaderWithID()
	p, _ := peer.Decode(string(id)) // an invalid ID results in ""
	return p
}

// Age returns how old the state may be: 0 on the leader, negative if this member has not heard from a leader.
func (n *Node) Age() time.Duration {
	heard := n.Raft.LastContact()
	switch {
	case n.Leads():
		return 0
	case heard.IsZero():
		return -time.Millisecond
	}
	return time.Since(heard)
}

// LastAcked returns the time at which this leader sent the last message that a member has acknowledged.
func (n *Node) LastAcked(p pinset.Peer) time.Time {
	n.acks.mu.Lock()
	defer n.acks.mu.Unlock()
	return n.acks.acks[raft.ServerID(p)].sent
}

// When hashicorp/raft fails to send entries to a member, it waits longer after each failure, up to ten
// seconds. So a member that comes back online gets no entries for that time. If another member goes offline
// meanwhile, for example when machines are restarted one after the other, the group can't write. Heartbeats
// are retried within a quarter of a second. Therefore entries for an offline member wait in awaitMemberOnline until
// it acknowledges a heartbeat.

// failuresMax is how many consecutive failures are reported to Raft immediately. After so few failures, Raft
// tries again within 20 ms. After more failures, awaitMemberOnline first waits for the member.
const failuresMax = 3

// awaitMemberOnline is called when entries could not be sent to a member. It waits until the member acknowledges
// another message, and then returns true, so that the caller sends the entries again. It returns false if the
// caller should report the failure to Raft instead, for example because this member no longer leads.
func (t *ackCarrier) awaitMemberOnline(id raft.ServerID, term uint64) (sendAgain bool) {
	t.mu.Lock()
	t.failures[id]++
	waits := t.failures[id] > failuresMax
	t.mu.Unlock()
	for since := time.Now(); waits; {
		t.mu.Lock()
		back := t.acks[id].term == term && t.acks[id].sent.After(since)
		next := t.acked.Next()
		t.mu.Unlock()
		if back {
			return true
		}
		if !t.isReplicatingTo(id, term) {
			return false
		}
		select {
		case <-next:
		case <-time.After(commitInterval): // check again whether this member still leads
		case <-t.closed:
			return false
		}
	}
	return false
}

func (t *ackCarrier) isReplicatingTo(id raft.ServerID, term uint64) bool {
	r := t.raft.Load()
	if r == nil || r.State() != raft.Leader || r.CurrentTerm() != term {
		return false
	}
	f := r.GetConfiguration()
	return f.Error() == nil && slices.ContainsFunc(f.Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
}

// Close closes all streams. Waiting calls of awaitMemberOnline return.
func (t *ackCarrier) Close() error {
	t.closeOnce.Do(func() { close(t.closed) })
	return t.Carrier.Close()
}

package raftnode

import (
	"fmt"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Even if a group is idle, hashicorp/raft sends each member two messages every 75 ms: a heartbeat and the
// commit index. Waking the processes for these messages is nearly the whole cost of an idle group. Therefore
// a leader skips messages without new information.
//
// This has no effect on correctness. A member hears from the leader at least every 200 ms, and its timeout is
// 500 ms. Before a read, the leader proves its leadership with new messages (hasQuorumSince), which are always
// sent.
const (
	// heartbeatPause is the time after an acknowledged heartbeat in which further heartbeats are skipped.
	// Raft sends them every 50 to 100 ms, so about half of them are skipped.
	heartbeatPause = 100 * time.Millisecond
	// commitPause is the delay before a separate message tells a member that the last entries are committed.
	// During the delay, another message with the same information is often sent, so that the separate one is
	// not needed.
	commitPause = 50 * time.Millisecond
	// commitInterval is how often the commit index is sent even if it has not changed. This detects a broken
	// connection to a member before there is something to write.
	commitInterval = time.Second
)

func isHeartbeat(args *raft.AppendEntriesRequest) bool {
	return len(args.Entries) == 0 && args.PrevLogEntry == 0 && args.LeaderCommitIndex == 0
}

// maySkipHeartbeat reports whether the next heartbeat to a member can be skipped. This is the case if the member
// has acknowledged a message that was sent less than t.pause ago, and after the last call of stopSkippingHeartbeats.
func (t *ackCarrier) maySkipHeartbeat(id raft.ServerID, term uint64, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.acks[id]
	return a.term == term && a.sent.After(t.asked) && now.Sub(a.sent) < t.pause
}

// stopSkippingHeartbeats prevents the next heartbeats from being skipped, even if members acknowledged earlier
// ones recently.
func (t *ackCarrier) stopSkippingHeartbeats(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.asked = now
}

// quietPipeline skips messages without entries and without a new commit index.
type quietPipeline struct {
	raft.AppendPipeline
	acks *ackCarrier
	id   raft.ServerID
	to   raft.ServerAddress
	sent time.Time
}

// AppendEntries may return a nil future, because its only caller ignores the future.
func (p *quietPipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	capCommitIndex(args, p.acks.synced())
	news := p.acks.recordSentAppend(p.id, p.to, args)
	idle := args.LeaderCommitIndex == args.PrevLogEntry // otherwise answers are on their way, and the caller must handle them
	if again := p.sent.Add(p.acks.commitInterval); !news && time.Now().Before(again) && !(idle && p.acks.awaitIdleUntil(args.PrevLogEntry, again)) {
		if p.acks.isTransferringLeadership() {
			time.Sleep(time.Millisecond) // during the transfer, Raft calls this method in a loop
		}
		return nil, nil
	}
	p.sent = time.Now()
	return p.AppendPipeline.AppendEntries(args, resp)
}

// awaitIdleUntil waits until the given time and returns true. It returns false as soon as there is work: this leader
// has stored an entry after index, or its role changes or is about to change. Without this wait, Raft would
// call AppendEntries again after 50 to 100 ms.
func (t *ackCarrier) awaitIdleUntil(index uint64, until time.Time) (stayedIdle bool) {
	t.mu.Lock()
	next, busy := t.changed.Next(), t.stored > index || t.handing > 0
	t.mu.Unlock()
	if r := t.raft.Load(); busy || r != nil && r.State() != raft.Leader {
		return false
	}
	select {
	case <-time.After(time.Until(until)):
		return true
	case <-next:
	case <-t.closed:
	}
	return false
}

// onEntryStored ends the waits of awaitIdleUntil, because this member has stored the entry with this index.
func (t *ackCarrier) onEntryStored(index uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stored = index
	t.changed.Ring()
}

// markTransferRunning ends the waits of awaitIdleUntil until end is called. During a transfer of the leadership,
// Raft waits for its senders.
func (t *ackCarrier) markTransferRunning() (end func()) {
	change := func(by int) {
		t.mu.Lock()
		defer t.mu.Unlock()
		t.handing += by
		t.changed.Ring()
	}
	change(1)
	return func() { change(-1) }
}

func (t *ackCarrier) isTransferringLeadership() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.handing > 0
}

// roleObserver ends the waits of awaitIdleUntil when the role of this member changes, so that a former leader stops
// sending heartbeats immediately.
func (t *ackCarrier) roleObserver() *raft.Observer {
	return raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if _, ok := o.Data.(raft.RaftState); ok {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.changed.Ring()
		}
		return false
	})
}

type sentState struct {
	commit  uint64                    // highest commit index that was sent
	last    raft.AppendEntriesRequest // template for sendCommitIndexWhenDue: the last message that had entries, without these entries; PrevLogEntry is the index of the last of them
	at      time.Time                 // time of the last message with entries
	waiting bool                      // a call of sendCommitIndexWhenDue is scheduled
}

// recordSentAppend stores what a message tells a member, and reports whether any of it is new to the member.
// For a message with entries, it also schedules sendCommitIndexWhenDue.
func (t *ackCarrier) recordSentAppend(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest) (news bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.lastSent[id]
	if m == nil || m.last.Term != args.Term {
		m = &sentState{last: raft.AppendEntriesRequest{Term: args.Term}}
		t.lastSent[id] = m
	}
	news = len(args.Entries) > 0 || args.LeaderCommitIndex > m.commit
	m.commit = max(m.commit, args.LeaderCommitIndex)
	if n := len(args.Entries); n > 0 {
		last := args.Entries[n-1]
		m.last, m.at = *args, time.Now()
		m.last.Entries, m.last.PrevLogEntry, m.last.PrevLogTerm = nil, last.Index, last.Term
		if !m.waiting {
			m.waiting = true
			time.AfterFunc(t.commitDelay, func() { t.sendCommitIndexWhenDue(id, to, m) })
		}
	}
	return news
}

// sendCommitIndexWhenDue waits until the last entries sent to a member are committed. It then sends the new commit
// index to the member, unless another message has already done so.
func (t *ackCarrier) sendCommitIndexWhenDue(id raft.ServerID, to raft.ServerAddress, m *sentState) {
	r := t.raft.Load()
	if r == nil {
		return
	}
	t.mu.Lock()
	args := m.last
	args.LeaderCommitIndex = r.CommitIndex()
	capCommitIndex(&args, t.synced())
	over := r.State() != raft.Leader || r.CurrentTerm() != args.Term
	switch {
	case over || m.commit == args.PrevLogEntry:
		m.waiting = false
	case args.LeaderCommitIndex < args.PrevLogEntry || time.Since(m.at) < t.commitDelay:
		time.AfterFunc(t.commitDelay, func() { t.sendCommitIndexWhenDue(id, to, m) })
	default:
		m.waiting, m.commit = false, args.LeaderCommitIndex
		t.mu.Unlock()
		t.Carrier.AppendEntries(id, to, &args, new(raft.AppendEntriesResponse)) // if this message is lost, Raft sends the commit index later
		return
	}
	t.mu.Unlock()
}

// hastenElectionIfLeaderLost shortens the election timeout when all streams from the leader have ended. This happens at
// once when the leader's process dies. Raft itself only notices missing heartbeats. The end of the streams is
// only a hint: if the leader is fine, the other members that still hear it reject the pre-vote.
func (n *Node) hastenElectionIfLeaderLost(lost peer.ID) {
	if lost == n.Leader() && !n.Leads() {
		n.shortenedAt.Store(time.Now().UnixNano())
		n.setElectionTimeout(leaseTimeout)
	}
}

// RestoreElectionTimeout restores the normal election timeout if this member has heard from a leader since
// hastenElectionIfLeaderLost was called.
func (n *Node) RestoreElectionTimeout() {
	if since := n.shortenedAt.Load(); since > 0 && (n.Leads() || n.Raft.LastContact().UnixNano() > since) {
		n.shortenedAt.Store(0)
		n.setElectionTimeout(electionTimeout)
	}
}

// electFounder starts the election of a new group immediately, because there is no leader to wait for. Raft checks
// whether it has a leader whenever the timeout is shortened.
func (n *Node) electFounder() {
	n.setElectionTimeout(leaseTimeout)
	n.setElectionTimeout(electionTimeout)
}

// setElectionTimeout sets how long a leader may be silent before an election. Raft requires at least leaseTimeout
// and waits a random time of 1 to 2 times the value.
func (n *Node) setElectionTimeout(d time.Duration) {
	c := n.Raft.ReloadableConfig()
	if d = n.config.scaleTimeout(d); c.HeartbeatTimeout == d {
		return
	}
	c.HeartbeatTimeout = d
	if err := n.Raft.ReloadConfig(c); err != nil {
		panic(fmt.Sprintf("Raft refuses our heartbeat timeout of %v: %v", d, err))
	}
}

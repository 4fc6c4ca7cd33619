package raftnode

import (
	"time"

	"github.com/hashicorp/raft"
)

// Even if a group is idle, hashicorp/raft sends each member the commit index every 75 ms. Waking the processes for these
// messages would be most of the cost of an idle group, so a leader skips those without new information.
const (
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
	if again := p.sent.Add(commitInterval); !news && time.Now().Before(again) && !(idle && p.acks.awaitIdleUntil(args.PrevLogEntry, again)) {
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
	next := t.changed.Next()
	busy := t.stored > index || t.handing > 0
	t.mu.Unlock()
	if r := t.raft.Load(); busy || (r != nil && r.State() != raft.Leader) {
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
		m.last = *args
		m.at = time.Now()
		m.last.Entries = nil
		m.last.PrevLogEntry = last.Index
		m.last.PrevLogTerm = last.Term
		if !m.waiting {
			m.waiting = true
			time.AfterFunc(commitPause, func() { t.sendCommitIndexWhenDue(id, to, m) })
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
	case args.LeaderCommitIndex < args.PrevLogEntry || time.Since(m.at) < commitPause:
		time.AfterFunc(commitPause, func() { t.sendCommitIndexWhenDue(id, to, m) })
	default:
		m.waiting = false
		m.commit = args.LeaderCommitIndex
		t.mu.Unlock()
		t.Carrier.AppendEntries(id, to, &args, new(raft.AppendEntriesResponse)) // if this message is lost, Raft sends the commit index later
		return
	}
	t.mu.Unlock()
}

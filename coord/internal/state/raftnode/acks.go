package raftnode

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// ackCarrier records for each member when the last acknowledged message was sent. These times prove that this
// member still leads. Raft's own VerifyLeader is no proof, because it accepts any acknowledgement that is
// read after the call, also from learners. If a leader's process was suspended for a while, it may then read
// old acknowledgements, although another leader was elected meanwhile. (hashicorp/raft v1.8.0,
// replication.go: notifyAll.)
//
// Acknowledgements in a pipeline are not recorded. The acknowledgements of heartbeats are enough, because
// VerifyLeader sends heartbeats immediately, and never in a pipeline.
//
// ackCarrier also never reports an entry as committed to other members before the entry is on this member's
// disk: see leaderLog.
type ackCarrier struct {
	Carrier
	synced func() uint64              // returns the highest log index on this member's disk
	raft   *atomic.Pointer[raft.Raft] // nil until Raft is created

	closed    chan struct{}
	closeOnce sync.Once

	mu       sync.Mutex
	acks     map[raft.ServerID]ack        // guarded by mu
	acked    chans.Bell                   // rings after each acknowledgement
	lastSent map[raft.ServerID]*sentState // guarded by mu
	stored   uint64                       // guarded by mu: index of the last entry that this member has stored
	handing  int                          // guarded by mu: number of running transfers of the leadership
	changed  chans.Bell                   // guarded by mu: rings when stored, handing or this member's role changes
	failures map[raft.ServerID]int        // guarded by mu: number of failures to send entries since the last success; see awaitMemberOnline
}

func newAckCarrier(c Carrier) *ackCarrier {
	return &ackCarrier{Carrier: c, raft: new(atomic.Pointer[raft.Raft]), closed: make(chan struct{}),
		acks: map[raft.ServerID]ack{}, lastSent: map[raft.ServerID]*sentState{}, failures: map[raft.ServerID]int{}}
}

// ack describes the latest message from this leader that a member has acknowledged.
type ack struct {
	term uint64
	sent time.Time
}

func (t *ackCarrier) AppendEntries(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	capCommitIndex(args, t.synced())
	sent := time.Now()
	if isHeartbeat(args) {
		t.cancelIfDeposed(target, args.Term)
	} else {
		t.recordSentAppend(id, target, args)
	}
	err := t.Carrier.AppendEntries(id, target, args, resp)
	if err != nil && !isHeartbeat(args) && t.awaitMemberOnline(id, args.Term) {
		sent = time.Now()
		err = t.Carrier.AppendEntries(id, target, args, resp)
	}
	if err == nil && mayHaveFirstEntry(args, resp) {
		*resp = raft.AppendEntriesResponse{}
		err = t.Carrier.AppendEntries(id, target, afterFirstEntry(args), resp)
	}
	if err == nil && resp.Success {
		t.mu.Lock()
		defer t.mu.Unlock()
		if !isHeartbeat(args) {
			delete(t.failures, id)
		}
		if !sent.Before(t.acks[id].sent) {
			t.acks[id] = ack{args.Term, sent}
		}
		t.acked.Ring()
	}
	return err
}

// mayHaveFirstEntry reports whether a member has refused entries, although its log may begin with them. hashicorp/raft v1.8.0
// looks for the previous entry only in the log, and misses it if a snapshot ends there. The leader would send that snapshot
// again, which would replace committed entries.
func mayHaveFirstEntry(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) bool {
	return !resp.Success && resp.Term <= args.Term && len(args.Entries) > 0 && resp.LastLog >= args.Entries[0].Index
}

// afterFirstEntry returns a message that makes the member compare the first entry of args, instead of the one before it.
func afterFirstEntry(args *raft.AppendEntriesRequest) *raft.AppendEntriesRequest {
	rest := *args
	rest.PrevLogEntry = args.Entries[0].Index
	rest.PrevLogTerm = args.Entries[0].Term
	rest.Entries = args.Entries[1:]
	return &rest
}

// cancelIfDeposed ends the long messages of a former leader. Raft would finish them, and send heartbeats until then. The
// member could neither vote nor follow the next leader meanwhile.
func (t *ackCarrier) cancelIfDeposed(target raft.ServerAddress, term uint64) {
	r := t.raft.Load()
	if r == nil || (r.State() == raft.Leader && r.CurrentTerm() == term) {
		return
	}
	if to, err := peer.Decode(string(target)); err == nil {
		t.CancelLongMessages(to)
	}
}

func (t *ackCarrier) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.Carrier.AppendEntriesPipeline(id, target)
	if err != nil {
		return nil, err
	}
	return &quietPipeline{AppendPipeline: p, acks: t, id: id, to: target}, nil
}

// capCommitIndex limits the commit index in a message to the entries that are on the leader's disk and that the
// message covers. In Raft's dissertation, the follower limits the commit index to the last entry in the
// message (§3.5, figure 3.1). But hashicorp/raft v1.8.0 limits it to the end of the follower's log. That log
// may have more entries from an older leader, which would be committed by mistake. Or it may have lost
// entries after a failed write, and then the follower panics. This can happen if a message was delayed and
// its commit index is beyond its entries.
func capCommitIndex(args *raft.AppendEntriesRequest, synced uint64) {
	last := args.PrevLogEntry
	if n := len(args.Entries); n > 0 {
		last = args.Entries[n-1].Index
	}
	args.LeaderCommitIndex = min(args.LeaderCommitIndex, synced, last)
}

// hasQuorumSince reports whether a majority of the voters has acknowledged a message sent since the given time,
// in the given term. This member counts as well.
func (t *ackCarrier) hasQuorumSince(voters []pinset.Peer, self raft.ServerID, term uint64, since time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	acked := 0
	for _, p := range voters {
		id := raft.ServerID(p)
		if a := t.acks[id]; id == self || (a.term == term && !a.sent.Before(since)) {
			acked++
		}
	}
	return acked > len(voters)/2
}

package raftnode

import (
	"errors"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// absentCarrier simulates a member that is offline for a while.
type absentCarrier struct {
	Carrier
	absent int32        // the member comes back after this many attempts to send entries
	tries  atomic.Int32 // number of attempts to send entries
}

var errAbsent = errors.New("the member is away")

func (c *absentCarrier) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	if isHeartbeat(a) {
		if c.tries.Load() < c.absent {
			return errAbsent
		}
	} else if c.tries.Add(1) <= c.absent {
		return errAbsent
	}
	r.Success = true
	return nil
}

func (c *absentCarrier) Close() error { return nil }

// While a member is offline, the delays between Raft's attempts must not grow.
func TestReturningMemberGetsEntriesImmediately(t *testing.T) {
	t.Parallel()
	n := lone(t) // the leader and only voter
	inner := &absentCarrier{absent: failuresMax + 1}
	a := newAckCarrier(inner)
	a.synced = func() uint64 { return 0 }
	a.raft.Store(n.Raft)
	id := raft.ServerID(n.acks.LocalAddr())
	term := n.Term()
	entries := func() error {
		args := &raft.AppendEntriesRequest{Term: term, PrevLogEntry: 1, Entries: []*raft.Log{{Index: 2}}}
		return a.AppendEntries(id, "x", args, new(raft.AppendEntriesResponse))
	}
	for range failuresMax {
		if err := entries(); !errors.Is(err, errAbsent) {
			t.Fatalf("entries for a member that is away: %v, want %v", err, errAbsent)
		}
	}
	sent := make(chan error, 1)
	go func() { sent <- entries() }()
	for {
		select {
		case err := <-sent:
			if err != nil || inner.tries.Load() != failuresMax+2 {
				t.Errorf("entries for a member that came back: %v after %d tries, want nil after %d", err, inner.tries.Load(), failuresMax+2)
			}
			return
		case <-time.After(50 * time.Millisecond): // the interval of Raft's heartbeats
			a.AppendEntries(id, "x", &raft.AppendEntriesRequest{Term: term}, new(raft.AppendEntriesResponse))
		}
	}
}

func TestNoWaitForMemberOfAnotherLeader(t *testing.T) {
	t.Parallel()
	n := lone(t)
	a := newAckCarrier(&absentCarrier{absent: math.MaxInt32})
	a.synced = func() uint64 { return 0 }
	a.raft.Store(n.Raft)
	for range failuresMax + 1 {
		args := &raft.AppendEntriesRequest{Term: n.Term() + 1, PrevLogEntry: 1}
		if err := a.AppendEntries("x", "x", args, new(raft.AppendEntriesResponse)); !errors.Is(err, errAbsent) {
			t.Fatalf("entries of a term that is not this one: %v, want %v", err, errAbsent)
		}
	}
}

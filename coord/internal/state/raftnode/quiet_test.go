package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// eagerCarrier acknowledges and counts all messages.
type eagerCarrier struct {
	Carrier
	count int
	last  *raft.AppendEntriesRequest
}

func (c *eagerCarrier) AppendEntries(_ raft.ServerID, _ raft.ServerAddress, a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) error {
	c.count++
	c.last = a
	r.Success = true
	return nil
}

func (c *eagerCarrier) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return &eagerPipeline{carrier: c}, nil
}

type eagerPipeline struct {
	raft.AppendPipeline
	carrier *eagerCarrier
}

func (p *eagerPipeline) AppendEntries(a *raft.AppendEntriesRequest, r *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	return nil, p.carrier.AppendEntries("", "", a, r)
}

func TestPipelineDelaysOldCommitIndex(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner := &eagerCarrier{}
		a := newAckCarrier(inner)
		a.synced = func() uint64 { return 9 }
		p, err := a.AppendEntriesPipeline("x", "x")
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []struct {
			when    string
			entries []*raft.Log
			prev    uint64
			commit  uint64
			pause   time.Duration
			stored  uint64        // entry that is stored 1 ms after the call
			took    time.Duration // time until the call returns
			sent    int
		}{
			{"the first", nil, 3, 3, 0, 0, 0, 1},
			{"nothing new", nil, 3, 3, commitPause, 0, commitInterval - commitPause, 1},
			{"an entry is stored", nil, 3, 3, commitPause, 4, time.Millisecond, 0},
			{"an entry was stored", nil, 3, 3, 0, 0, 0, 0},
			{"an entry", []*raft.Log{{Index: 4}}, 3, 3, 0, 0, 0, 1},
			{"its answer is on the way", nil, 4, 3, 0, 0, 0, 0},
			{"it is committed", nil, 4, 4, 0, 0, 0, 1},
			{"nothing new again", nil, 4, 4, commitPause, 0, commitInterval - commitPause, 1},
			{"nothing new for long", nil, 4, 4, commitInterval, 0, 0, 1},
		} {
			time.Sleep(c.pause)
			before := inner.count
			began := time.Now()
			if c.stored > 0 {
				time.AfterFunc(time.Millisecond, func() { a.onEntryStored(c.stored) })
			}
			if _, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 1, Entries: c.entries, PrevLogEntry: c.prev, LeaderCommitIndex: c.commit}, new(raft.AppendEntriesResponse)); err != nil {
				t.Fatal(err)
			}
			if sent, took := inner.count-before, time.Since(began); sent != c.sent || took != c.took {
				t.Errorf("%s: %d messages are sent in %v, want %d in %v", c.when, sent, took, c.sent, c.took)
			}
		}

		// Raft waits for this call before it hands over the leadership.
		time.AfterFunc(time.Millisecond, func() { a.markTransferRunning() })
		before := inner.count
		began := time.Now()
		for range 2 {
			if _, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 4, LeaderCommitIndex: 4}, new(raft.AppendEntriesResponse)); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(began); took > 5*time.Millisecond || inner.count > before {
			t.Errorf("during a transfer, the call takes %v, and sends %d messages", took, inner.count-before)
		}
	})
}

// TestIdlePipelineWakesRaftRarely calls the pipeline as Raft does: again after commitPause.
func TestIdlePipelineWakesRaftRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newAckCarrier(&eagerCarrier{})
		a.synced = func() uint64 { return 9 }
		p, err := a.AppendEntriesPipeline("x", "x")
		if err != nil {
			t.Fatal(err)
		}
		calls := 0
		for began := time.Now(); time.Since(began) < time.Minute; calls++ {
			if _, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 3, LeaderCommitIndex: 3}, new(raft.AppendEntriesResponse)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(commitPause)
		}
		if calls > 70 {
			t.Errorf("Raft was woken %d times in an idle minute, want at most 70", calls)
		}
	})
}

package raftnode

import (
	"testing"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
)

// The commands in this test wait while another batch is being committed.
func TestEachCommandOfABatchGetsItsAnswer(t *testing.T) {
	t.Parallel()
	n := lone(t)
	frame := func(seq uint64, c pinset.Command, h *pinset.Header) []byte {
		*h = pinset.Header{Client: pinset.Client{1}, Seq: seq, By: "ann", At: 1}
		f, err := pinset.EncodeCommand(c)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	found := func(seq uint64) []byte {
		c := &pinset.Found{Group: pinset.Digest{1}, Name: "office", Recovery: pinset.Key{1}}
		return frame(seq, c, &c.Header)
	}
	expire := func(seq uint64) []byte { c := &pinset.Expire{}; return frame(seq, c, &c.Header) }
	if _, err := n.Apply(t.Context(), found(1)); err != nil {
		t.Fatal(err)
	}

	n.proposals.mu.Lock()
	n.proposals.inFlight = true
	n.proposals.mu.Unlock()
	results := make([]chan pinset.Result, 4) // the answers may come in any order
	for i, f := range [][]byte{expire(2), found(3), expire(4), expire(2)} {
		results[i] = make(chan pinset.Result, 1)
		n.Propose(f, func(r pinset.Result, err error) {
			if err != nil {
				t.Error(err)
			}
			results[i] <- r
		})
	}
	for i := range results {
		if len(results[i]) > 0 {
			t.Errorf("command %d did not wait for the batch that is under way", i)
		}
	}
	n.commitOrRefuseBatch(n.proposals.takeBatch())
	want := []pinset.Code{pinset.OK, pinset.Exists, pinset.OK, pinset.OK}
	var first uint64
	for i, code := range want {
		r := <-results[i]
		if i == 0 {
			first = r.Index
		}
		index := first + uint64(i)
		if i == 3 {
			index = first // the last answer is for the first command again
		}
		if r.Code != code || r.Index != index {
			t.Errorf("command %d is answered %v at log index %d, want %v at %d", i, r.Code, r.Index, code, index)
		}
	}
}

// Two of the three writers were in the last batch.
func TestBatchWaitsForRecentWriters(t *testing.T) {
	n := &Node{}
	q := &n.proposals
	q.inFlight = true
	write := func() { n.Propose(nil, nil) }
	write()
	full := q.beginBatchWait(2)
	write()
	select {
	case <-full:
		t.Fatal("the third writer is not waited for")
	default:
	}
	write()
	<-full
	q.endBatchWait()
	if batch := q.takeBatch(); len(batch) != 3 {
		t.Errorf("%d commands are in the next batch, want 3", len(batch))
	}

	q.beginBatchWait(3) // no command arrives
	q.endBatchWait()
	if q.beginBatchWait(3) != nil {
		t.Error("writers that did not come are waited for at once again")
	}
	q.inFlight = true
	q.gather = batchWait{}
	if q.beginBatchWait(1) != nil {
		t.Error("a single writer has to wait")
	}
}

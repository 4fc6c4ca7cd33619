package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
)

// proposals passes commands to Raft in batches. Commands that arrive while a batch is being committed go into
// the next batch, which takes one write to each disk, one message to each member and one update of the state.
// A single command is sent immediately. There is only one batch at a time: on a busy machine, 16 writers
// wrote a third less with two concurrent batches, and half as much with four.
//
// Each command still has its own log entry and index. Results, names and changes refer to this index, and
// members of any version can apply the entries.
type proposals struct {
	mu       sync.Mutex
	waiting  []*proposal // guarded by mu: commands for the next batch
	inFlight bool        // guarded by mu: a batch is being committed or is about to be sent
	gather   batchWait   // guarded by mu
}

// batchWait is a short wait between two batches. Clients that just got an answer usually send another
// command. Waiting for them puts all writers into the same batch instead of two alternating ones. This
// increases the throughput of 16 writers by a third.
type batchWait struct {
	want  int           // number of commands to wait for; 0: do not wait
	full  chan struct{} // closed when the expected commands have arrived
	skip  int           // number of following batches that are sent without a wait
	fails int           // number of consecutive waits in which too few commands arrived
}

// gatherMax is the maximum time to wait for more commands. The wait is also limited to half of the time that
// the last batch took.
const gatherMax = 5 * time.Millisecond

type outcome struct {
	result pinset.Result
	err    error
}

type proposal struct {
	frame    []byte
	answered atomic.Bool
	done     func(pinset.Result, error)
}

func (p *proposal) deliverFirstResult(r pinset.Result, err error) {
	if !p.answered.Swap(true) {
		p.done(r, err)
	}
}

// proposeWait is the time after which the caller is told that the result of a command is unknown. This is
// rare: leaders without quorum or with a hanging disk step down earlier.
const proposeWait = 10 * time.Second

// Propose commits a command. Then it calls the function done once, with the results described at Apply. This
// function must return quickly, because other commands wait for it. It may be called before Propose returns.
func (n *Node) Propose(frame []byte, done func(pinset.Result, error)) {
	p := &proposal{frame: frame, done: done}
	q := &n.proposals

	q.mu.Lock()
	if q.inFlight {
		q.waiting = append(q.waiting, p)
		if q.gather.want > 0 && len(q.waiting) >= q.gather.want {
			close(q.gather.full)
			q.gather.want = 0
		}
		q.mu.Unlock()
		return
	}
	q.inFlight = true
	q.mu.Unlock()

	n.commitOrRefuseBatch([]*proposal{p})
}

// commitOrRefuseBatch passes a batch to Raft. If this member can't commit, it answers this batch and all waiting
// commands with the error.
func (n *Node) commitOrRefuseBatch(batch []*proposal) {
	for len(batch) > 0 {
		refused := wrapLostLeadership(n.Log.CheckSpace())
		if !n.Leads() {
			refused = ErrNotLeader
		}
		if refused == nil {
			n.startBatchCommit(batch)
			return
		}

		for _, p := range batch {
			p.deliverFirstResult(pinset.Result{}, refused)
		}
		batch = n.proposals.takeBatch()
	}
}

// startBatchCommit passes a batch to Raft. It sends the next batch when this one is committed, or after proposeWait.
func (n *Node) startBatchCommit(batch []*proposal) {
	began := time.Now()
	futures := make([]raft.ApplyFuture, len(batch))
	for i, p := range batch {
		futures[i] = n.Raft.Apply(p.frame, enqueueTimeout)
	}

	next := sync.OnceFunc(func() { n.commitOrRefuseBatch(n.proposals.takeBatch()) })
	late := time.AfterFunc(proposeWait, func() {
		for _, p := range batch {
			p.deliverFirstResult(pinset.Result{}, HandedOnError{context.DeadlineExceeded})
		}
		next()
	})

	// This goroutine ends when all futures are done, at the latest when Raft is shut down.
	go func() {
		outcomes := make([]outcome, len(futures))
		for i, f := range futures {
			outcomes[i] = n.awaitApplyOutcome(f)
		}
		late.Stop()

		full := n.proposals.beginBatchWait(len(batch))
		for i, o := range outcomes {
			batch[i].deliverFirstResult(o.result, o.err)
		}

		if full != nil {
			select {
			case <-full:
			case <-n.closing:
			case <-time.After(min(gatherMax, time.Since(began)/2)):
			}
			n.proposals.endBatchWait()
		}
		next()
	}()
}

// beginBatchWait starts a wait for more commands from the clients of the last batch. The returned channel is closed
// when they have arrived. It is nil if there is no reason to wait: there is only one client, or too few
// commands arrived during an earlier wait.
func (q *proposals) beginBatchWait(lastBatchSize int) (full chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()

	g := &q.gather
	if g.skip > 0 {
		g.skip--
		return nil
	}
	if lastBatchSize+len(q.waiting) < 2 {
		return nil
	}

	g.want = lastBatchSize + len(q.waiting)
	g.full = make(chan struct{})
	return g.full
}

// endBatchWait ends a wait that was started by beginBatchWait. If too few commands have arrived, the next 2
// waits are skipped. Each further failure in a row doubles this number, up to 64.
func (q *proposals) endBatchWait() {
	q.mu.Lock()
	defer q.mu.Unlock()

	g := &q.gather
	if g.want == 0 {
		g.fails = 0
		return
	}

	if 4*len(q.waiting) < 3*g.want {
		g.fails = min(g.fails+1, 6)
		g.skip = 1 << g.fails
	}
	g.want = 0
}

func (q *proposals) takeBatch() []*proposal {
	q.mu.Lock()
	defer q.mu.Unlock()
	batch := q.waiting
	q.waiting = nil
	q.inFlight = len(batch) > 0
	return batch
}

func (n *Node) awaitApplyOutcome(f raft.ApplyFuture) outcome {
	err := n.errorOf(f)
	if err == nil {
		if r, ok := f.Response().(pinset.Result); ok {
			return outcome{result: r}
		}
		return outcome{err: HandedOnError{f.Response().(error)}} // for a command, the FSM returns either a pinset.Result or an error
	}

	if strings.Contains(err.Error(), ErrDiskFull.Error()) {
		err = ErrDiskFull // Raft returns the log's errors only as text
	}

	// After these errors, the command was not added to the log.
	refused := matchesAnyError(err, raft.ErrNotLeader, raft.ErrLeadershipTransferInProgress, raft.ErrEnqueueTimeout, ErrDiskFull)
	if stopped := n.Log.Err(); stopped != nil {
		err = stopped // Raft returns the log's errors only as text
	}
	err = wrapLostLeadership(err)
	if !refused {
		err = HandedOnError{err}
	}
	return outcome{err: err}
}

func matchesAnyError(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(t error) bool { return errors.Is(err, t) })
}

// ErrNoLeader means that the group has no leader at the moment, or that leadership was lost during the
// request. Retry, and use the same Client and Seq for a write.
var ErrNoLeader = errors.New("the group has no leader at the moment")

// ErrDiskFull means that the leader's disk is full. Nothing was written.
var ErrDiskFull = raftlog.ErrDiskFull

var ErrNotLeader = errors.New("this member does not lead")

// Apply proposes a command and returns its result once it is committed and applied here. After a
// HandedOnError, the command may still be committed.
func (n *Node) Apply(ctx context.Context, frame []byte) (pinset.Result, error) {
	answers := make(chan outcome, 1)
	n.Propose(frame, func(r pinset.Result, err error) { answers <- outcome{r, err} })
	select {
	case a := <-answers:
		return a.result, a.err
	case <-ctx.Done():
		return pinset.Result{}, HandedOnError{wrapLostLeadership(ctx.Err())}
	}
}

// HandedOnError wraps an error that occurred after a request was passed to Raft or to another member. It is
// unknown whether the request was executed.
type HandedOnError struct{ Err error }

func (e HandedOnError) Error() string { return e.Err.Error() }

func (e HandedOnError) Unwrap() error { return e.Err }

// wrapLostLeadership converts Raft's errors for lost leadership to ErrNoLeader. It also converts the error of a
// leader whose disk has failed, because that leader is about to stop. In both cases the request may already
// be in the leader's log.
func wrapLostLeadership(err error) error {
	if matchesAnyError(err, raft.ErrNotLeader, raft.ErrLeadershipLost, raft.ErrLeadershipTransferInProgress,
		raft.ErrEnqueueTimeout, raft.ErrRaftShutdown, raft.ErrAbortedByRestore, raftlog.ErrStopped) {
		return fmt.Errorf("%w (%w)", ErrNoLeader, err)
	}
	return err
}

// After a member has forwarded a request to the leader, it must not answer before its own state includes the
// result. The client may read from this member next, or the other members may go offline. Raft tells a
// follower about a commit only with the next message, which may take 50 ms. But the leader's answer has the
// index and term of the committed entry, and this is enough: if this member has an entry with the same index
// and term, its log is identical up to this entry (Raft's log matching property).
const (
	entryWait  = time.Second          // maximum time to wait; after that, answer anyway, because the request is committed
	entryAgain = 2 * time.Millisecond // interval for checking whether the entry has arrived
)

// TermOf returns the term of the entry at an index, or 0 if this member does not have the entry.
func (n *Node) TermOf(index uint64) uint64 {
	var l raft.Log
	if index == 0 || n.recent.GetLog(index, &l) != nil {
		return 0
	}
	return l.Term
}

// AwaitEntry waits until the state includes the committed entry at an index. term is the entry's term, or 0
// if unknown. It gives up after entryWait.
func (n *Node) AwaitEntry(ctx context.Context, index, term uint64) {
	ctx, cancel := context.WithTimeout(ctx, entryWait)
	defer cancel()

	for ctx.Err() == nil && n.FSM.View(nil) < index && n.FSM.Err() == nil {
		if term == 0 || (n.TermOf(index) == term && n.FSM.CatchUp(n.recent, index) != nil) {
			n.FSM.Wait(ctx, index)
			return
		}

		soon, stop := context.WithTimeout(ctx, entryAgain)
		n.FSM.Wait(soon, index)
		stop()
	}
}

// planner keeps the last plan, because updating it is faster than computing a new one.
type planner struct {
	mu   sync.Mutex
	last *pinset.Plan // guarded by mu
}

// Plan returns the current state and its plan. The caller must not change them.
func (n *Node) Plan() (*pinset.State, *pinset.Plan) {
	p := &n.planner
	p.mu.Lock()
	defer p.mu.Unlock()

	s := n.FSM.Clone()
	switch {
	case p.last == nil:
		p.last = pinset.NewPlan(s)
	case p.last.State().Index() != s.Index():
		p.last = p.last.Update(s)
	}
	return p.last.State(), p.last
}

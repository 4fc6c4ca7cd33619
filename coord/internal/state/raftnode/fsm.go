package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"golang.org/x/sync/errgroup"
)

// FSM is the group's state, built from Raft's log. It implements raft.BatchingFSM. Raft calls ApplyBatch,
// Snapshot and Restore one at a time; all other callers use View.
//
// After the first command that can't be applied, the FSM is broken: it applies nothing more, creates no
// snapshots, and closes FSM.failed. If it skipped the command, its state would differ from the other members'
// states.
type FSM struct {
	group     pinset.Digest
	committed func(index uint64) // called after each batch with the last applied index, without holding the lock
	onMembers func()             // called when the members may have changed, without holding the lock
	failed    chan struct{}      // closed when the FSM is broken
	// durable waits until the log up to index is on this member's disk; nil: do not wait.
	durable func(index uint64) error

	mu      sync.Mutex
	state   *pinset.State // guarded by mu
	applied uint64        // guarded by mu: last log index included in the state
	broken  error         // guarded by mu
	behind  error         // guarded by mu: why entries were skipped that Raft counts as applied; if set, Snapshot fails
	rise    chans.Bell    // guarded by mu: wakes goroutines that wait until a log entry is applied
}

// NewFSM returns an empty state for a group.
func NewFSM(group pinset.Digest) *FSM {
	return &FSM{
		group:     group,
		committed: func(uint64) {},
		onMembers: func() {},
		failed:    make(chan struct{}),
		state:     pinset.New(),
	}
}

// ErrDiffers means that this member's state differs from the leader's. It is unknown which of the two is
// wrong. The group continues with the leader's state.
var ErrDiffers = errors.New("this member's state differs from the leader's")

// Apply is ApplyBatch for a single entry.
func (f *FSM) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

// ApplyBatch applies committed entries. The result for each entry is a pinset.Result, nil for a
// configuration, or an error.
func (f *FSM) ApplyBatch(logs []*raft.Log) []any {
	results := make([]any, len(logs))
	if f.durable != nil {
		if err := f.durable(logs[len(logs)-1].Index); err != nil {
			for i := range results { // apply nothing, because the log has stopped and this member will stop
				results[i] = err
			}
			f.mu.Lock()
			defer f.mu.Unlock()
			f.behind = err
			return results
		}
	}

	members := false
	f.mu.Lock()
	for i, l := range logs {
		members = members || l.Type == raft.LogConfiguration || mayChangeMembers(l.Data)
		results[i] = f.applyLogEntry(l)
	}
	last := f.applied
	f.rise.Ring()
	f.mu.Unlock()

	f.committed(last)
	if members {
		f.onMembers()
	}
	return results
}

// applyLogEntry returns the result of one entry, or f.broken if the FSM is broken. The caller holds f.mu.
func (f *FSM) applyLogEntry(l *raft.Log) any {
	if f.broken != nil {
		return f.broken
	}
	if l.Type != raft.LogCommand || l.Index <= f.state.Index() { // not a command, or already applied by CatchUp
		f.applied = max(f.applied, l.Index)
		return nil
	}

	result, err := f.state.Apply(l.Index, l.Data)
	if err == nil && result.Differs {
		err = ErrDiffers
	}
	if err != nil {
		f.broken = fmt.Errorf("apply log index %d: %w", l.Index, err)
		close(f.failed)
		return f.broken
	}

	f.applied = max(f.applied, l.Index)
	return result
}

// CatchUp applies the entries in the log that are known to be committed. After a restart, Raft considers
// nothing committed until it hears from a leader, so a member without a quorum would have an empty state.
// Raft's own option RestoreCommittedLogs is not used, because it skips configurations in v1.8.0. Raft may
// apply the same entries concurrently or again. Each entry takes effect only once.
func (f *FSM) CatchUp(log raft.LogStore, committed uint64) error {
	first, err := log.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	var next uint64
	f.View(func(s *pinset.State) { next = max(first, s.Index()+1) })

	// Reading and applying take about the same time, so do them in parallel.
	var reading errgroup.Group
	batches := make(chan []*raft.Log, 4)
	reading.Go(func() error {
		defer close(batches)
		for ; next <= committed; next += catchUpBatch {
			batch := make([]*raft.Log, min(catchUpBatch, committed-next+1))
			for i := range batch {
				batch[i] = new(raft.Log)
				if err := log.GetLog(next+uint64(i), batch[i]); err != nil {
					return err
				}
			}
			batches <- batch
		}
		return nil
	})

	for batch := range batches {
		f.ApplyBatch(batch)
	}
	return reading.Wait()
}

const catchUpBatch = 128

// mayChangeMembers reports whether a command may change the members. The operation is the command's second
// byte: see pinset, "Commands".
func mayChangeMembers(frame []byte) bool {
	if len(frame) < 2 {
		return false
	}
	switch pinset.Op(frame[1]) {
	case pinset.OpFound, pinset.OpMember, pinset.OpRemove, pinset.OpJoin, pinset.OpEpoch:
		return true
	}
	return false
}

// markApplied records that the state includes everything up to index. It is needed because Raft does not pass
// no-ops and barriers to the FSM.
func (f *FSM) markApplied(index uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.applied = max(f.applied, index)
	f.rise.Ring()
}

// Wait waits until the state includes the entries up to index.
func (f *FSM) Wait(ctx context.Context, index uint64) error {
	for {
		f.mu.Lock()
		if f.broken != nil {
			defer f.mu.Unlock()
			return f.broken
		}
		if f.applied >= index {
			f.mu.Unlock()
			return nil
		}
		rise := f.rise.Next()
		f.mu.Unlock()

		if err := chans.Await(ctx, rise); err != nil {
			return err
		}
	}
}

// Changed returns a channel that is closed when the next entries are applied.
func (f *FSM) Changed() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rise.Next()
}

// View calls fn with the state. fn must not retain or change it. View returns the last log index included in
// the state.
func (f *FSM) View(fn func(*pinset.State)) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	if fn != nil {
		fn(f.state)
	}
	return f.applied
}

// Member returns the record of member p in the state, or false if p is not a member.
func (f *FSM) Member(p pinset.Peer) (m pinset.Member, member bool) {
	f.View(func(s *pinset.State) { m, member = s.Member(p) })
	return m, member
}

func (f *FSM) Clone() *pinset.State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state.Clone()
}

// Err returns the reason why the FSM is broken, or nil.
func (f *FSM) Err() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.broken
}

// Snapshot returns a snapshot of the state in constant time.
func (f *FSM) Snapshot() (raft.FSMSnapshot, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := cmp.Or(f.broken, f.behind); err != nil {
		return nil, err
	}
	return fsmSnapshot{f.state.Clone()}, nil
}

// Restore replaces the state with the one in a snapshot. It frees the old state first, so that a large group
// does not need twice the memory. Callers of View wait meanwhile, some seconds for a million pins. If the
// snapshot can't be decoded although its checksum is correct, the old state is lost, and the FSM is broken.
func (f *FSM) Restore(r io.ReadCloser) error {
	defer r.Close()

	f.mu.Lock()
	if f.broken != nil {
		defer f.mu.Unlock()
		return f.broken
	}

	f.state = nil
	state, err := pinset.Decode(r)
	if err == nil {
		if g, founded := state.Group(); founded && g.ID != f.group {
			err = fmt.Errorf("it is of group %s, not of %s", g.ID, f.group)
		}
	}
	if err != nil {
		defer f.mu.Unlock()
		f.state = pinset.New()
		f.broken = fmt.Errorf("restore a snapshot: %w", err)
		close(f.failed)
		return f.broken
	}

	f.state = state
	f.applied = state.Index()
	f.rise.Ring()
	f.mu.Unlock()

	f.onMembers()
	return nil
}

type fsmSnapshot struct{ state *pinset.State }

// Persist writes the state in the snapshot. Meanwhile the FSM may apply further entries.
func (s fsmSnapshot) Persist(sink raft.SnapshotSink) error {
	if err := s.state.Encode(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (fsmSnapshot) Release() {}

// The following code handles disks that were reset to an older state, which Raft does not expect. This
// happens if a virtual machine is reset to a snapshot or a file is replaced by an old copy.

// ErrDiverged stops a Node if the leader lacks entries that are known to be committed.
var ErrDiverged = errors.New("the group's leader lacks committed changes: a member's disk was reset to an older state")

// logHasChange reports whether the log has the command that made a change. After a fault of this program or of
// the memory, a state may have changes that were never committed.
func logHasChange(log raft.LogStore, c pinset.Change) bool {
	var e raft.Log
	return log.GetLog(c.Index, &e) == nil && e.Type == raft.LogCommand && c.MadeBy(e.Data)
}

// LastChange returns the last change with a log index of at most upTo that this member has committed. The
// result logged is false if the change's command is no longer in the log.
func (n *Node) LastChange(upTo uint64) (c pinset.Change, logged bool) {
	n.FSM.View(func(s *pinset.State) { c, logged = s.LastChange(upTo) })
	return c, logged && logHasChange(n.recent, c)
}

// errNotCompared rejects a leader's snapshot. The leader sends the snapshot again later.
var errNotCompared = errors.New("it is not known yet whether the leader has the changes of this member")

// comparedSnapshots rejects a leader's snapshot that would replace changes of this member, until
// Node.MarkCompared records that the leader has these changes.
type comparedSnapshots struct {
	*raftlog.Snapshots
	node *Node
}

// Create begins to store a snapshot: one that the leader sends, or one of this member's own state.
func (s comparedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, c raft.Configuration, at uint64, t raft.Transport) (raft.SnapshotSink, error) {
	changed := false
	applied := s.node.FSM.View(func(state *pinset.State) { _, changed = state.LastChange(index) })
	if changed && index > applied && !s.node.awaitCompared() {
		return nil, errNotCompared
	}
	return s.Snapshots.Create(version, index, term, c, at, t)
}

// compareWait is how long a leader's snapshot waits for MarkCompared. Raft receives all of a rejected snapshot, so
// a rejection doubles the time that a member needs to catch up.
const compareWait = 10 * time.Second

// awaitCompared reports whether the present leader is known to have this member's changes. It does not wait for a
// silent leader, because Raft can't vote meanwhile.
func (n *Node) awaitCompared() bool {
	r := n.acks.raft.Load()
	if r == nil {
		return false
	}

	began := time.Now()
	term := r.CurrentTerm()
	for n.compared.Load() != term {
		waited := time.Since(began)
		silence := min(waited, time.Since(r.LastContact()))
		if waited > compareWait || silence > electionTimeout || r.CurrentTerm() != term {
			return false
		}

		select {
		case <-time.After(commitPause):
		case <-n.acks.closed:
			return false
		}
	}
	return true
}

// MarkCompared records that the leader of this term has all changes that this member knows to be committed. Pass 0
// while the present leader has not been checked.
func (n *Node) MarkCompared(term uint64) { n.compared.Store(term) }

// Raft's keys in a raft.StableStore.
var (
	keyTerm     = []byte("CurrentTerm")
	keyVoteTerm = []byte("LastVoteTerm")
	keyVote     = []byte("LastVoteCand")
)

// raiseStaleTerm raises the stored term if it is lower than the term of the last entry. A lower term means that the
// file with term and vote is an old copy. The member may already have voted in the term of the last entry, so
// it must not vote in that term again.
func raiseStaleTerm(log *raftlog.Log, snapshots *raftlog.Snapshots) error {
	stored, err := log.GetUint64(keyTerm)
	if err != nil {
		return err
	}

	var last raft.Log
	index, err := log.LastIndex()
	if err != nil {
		return err
	}
	if index > 0 {
		if err := log.GetLog(index, &last); err != nil {
			return err
		}
	}
	newest, err := snapshots.Newest()
	if err != nil {
		return err
	}

	term := max(last.Term, newest.Term)
	if term <= stored {
		return nil
	}
	return errors.Join(log.Set(keyVote, []byte("unknown")), log.SetUint64(keyVoteTerm, term), log.SetUint64(keyTerm, term))
}

package raftnode

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// leaderLog lets a leader send its commands to the other members while its own disk still writes them. When
// StoreLogs returns, Raft counts the leader as one of the members that have the commands. But until the
// commands are on the leader's disk, the commit is reported neither to the state (FSM.durable) nor to the
// other members (ackCarrier.synced). For configurations and the first entry of a term, StoreLogs waits for
// the disk, because they take effect inside Raft.
type leaderLog struct {
	replacedLog
	raft   atomic.Pointer[raft.Raft] // nil until Raft is created
	stored func(index uint64)        // called with the index of the last stored entry
}

// StoreLogs is called by Raft's main loop, so a leader can't lose its leadership during the call.
func (l *leaderLog) StoreLogs(logs []*raft.Log) error {
	defer func() { l.stored(logs[len(logs)-1].Index) }()
	other := func(e *raft.Log) bool { return e.Type != raft.LogCommand }
	if r := l.raft.Load(); r == nil || r.State() != raft.Leader || slices.ContainsFunc(logs, other) {
		return l.Log.StoreLogs(logs)
	}
	return l.Log.StoreLogsAhead(logs)
}

// stableStore stores Raft's term and vote in the log. Raft panics if it can't store a term. So stableStore does not
// return an error, but ends the calling goroutine, which still runs its deferred calls. Either the log has stopped,
// which Node.Run notices, or a heartbeat has outlasted Node.Close.
type stableStore struct{ *raftlog.Log }

func (s stableStore) Set(key, val []byte) error {
	return exitGoroutineAtError(s.Log.Set(key, val))
}

func (s stableStore) SetUint64(key []byte, val uint64) error {
	return exitGoroutineAtError(s.Log.SetUint64(key, val))
}

func exitGoroutineAtError(err error) error {
	if err != nil {
		runtime.Goexit()
	}
	return nil
}

// ErrReplaced stops a Node whose log was replaced by a snapshot. If the old log was longer than the snapshot,
// Raft v1.8.0 still uses the old log's last index. It then rejects all new entries up to that index and
// receives the same snapshot again and again. Opening the Node again corrects this.
var ErrReplaced = errors.New("the leader's snapshot has replaced its log")

// replacedLog watches Raft's deletions at the end of the log, and stops the Node in two cases. If a leader wants to
// delete committed entries, the error is ErrDiverged. If a snapshot replaces a log that was longer than the
// snapshot, the error is ErrReplaced. The second case happens to a leader that was disconnected and could not
// replicate its last entries.
type replacedLog struct {
	*raftlog.Log
	snapshots *raftlog.Snapshots
	ended     chan error // Node.ended
}

func (l replacedLog) DeleteRange(min, max uint64) error {
	first, err := l.FirstIndex()
	if err != nil {
		return err
	}
	last, err := l.LastIndex()
	if err != nil || max < last {
		return errors.Join(err, l.Log.DeleteRange(min, max))
	}
	newest, err := l.snapshots.Newest()
	if err != nil {
		return err
	}
	whole := min <= first && min <= newest.Index // a snapshot, which has all committed entries, replaces the whole log
	if !whole && (min <= newest.Index || min <= l.Committed()) {
		l.abortRaft(fmt.Errorf("%w: from log index %d on", ErrDiverged, min))
	}
	if err := l.Log.DeleteRange(min, max); err != nil {
		return err
	}
	if whole && newest.Index < last {
		l.abortRaft(ErrReplaced)
	}
	return nil
}

// abortRaft stops the Node and immediately ends Raft's main loop. The loop must not continue, because it still
// counts the deleted entries as stored and could commit them.
func (l replacedLog) abortRaft(why error) {
	chans.TrySend(l.ended, why) // ignore a full channel: the Node is already stopping then
	runtime.Goexit()
}

package raftnode

import (
	"errors"
	"os"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
)

// Files gives access to a member's state and Raft's files while Raft is not running.
type Files struct {
	State *pinset.State
	Last  uint64 // log index of the last entry
	Term  uint64 // term of that entry
	// Changes lists the changes in State whose commands are still in the log.
	Changes   []pinset.Change
	Committed uint64 // last known commit index

	log       *raftlog.Log
	snapshots *raftlog.Snapshots
}

// OpenFiles loads the state including all entries of the log, even if they were not committed. It is used
// after the other members were lost, when nobody can tell which entries were committed. The error may be a
// *raftlog.DamagedError. If it is ErrDiffers, this member's state differs from the leader's, and the returned
// state ends with the command that revealed this.
func OpenFiles(dir string, group pinset.Digest) (*Files, error) {
	f := &Files{}
	if err := f.openLog(dir); err != nil {
		return nil, err
	}
	if err := f.loadSnapshotAndReplayLog(group); err != nil {
		return f, errors.Join(err, f.Close())
	}
	return f, nil
}

func (f *Files) openLog(dir string) (err error) {
	f.log, f.snapshots, err = raftlog.Open(dir, raftlog.Config{})
	if err == nil {
		f.Committed = f.log.Committed()
	}
	return err
}

func (f *Files) loadSnapshotAndReplayLog(group pinset.Digest) error {
	defer func() {
		if f.State == nil {
			return
		}
		for c := range f.State.Log(0) {
			if logHasChange(f.log, c) {
				f.Changes = append(f.Changes, c)
			}
		}
	}()
	machine := NewFSM(group)
	newest, err := f.snapshots.Newest()
	if err != nil {
		return err
	}
	if newest.ID != "" {
		_, in, err := f.snapshots.Open(newest.ID)
		if err != nil {
			return err
		}
		if err := machine.Restore(in); err != nil {
			return err
		}
		f.Last = newest.Index
		f.Term = newest.Term
	}
	last, err := f.log.LastIndex()
	if err != nil {
		return err
	}
	f.State = machine.state
	for i := f.Last + 1; i <= last; i++ {
		var entry raft.Log
		if err := f.log.GetLog(i, &entry); err != nil {
			return err
		}
		machine.Apply(&entry)
		if err := machine.Err(); err != nil {
			return err
		}
		f.Last = entry.Index
		f.Term = entry.Term
	}
	f.Last = max(f.Last, f.State.Index()) // the state can be newer than the snapshot's index, because AwaitEntry applies entries before Raft does
	return nil
}

// Apply executes a command at the next log index.
func (f *Files) Apply(c pinset.Command) (pinset.Result, error) {
	frame, err := pinset.EncodeCommand(c)
	if err != nil {
		return pinset.Result{}, err
	}
	r, err := f.State.Apply(f.Last+1, frame)
	if err == nil && r.Code == pinset.OK {
		f.Last++
	}
	return r, err
}

// Create replaces the directory dir with a new group directory that contains f.State. Its Raft configuration
// has a single member, the given voter.
func (f *Files) Create(dir string, voter pinset.Peer) error {
	if err := errors.Join(osfile.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	if err := f.openLog(dir); err != nil {
		return err
	}
	return errors.Join(f.Write(voter), f.Close())
}

// Write stores the state as a snapshot that replaces the log. Its Raft configuration has a single member, the
// given voter.
func (f *Files) Write(voter pinset.Peer) error {
	f.Term = max(f.Term, 1)
	c := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(voter), Address: raft.ServerAddress(voter)}}}
	sink, err := f.snapshots.Create(raft.SnapshotVersionMax, f.Last, f.Term, c, f.Last, nil)
	if err != nil {
		return err
	}
	if err := (fsmSnapshot{f.State}).Persist(sink); err != nil {
		return err
	}
	f.log.SetCommitted(f.Last)
	return nil // the next Open deletes the replaced log
}

func (f *Files) Close() error { return f.log.Close() }

package raftnode

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/coord/internal/state/raftlog"
)

// A leader may replace entries that were never committed. Replacing committed entries stops the Node, even if
// they are also in a snapshot of this member.
func TestCommittedEntriesAreNotReplaced(t *testing.T) {
	for _, test := range []struct {
		name                          string
		snapshot, committed, min, max uint64
		want                          error
		last                          uint64 // last entry of the log afterwards
	}{
		{"not committed", 0, 6, 7, 9, nil, 6},
		{"not committed, after a snapshot", 4, 6, 7, 9, nil, 6},
		{"committed", 0, 6, 6, 9, ErrDiverged, 9},
		{"committed, in a snapshot", 6, 8, 5, 9, ErrDiverged, 9},
		{"in a snapshot that is newer than the watermark", 6, 2, 5, 9, ErrDiverged, 9},
		{"replaced by a leader's snapshot", 20, 6, 1, 9, nil, 0},
		{"replaced by one that ends before the log", 8, 6, 1, 9, ErrReplaced, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			log, snapshots, err := raftlog.Open(t.TempDir(), raftlog.Config{})
			if err != nil {
				t.Fatal(err)
			}
			defer log.Close()
			for i := range uint64(9) {
				if err := log.StoreLog(&raft.Log{Index: i + 1, Term: 1}); err != nil {
					t.Fatal(err)
				}
			}
			log.SetCommitted(test.committed)
			if test.snapshot > 0 {
				sink, err := snapshots.Create(raft.SnapshotVersionMax, test.snapshot, 1, raft.Configuration{}, 1, nil)
				if err == nil {
					err = sink.Close()
				}
				if err != nil {
					t.Fatal(err)
				}
			}
			own := replacedLog{log, snapshots, make(chan error, 1)}
			done := make(chan struct{})
			go func() {
				defer close(done)
				if err := own.DeleteRange(test.min, test.max); err != nil {
					t.Error(err)
				}
			}()
			<-done
			var why error
			select {
			case why = <-own.ended:
			default:
			}
			if last, err := log.LastIndex(); !errors.Is(why, test.want) || last != test.last || err != nil {
				t.Errorf("ended by %v, want %v; the log ends at %d, want %d (%v)", why, test.want, last, test.last, err)
			}
		})
	}
}

// A heartbeat with a new term may still be running when its member closes. Raft would panic at an error.
func TestTermForAClosedLogEndsOnlyItsGoroutine(t *testing.T) {
	log, _, err := raftlog.Open(t.TempDir(), raftlog.Config{})
	if err == nil {
		err = log.Close()
	}
	if err != nil {
		t.Fatal(err)
	}

	done := make(chan struct{})
	go func() {
		defer close(done)
		err := stableStore{log}.SetUint64([]byte("CurrentTerm"), 2)
		t.Errorf("SetUint64 returns %v, want that it ends the goroutine", err)
	}()
	<-done
}

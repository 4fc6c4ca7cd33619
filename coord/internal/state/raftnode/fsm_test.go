package raftnode

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
)

// Raft counts entries as applied although the log has stopped. A snapshot with their index would lack them.
func TestNoSnapshotWithoutTheLastEntries(t *testing.T) {
	f := NewFSM(pinset.Digest{})
	if _, err := f.Snapshot(); err != nil {
		t.Fatal(err)
	}
	stopped := errors.New("the log has stopped")
	f.durable = func(uint64) error { return stopped }
	f.Apply(&raft.Log{Index: 1, Type: raft.LogCommand})
	if _, err := f.Snapshot(); !errors.Is(err, stopped) {
		t.Errorf("Snapshot = %v, want %v", err, stopped)
	}
}

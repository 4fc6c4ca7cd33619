package raftnode

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
)

// lone runs a group with a single voter until the test ends. It returns after the election.
func lone(t *testing.T) *Node {
	t.Helper()
	n, _ := startLone(t)
	return n
}

// startLone is like lone. stop ends the group early.
func startLone(t *testing.T) (_ *Node, stop func()) {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	n, err := Open(Config{Group: pinset.Digest{1}, Dir: t.TempDir(), Log: log, Carrier: NewStreams(peer.ID("lone"), RPCTimeout, log, nil),
		Bootstrap: true, Votes: func(pinset.Peer) bool { return true }, OnMembers: func() {}})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := errors.Join(<-ended, n.Close(false)); err != nil {
			t.Errorf("stop: %v", err)
		}
	})
	t.Cleanup(stop)
	select {
	case <-n.Raft.LeaderCh():
	case <-time.After(time.Minute):
		t.Fatal("the only voter does not lead")
	}
	return n, stop
}

func TestFounderDoesNotWaitForTheElectionTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		begun := time.Now()
		n := lone(t)
		if took := time.Since(begun); took >= leaseTimeout {
			t.Errorf("the election took %v", took)
		}
		if got := n.Raft.ReloadableConfig().HeartbeatTimeout; got != electionTimeout {
			t.Errorf("the timeout of later elections is %v, want %v", got, electionTimeout)
		}
	})
}

// A barrier never completes while the leader's disk hangs. Other readers that wait for it must still return
// when their context ends.
func TestReadDoesNotWaitForAnothersBarrier(t *testing.T) {
	t.Parallel()
	n := lone(t)
	n.fenceTerm.Store(0)
	n.fencing <- struct{}{}
	defer func() { <-n.fencing }()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := n.Fence(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Fence behind a barrier that hangs = %v, want %v", err, context.DeadlineExceeded)
	}
}

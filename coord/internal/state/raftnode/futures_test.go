package raftnode

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestRequestsEndWithTheirNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, stop := startLone(t)
		stop()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		for range 30 { // Raft refuses or queues each request at random
			for _, f := range []raft.Future{n.Raft.VerifyLeader(), n.Raft.Barrier(0), n.Raft.Apply(nil, 0)} {
				if err := n.awaitFuture(ctx, f); !errors.Is(err, raft.ErrRaftShutdown) {
					t.Fatalf("a request after Close ends with %v", err)
				}
			}
		}
	})
}

package raftnode

import (
	"context"
	"reflect"
	"time"

	"github.com/hashicorp/raft"
)

// errorOf waits until f is complete, or this node is closed. Raft never completes a request that is still in one of its queues
// when it shuts down. Its futures have a field for that case, which it doesn't set, and their types are not exported.
func (n *Node) errorOf(f raft.Future) error {
	if v := reflect.Indirect(reflect.ValueOf(f)); v.Kind() == reflect.Struct {
		if field := v.FieldByName("ShutdownCh"); field.CanSet() {
			field.Set(reflect.ValueOf(n.closed))
		}
	}
	return f.Error()
}

// awaitCall waits for the future of a call until ctx ends. The call itself may block while Raft's main loop hangs in a write.
// Its goroutine continues until the future is complete, at the latest when this node is closed.
func (n *Node) awaitCall(ctx context.Context, call func() raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- n.errorOf(call()) }()

	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (n *Node) awaitFuture(ctx context.Context, f raft.Future) error {
	return n.awaitCall(ctx, func() raft.Future { return f })
}

func (n *Node) awaitFutureWithTimeout(d time.Duration, f raft.Future) error {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	return n.awaitFuture(ctx, f)
}

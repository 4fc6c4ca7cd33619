// Package chans sends to channels and waits for them without blocking for ever. Its Bell wakes all goroutines that wait
// for a change.
package chans

import (
	"context"
	"sync"
)

// Await waits until c is closed or has a value. If ctx ends first, it returns the error of ctx.
func Await[T any](ctx context.Context, c <-chan T) error {
	select {
	case <-c:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Send sends v to a channel. If ctx ends first, it returns the error of ctx.
func Send[T any](ctx context.Context, to chan<- T, v T) error {
	select {
	case to <- v:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// TrySend sends v to a channel unless that would block. It reports whether v was sent.
func TrySend[T any](to chan<- T, v T) bool {
	select {
	case to <- v:
		return true
	default:
		return false
	}
}

// Bell wakes all goroutines that wait for a change. It is like sync.Cond, but uses a channel, so that a
// goroutine can also wait for ctx.Done(). Its methods are safe for concurrent use. The zero value is ready.
//
//	mu.Lock()
//	now, changed := state, bell.Next()
//	mu.Unlock()
//	select {
//	case <-changed: // read the state again
//	case <-ctx.Done():
//	}
type Bell struct {
	mu   sync.Mutex
	next chan struct{} // nil while no goroutine waits
}

// Next returns a channel that the next Ring closes. Call it before reading the state, or under the same
// lock, so that no change is missed.
func (b *Bell) Next() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

// Ring wakes all waiting goroutines.
func (b *Bell) Ring() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}

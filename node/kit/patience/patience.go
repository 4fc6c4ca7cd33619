// Package patience limits how long this machine waits for answers of others, without counting the time in which it
// could not read them.
//
// An ordinary timer also runs while a busy machine gives the process no processor time. It may then expire before
// the process has read an answer that arrived long ago. The timers of this package run in steps. A stall uses
// up only one step. During the other steps, the process reads what has arrived.
//
// Go's race detector makes programs several times slower, so a build with it waits several times as long.
package patience

import (
	"context"
	"errors"
	"time"
)

const (
	steps = 10
	// stallMax is how long a machine may stall without ending a wait.
	stallMax = time.Minute
)

// Factor is how many times as long this build waits. It is larger than 1 only if the race detector slows down the
// program.
const Factor = factor

// AfterFunc calls fn after the time d.
func AfterFunc(d time.Duration, fn func()) { callAfterSteps(Factor*d/steps, steps, nil, fn) }

// WithTimeout is like context.WithTimeout. The Deadline of the context is later, because it allows for a stall.
func WithTimeout(parent context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	bounded, free := context.WithTimeout(parent, Factor*d+stallMax)
	ctx, expire, cancel := WithExpiry(bounded)
	callAfterSteps(Factor*d/steps, steps, ctx.Done(), expire)
	return ctx, func() { cancel(); free() }
}

// WithExpiry returns a context that times out when the caller calls expire. Its error is then context.DeadlineExceeded.
func WithExpiry(parent context.Context) (_ context.Context, expire func(), cancel context.CancelFunc) {
	inner, end := context.WithCancelCause(parent)
	w := &wait{inner, make(chan struct{})}
	context.AfterFunc(inner, func() { close(w.done) })
	return w, func() { end(context.DeadlineExceeded) }, func() { end(context.Canceled) }
}

// wait is a context that ends with context.DeadlineExceeded when the time is over. An ordinary context can only do that
// at its deadline.
type wait struct {
	context.Context
	done chan struct{} // a channel of its own, so that derived contexts call Err of this type
}

func (w *wait) Done() <-chan struct{} { return w.done }

func (w *wait) Err() error {
	err := w.Context.Err()
	if err == nil {
		return nil
	}
	<-w.done // package context closes it soon
	if errors.Is(context.Cause(w.Context), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return err
}

// AfterFunc spares package context a goroutine for each derived context.
func (w *wait) AfterFunc(fn func()) (stop func() bool) { return context.AfterFunc(w.Context, fn) }

// callAfterSteps waits for the remaining steps, and then calls fn unless done is closed.
func callAfterSteps(length time.Duration, left int, done <-chan struct{}, fn func()) {
	time.AfterFunc(length, func() {
		select {
		case <-done:
			return
		default:
		}
		if left == 1 {
			fn()
		} else {
			callAfterSteps(length, left-1, done, fn)
		}
	})
}

package api

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

// A command's own time is what the user allows with --timeout, or a client with the field timeout_s. Its end causes the same
// error as the deadline of any dial or stream, so only the clock can tell them apart.

type (
	ownEndKey  struct{} // time.Time; zero: no limit
	lastEndKey struct{} // *atomic.Pointer[time.Time]; see WithCommandClock
)

// WithCommandClock returns the context for a whole command. With it, JudgeDeadline also knows the last limit that WithUserTimeout
// has set for a part of the command, unless that part has ended in time.
func WithCommandClock(ctx context.Context) context.Context {
	return context.WithValue(ctx, lastEndKey{}, new(atomic.Pointer[time.Time]))
}

// WithUserTimeout returns a context for a Client that ends after the time that the user allows. Unlike with other
// deadlines, the peer uses this time for its searches.
func WithUserTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	end := time.Now().Add(d)
	ctx, cancel := context.WithDeadline(context.WithValue(ctx, ownEndKey{}, end), end)
	last, hasClock := ctx.Value(lastEndKey{}).(*atomic.Pointer[time.Time])
	if !hasClock {
		return ctx, cancel
	}

	last.Store(&end)
	return ctx, func() {
		if time.Now().Before(end) {
			last.CompareAndSwap(&end, nil)
		}
		cancel()
	}
}

// WithTimeout returns the context for a request with a timeout in seconds. There is no timeout if seconds is 0 or exceeds
// TimeoutMax. A search without a result continues until shortly before the timeout.
func WithTimeout(ctx context.Context, seconds float64) (context.Context, context.CancelFunc) {
	if seconds <= 0 || seconds > TimeoutMax.Seconds() {
		return context.WithCancel(context.WithValue(ctx, ownEndKey{}, time.Time{})) // hides the time of a command that runs this peer
	}

	timeout := time.Duration(seconds * float64(time.Second))
	end := time.Now().Add(timeout)
	return context.WithDeadline(context.WithValue(withSearchTime(ctx, timeout), ownEndKey{}, end), end)
}

// TimeoutMax is the longest time that a request may set: ten years.
const TimeoutMax = 10 * 365 * 24 * time.Hour

// JudgeDeadline returns fault.ErrOutOfTime if err comes from a deadline, and the command's own time is over. Otherwise it returns err.
// It is the only source of that error, and so of the advice to allow more time.
func JudgeDeadline(ctx context.Context, err error) error {
	end := findOwnEnd(ctx)
	isOver := !end.IsZero() && !time.Now().Before(end)
	if err != nil && isOver && fault.Of(err).IsDeadline() {
		return fault.ErrOutOfTime
	}
	return err
}

// findOwnEnd returns when the command's own time ends, or the zero time.
func findOwnEnd(ctx context.Context) time.Time {
	if end, ok := ctx.Value(ownEndKey{}).(time.Time); ok {
		return end
	}
	if last, ok := ctx.Value(lastEndKey{}).(*atomic.Pointer[time.Time]); ok {
		if end := last.Load(); end != nil {
			return *end
		}
	}
	return time.Time{}
}

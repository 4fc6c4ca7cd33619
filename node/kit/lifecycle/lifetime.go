// Package lifecycle has tools for goroutines: Lifetime closes an object in an orderly way, and Gather collects
// the results of concurrent searches.
package lifecycle

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// ErrClosed is documented in package node.
var ErrClosed error = closedError{}

type closedError struct{}

func (closedError) Error() string { return "this device is closed" }

func (closedError) Is(target error) bool { return target == net.ErrClosed || target == fs.ErrClosed }

var errRuns = errors.New("Run was called before")

// Lifetime coordinates the methods of an object that is used by several goroutines, run once, and closed.
// Close ends the calls in progress, waits for them, and refuses new ones. The zero value is ready.
//
//	func (t *Thing) Get(ctx context.Context) (n int, err error) {
//		ctx, end, err := t.life.Use(ctx)
//		if err != nil {
//			return 0, err
//		}
//		defer end(&err)
//		…
type Lifetime struct {
	// Reruns allows another Run after one has ended.
	Reruns bool

	closing sync.Once
	err     error // result of Close

	mu     sync.Mutex
	ctx    context.Context // guarded by mu: cancelled by Close; nil until it is needed
	cancel context.CancelFunc
	ran    bool           // guarded by mu: Run was called, and must not be called again
	uses   sync.WaitGroup // counts the calls in progress; Add is only called with mu held and before ctx ends, so that Close waits for all calls
}

// ensureContext returns the context that Close cancels. The caller holds mu.
func (l *Lifetime) ensureContext() context.Context {
	if l.ctx == nil {
		l.ctx, l.cancel = context.WithCancel(context.Background())
	}
	return l.ctx
}

// Err returns ErrClosed after a call of Close, and nil before.
func (l *Lifetime) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ensureContext().Err() != nil {
		return ErrClosed
	}
	return nil
}

// Within returns a context that ends with ctx, or when Close is called. The caller must cancel it. A nil ctx
// stands for a context that never ends. Close does not wait for users of this context.
func (l *Lifetime) Within(ctx context.Context) (context.Context, context.CancelFunc) {
	l.mu.Lock()
	life := l.ensureContext()
	l.mu.Unlock()
	if ctx == nil {
		ctx = context.Background()
	}
	ctx, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(life, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// Use registers a method call, so that Close ends it and waits for it. After Close, Use returns ErrClosed.
// When the method returns, it must call end with a pointer to its error. If Close has caused the error, end
// replaces it with ErrClosed.
func (l *Lifetime) Use(ctx context.Context) (_ context.Context, end func(*error), err error) {
	l.mu.Lock()
	if l.ensureContext().Err() != nil {
		l.mu.Unlock()
		return ctx, nil, ErrClosed
	}
	l.uses.Add(1)
	l.mu.Unlock()
	ctx, cancel := l.Within(ctx)
	return ctx, func(err *error) {
		if *err != nil && context.Cause(ctx) == ErrClosed {
			*err = ErrClosed
		}
		cancel()
		l.uses.Done()
	}, nil
}

// Run is like Use, but for a method that may only be called once, or only once at a time if Reruns is set. If
// the method ends because of Close, the returned function sets the method's error to nil.
func (l *Lifetime) Run(ctx context.Context) (_ context.Context, end func(*error), err error) {
	l.mu.Lock()
	ran := l.ran
	l.ran = true
	l.mu.Unlock()
	ctx, done, err := l.Use(ctx)
	if err != nil {
		return ctx, nil, err
	}
	if ran {
		done(new(error))
		return ctx, nil, errRuns
	}
	return ctx, func(err *error) {
		if context.Cause(ctx) == ErrClosed && (errors.Is(*err, ErrClosed) || errors.Is(*err, context.Canceled)) {
			*err = nil
		}
		l.mu.Lock()
		l.ran = !l.Reruns
		l.mu.Unlock()
		done(new(error))
	}, nil
}

// Close ends the calls in progress, waits for them, and calls release. Further calls of Close wait for the
// first one and return the same error.
func (l *Lifetime) Close(release func() error) error {
	l.closing.Do(func() {
		l.mu.Lock()
		l.ensureContext()
		l.cancel()
		l.mu.Unlock()
		l.uses.Wait()
		l.err = release()
	})
	return l.err
}

// Jitter returns a random duration between d/2 and d, so that peers that lost the same peer do not all dial
// it again at the same time.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2+1) }

// IsClosed reports whether c is closed. Nothing may be sent to c, because IsClosed would take the value.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Sleep waits for the duration d. If ctx ends first, it returns the error of ctx.
func Sleep(ctx context.Context, d time.Duration) error { return chans.Await(ctx, time.After(d)) }

// Signal sends a signal to a channel of capacity 1, unless one is already waiting there.
func Signal(c chan<- struct{}) { chans.TrySend(c, struct{}{}) }

// Search is a function that calls found() with each result, until the search is complete or ctx ends.
type Search[T any] func(ctx context.Context, found func(T))

// Gather runs searches at the same time, and yields their results. It returns when all searches have ended.
func Gather[T any](ctx context.Context, searches ...Search[T]) iter.Seq[T] {
	return func(yield func(T) bool) {
		ctx, cancel := context.WithCancel(ctx)
		results := make(chan T)
		var running sync.WaitGroup
		for _, search := range searches {
			running.Go(func() { search(ctx, func(v T) { results <- v }) })
		}
		go func() {
			running.Wait()
			close(results)
		}()
		defer func() {
			cancel()
			for range results { // wait for the searches, which may still have results
			}
		}()
		for v := range results {
			if !yield(v) {
				return
			}
		}
	}
}

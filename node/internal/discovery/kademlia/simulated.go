package kademlia

import (
	"context"
	"sync"
	"time"
)

// sweepRetryAfter is how long kad-dht's SweepingProvider sleeps after a failed lookup when it estimates the size of the network.
const sweepRetryAfter = time.Second

// closingGuard lets a sweep close in virtual time. kad-dht holds a mutex while it sleeps after a failed lookup, and its Close
// waits for that mutex, which stops the clock of testing/synctest for ever. The methods of a nil closingGuard change nothing.
type closingGuard struct {
	mu        sync.Mutex
	failedAt  time.Time // guarded by mu
	isClosing bool      // guarded by mu
}

// filterError returns the error of a lookup. If the sweep is about to close, it must neither sleep again nor try again at once.
// So filterError then waits until Close ends ctx, and returns nil.
func (g *closingGuard) filterError(ctx context.Context, err error) error {
	if g == nil || err == nil {
		return err
	}
	g.mu.Lock()
	g.failedAt = time.Now()
	isClosing := g.isClosing
	g.mu.Unlock()
	if isClosing {
		<-ctx.Done()
		return nil
	}
	return err
}

// awaitLastSleep waits until the sweep sleeps no more.
func (g *closingGuard) awaitLastSleep() {
	if g == nil {
		return
	}
	g.mu.Lock()
	g.isClosing = true
	awake := g.failedAt.Add(sweepRetryAfter + time.Millisecond)
	g.mu.Unlock()
	time.Sleep(time.Until(awake))
}

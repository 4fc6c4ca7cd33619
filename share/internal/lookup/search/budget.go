package search

import (
	"context"
	"sync"
)

// Limits for one search by words. Messages are requests to peers of the DHTs (in a small network, seven for
// the lookups of two words), requests to peers that may have matches, and probes of the results.
const (
	MessagesMax = 40
	// probesMax is how many of the best results are checked by asking a holder for their size (a probe).
	// probeHoldersMax is how many of the peers that have a result are asked.
	probesMax         = 3
	probeHoldersMax   = 2
	lookupMessagesMax = 20 // for all lookups together
	// refundsMax is the maximum number of failed dials that are not counted as messages.
	refundsMax = 24
)

// budget counts the messages of one search. Its methods are safe for concurrent use.
type budget struct {
	mu       sync.Mutex // guards all below
	sent     int
	reserved int // messages that are reserved for lookups that have not ended
	refunds  int
	dialling int // number of peers that are being dialled; the field sent includes them
	dialled  *sync.Cond
}

func newBudget() *budget {
	b := &budget{reserved: lookupMessagesMax}
	b.dialled = sync.NewCond(&b.mu)
	return b
}

// reserveLookupMessage reports whether a lookup may send a message, and counts it.
func (b *budget) reserveLookupMessage() (ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reserved == 0 {
		return false
	}
	b.sent++
	b.reserved--
	return true
}

// releaseLookupBudget releases the reserved messages that lookups did not need.
func (b *budget) releaseLookupBudget() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reserved = 0
}

// reservePeerQuery reports whether another peer may be asked, and counts it. If it returns true, the caller must call
// recordDialResult once.
func (b *budget) reservePeerQuery() (ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isSpent() {
		return false
	}
	b.sent++
	b.dialling++
	return true
}

// awaitAndReservePeerQuery is like reservePeerQuery, but if the budget is spent, it first waits for running dials. If
// one of them fails, its part of the budget is free again.
func (b *budget) awaitAndReservePeerQuery(ctx context.Context) (ok bool) {
	defer context.AfterFunc(ctx, func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.dialled.Broadcast()
	})()
	b.mu.Lock()
	for b.isSpent() && b.dialling > 0 && ctx.Err() == nil {
		b.dialled.Wait()
	}
	b.mu.Unlock()
	return b.reservePeerQuery()
}

// isSpent reports whether no further peer may be asked. The caller holds b.mu.
func (b *budget) isSpent() bool {
	return b.sent+b.reserved >= MessagesMax-probesMax*probeHoldersMax
}

// recordDialResult records whether a peer was reached. An unreachable peer is not counted, because nothing was sent to
// it.
func (b *budget) recordDialResult(reached bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.dialling--
	if !reached && b.refunds < refundsMax {
		b.refunds++
		b.sent--
	}
	b.dialled.Broadcast()
}

// countProbe counts the requests that check one search result (see Engine.CheckHeld). The budget always has room
// for them.
func (b *budget) countProbe(holders int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sent += holders
}

func (b *budget) sentCount() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.sent
}

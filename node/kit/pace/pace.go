// Package pace limits transfer rates. It uses package limit for the decisions and adds the clock and the
// waiting. It does not read or write the data itself.
package pace

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/limit"
)

// Pacer limits a transfer rate and shares it fairly among flows. Its methods are safe for concurrent use. The
// zero value has no limit.
type Pacer struct {
	Slots bool // true: only some flows transfer data at a time, so callers of Wait must call Admit first; set Slots before the first use of the Pacer

	rate  atomic.Int64 // bytes per second; 0: no limit
	piece atomic.Int64 // maximum number of bytes to ask the queue for at a time

	mu    sync.Mutex
	queue *limit.Queue                  // guarded by mu; nil: no limit
	turns map[*limit.Turn]chan struct{} // guarded by mu: waiting turns; each channel is closed when its turn is granted
	timer *time.Timer                   // guarded by mu: calls onTimer
}

// SetRate sets the rate in bytes per second, also for current transfers; 0: no limit.
func (p *Pacer) SetRate(bytesPerSecond int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	switch {
	case bytesPerSecond <= 0:
		for _, given := range p.turns {
			close(given)
		}
		p.queue = nil
		p.turns = nil
		p.rate.Store(0)
		return
	case p.queue == nil:
		p.queue = limit.New(bytesPerSecond, now)
		p.turns = map[*limit.Turn]chan struct{}{}
		if p.Slots {
			p.queue = limit.NewSlotted(bytesPerSecond, now)
		}
	default:
		p.queue.SetRate(bytesPerSecond, now)
	}
	p.piece.Store(int64(p.queue.Piece()))
	p.rate.Store(bytesPerSecond)
	p.grantTurnsAndSetTimer(now)
}

// Rate returns the rate set by SetRate in bytes per second; 0: no limit.
func (p *Pacer) Rate() int64 { return p.rate.Load() }

func (p *Pacer) Limits() bool { return p.Rate() > 0 }

// Piece returns the maximum number of bytes for one call of Wait, if there is a limit.
func (p *Pacer) Piece() int { return int(p.piece.Load()) }

// Admit reports whether a flow may request bytes now. If not, it should ask again later.
func (p *Pacer) Admit(flow string, bytes int) bool {
	if !p.Limits() {
		return true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.queue == nil || p.queue.Admit(flow, bytes, time.Now())
}

// Wait waits until a member of a flow, for example one peer of a network, may transfer this number of bytes,
// or until done is closed. bytes must be at most Piece. It returns how long it waited.
func (p *Pacer) Wait(done <-chan struct{}, flow, member string, bytes int) time.Duration {
	p.mu.Lock()
	if p.queue == nil {
		p.mu.Unlock()
		return 0
	}
	begun := time.Now()
	given := make(chan struct{})
	turn := p.queue.EnqueueFor(flow, member, bytes)
	p.turns[turn] = given
	p.grantTurnsAndSetTimer(begun)
	p.mu.Unlock()
	select {
	case <-given:
	case <-done:
		p.removeTurn(turn)
	}
	return time.Since(begun)
}

func (p *Pacer) removeTurn(turn *limit.Turn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.turns[turn] != nil {
		delete(p.turns, turn)
		p.queue.Leave(turn)
	}
}

// The caller holds p.mu.
func (p *Pacer) grantTurnsAndSetTimer(now time.Time) {
	if p.queue == nil {
		return
	}
	turns, wait := p.queue.Next(now)
	for _, t := range turns {
		close(p.turns[t])
		delete(p.turns, t)
	}
	if wait == 0 {
		return
	}
	if p.timer == nil {
		p.timer = time.AfterFunc(wait, p.onTimer)
		return
	}
	p.timer.Reset(wait)
}

func (p *Pacer) onTimer() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.grantTurnsAndSetTimer(time.Now())
}

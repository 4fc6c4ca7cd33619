package raftlog

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// watchdog monitors pending writes. A disk that hangs is worse than one that fails: Raft sends heartbeats
// from another goroutine, so a leader with a hanging write remains leader, but the group can't commit
// anything.
//
// Each write is added to a list, and a single timer checks the list while there are writes. A separate timer
// for each write would wake a thread each time, which took more processor time than the checksums.
//
// Source: hashicorp/raft#503.
type watchdog struct {
	c    Config
	slow atomic.Int32 // number of pending writes that have taken longer than SlowAfter

	mu      sync.Mutex // guards the fields below
	pending []*pendingWrite
	timer   *time.Timer // nil before the first write
	set     bool        // the timer is running
}

type pendingWrite struct {
	what  string
	since time.Time
	slow  bool // it counts in watchdog.slow
}

// beginWrite starts to monitor a write.
func (w *watchdog) beginWrite(what string) *pendingWrite {
	p := &pendingWrite{what: what, since: time.Now()}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pending = append(w.pending, p)
	switch {
	case w.set: // the timer is still running for an earlier write
	case w.timer == nil:
		w.timer = time.AfterFunc(w.c.SlowAfter, w.reportSlowWrites)
	default:
		w.timer.Reset(w.c.SlowAfter)
	}
	w.set = true
	return p
}

func (w *watchdog) endWrite(p *pendingWrite) {
	w.mu.Lock()
	defer w.mu.Unlock()
	i := slices.Index(w.pending, p)
	w.pending = slices.Delete(w.pending, i, i+1)
	if p.slow {
		w.slow.Add(-1)
	}
}

// Hangs reports whether a write has been waiting for longer than Config.SlowAfter.
func (l *Log) Hangs() bool { return l.watchdog.slow.Load() > 0 }

func (w *watchdog) reportSlowWrites() {
	for _, p := range w.markSlowAndRearm(time.Now()) {
		w.c.Log.Warn("a write to the Raft log is slow", "write", p.what, "took", w.c.SlowAfter)
	}
	if w.slow.Load() > 0 && w.c.OnSlow != nil {
		w.c.OnSlow()
	}
}

// markSlowAndRearm returns the writes that have just become slow. It restarts the timer while writes are pending.
func (w *watchdog) markSlowAndRearm(now time.Time) (marked []*pendingWrite) {
	w.mu.Lock()
	defer w.mu.Unlock()

	next := max(w.c.SlowAfter, SlowAgain)
	for _, p := range w.pending {
		wait := w.c.SlowAfter - now.Sub(p.since)
		if wait <= 0 && !p.slow {
			p.slow = true
			w.slow.Add(1)
			marked = append(marked, p)
		}
		if p.slow {
			wait = SlowAgain
		}
		next = min(next, wait)
	}

	w.set = len(w.pending) > 0
	if w.set {
		w.timer.Reset(next)
	}
	return marked
}

func (w *watchdog) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
	}
}

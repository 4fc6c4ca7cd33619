package raftlog

import (
	"fmt"
	"slices"
	"sync"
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
	fail func(error)

	mu      sync.Mutex // guards the fields below
	pending []*pendingWrite
	timer   *time.Timer // nil before the first write
	set     bool        // the timer is running
}

type pendingWrite struct {
	what  string
	since time.Time
	slow  bool // OnSlow has been called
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
		w.timer = time.AfterFunc(w.c.SlowAfter, w.warnOrStopIfOverdue)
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
}

// warnOrStopIfOverdue warns about slow writes, and stops the log if a write has taken longer than StopAfter. It
// restarts the timer while writes are pending.
func (w *watchdog) warnOrStopIfOverdue() {
	slow, stuck := w.collectOverdueAndRearm(time.Now())
	for _, p := range stuck {
		w.fail(fmt.Errorf("%s: still pending after %s", p.what, w.c.StopAfter))
	}
	for _, p := range slow {
		w.c.Log.Warn("a write to the Raft log is slow", "write", p.what, "took", w.c.SlowAfter)
		if w.c.OnSlow != nil {
			go w.c.OnSlow() // in its own goroutine, because warnOrStopIfOverdue must not wait for OnSlow
		}
	}
}

func (w *watchdog) collectOverdueAndRearm(now time.Time) (slow, stuck []*pendingWrite) {
	w.mu.Lock()
	defer w.mu.Unlock()
	next := time.Duration(-1)
	for _, p := range w.pending {
		age := now.Sub(p.since)
		if age >= w.c.SlowAfter && !p.slow {
			p.slow = true
			slow = append(slow, p)
		}
		wait := w.c.StopAfter - age
		if wait <= 0 {
			stuck = append(stuck, p)
			continue
		}
		if !p.slow {
			wait = w.c.SlowAfter - age
		}
		if next < 0 || wait < next {
			next = wait
		}
	}
	w.set = next >= 0
	if w.set {
		w.timer.Reset(next)
	}
	return slow, stuck
}

func (w *watchdog) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
	}
}

package capacity

import (
	"sync"
	"time"
)

// Refusals counts the requests for which there was no room. The zero value is ready, and its methods are safe for concurrent use.
type Refusals struct {
	mu    sync.Mutex // guards the fields below
	count int64
	last  time.Time
}

// Add counts one refusal.
func (r *Refusals) Add() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count++
	r.last = time.Now()
}

// Read returns the number of refusals, and the time of the last one.
func (r *Refusals) Read() (count int64, last time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.count, r.last
}

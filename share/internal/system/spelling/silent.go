package spelling

import (
	"context"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/patience"
)

// A call to a file server that is switched off may block for hours. A share on that server must not stop commands for other paths.

// silentAfter is how long one call to a disk may take.
const silentAfter = 500 * time.Millisecond

// silentPaths has the paths at and below which the disk is not asked, because a call has not returned. The zero value is ready.
type silentPaths struct {
	mu    sync.Mutex
	paths map[string]bool // guarded by mu
}

// read returns a reader on which work has run. If a call blocks, work begins again without that path.
func (s *silentPaths) read(work func(*reader)) *reader {
	for {
		r := newReader()
		r.watch = &watchdog{silent: s}
		done := make(chan struct{})
		go func() { // a system call can't be cancelled
			defer close(done)
			work(r)
		}()

		path, isBlocked := r.watch.awaitEnd(done)
		if !isBlocked {
			return r
		}
		s.avoidUntil(path, done)
	}
}

// avoidUntil avoids path until done is closed. Two silent entries stand for their whole directory.
func (s *silentPaths) avoidUntil(path string, done <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for s.hasSibling(path) {
		path = filepath.Dir(path)
	}
	if s.paths == nil {
		s.paths = map[string]bool{}
	}
	s.paths[path] = true

	go func() {
		<-done
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.paths, path)
	}()
}

// hasSibling is false directly below a root, where each entry may be another disk.
func (s *silentPaths) hasSibling(path string) bool {
	dir := filepath.Dir(path)
	for other := range s.paths {
		if other != path && filepath.Dir(other) == dir {
			return dir != filepath.Dir(dir)
		}
	}
	return false
}

func (s *silentPaths) has(path string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.paths[path]
}

// watchdog notices when a call of one reader blocks. A nil *watchdog only makes the calls.
type watchdog struct {
	silent      *silentPaths
	current     atomic.Pointer[string] // the path of the running call, or nil
	isAbandoned atomic.Bool
}

// call calls ask, unless path is silent.
func (w *watchdog) call(path string, ask func()) {
	switch {
	case w == nil:
		ask()
	case !w.isAbandoned.Load() && !w.silent.has(path):
		w.current.Store(&path)
		ask()
		w.current.Store(nil)
	}
}

// awaitEnd waits until done is closed, or a call blocks. The reader then makes no further calls.
func (w *watchdog) awaitEnd(done <-chan struct{}) (path string, isBlocked bool) {
	for {
		before := w.current.Load()
		late, stop := patience.WithTimeout(context.Background(), silentAfter)
		select {
		case <-done:
			stop()
			return "", false
		case <-late.Done():
			stop()
		}

		if before != nil && before == w.current.Load() {
			w.isAbandoned.Store(true)
			return *before, true
		}
	}
}

// isBelowSilent reports whether path, or a directory above it, is silent.
func (w *watchdog) isBelowSilent(path string) bool {
	return slices.ContainsFunc(slices.Collect(steps(path)), w.silent.has)
}

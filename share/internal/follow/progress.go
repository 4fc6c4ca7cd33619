package follow

import (
	"sync"

	"github.com/p2pshare/p2pshare/share/report"
)

// progressWatchers are the requests that show the progress of one job. The zero value is ready, and safe for concurrent use.
type progressWatchers struct {
	mu  sync.Mutex                      // held during the calls
	all map[*func(report.Progress)]bool // guarded by mu
}

// add has progress called until remove has returned. progress may be nil.
func (w *progressWatchers) add(progress func(report.Progress)) (remove func()) {
	if progress == nil {
		return func() {}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all == nil {
		w.all = map[*func(report.Progress)]bool{}
	}
	w.all[&progress] = true

	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.all, &progress)
	}
}

func (w *progressWatchers) report(p report.Progress) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for progress := range w.all {
		(*progress)(p)
	}
}

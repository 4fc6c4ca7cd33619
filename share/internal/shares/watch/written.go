package watch

import (
	"maps"
	"path/filepath"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// The system reports no write for damage. So a change with such a report is an edit, even if the file has kept its time.

const (
	// saveMax is how long a program may take between its last write to a temporary file and the rename.
	saveMax = 5 * time.Second
	// postponedMax is how long the report of a write is kept for a file that scans leave for later.
	postponedMax = time.Minute
	// writesMax limits the remembered paths. A write that is not remembered only makes other devices keep a version.
	writesMax = 100_000
)

// saves recognises writes in a series of events, including those through a temporary file. The zero value is ready for use.
type saves struct {
	written map[string]time.Time // the last write of each path
	pruned  time.Time
	renamed time.Time // zero unless the previous event has renamed a file that was just written
}

// noteEvent reports whether e has brought bytes to its path that a program has just written. The system reports a rename as two events
// in a row. Our own downloads are no edits, because they may bring another device's damage.
func (s *saves) noteEvent(e fsnotify.Event, now time.Time) (isWrite bool) {
	endsRename := e.Has(fsnotify.Create) && now.Sub(s.renamed) < eventsLate
	s.renamed = time.Time{}
	switch {
	case disk.HasPartialName(filepath.Base(e.Name)):
	case e.Has(fsnotify.Write) || endsRename:
		s.rememberWrite(e.Name, now)
		return true
	case e.Has(fsnotify.Remove):
		delete(s.written, e.Name)
	case e.Has(fsnotify.Rename) && now.Sub(s.written[e.Name]) < saveMax:
		delete(s.written, e.Name)
		s.renamed = now
	}
	return false
}

func (s *saves) rememberWrite(path string, now time.Time) {
	if s.written == nil {
		s.written = map[string]time.Time{}
	}
	if now.Sub(s.pruned) > saveMax {
		forgetBefore(s.written, now.Add(-saveMax))
		s.pruned = now
	}
	if len(s.written) < writesMax {
		s.written[path] = now
	}
}

func forgetBefore(written map[string]time.Time, limit time.Time) {
	maps.DeleteFunc(written, func(_ string, at time.Time) bool { return at.Before(limit) })
}

// IsWritten reports whether a program has written to path since the share at root was last scanned. Unlike for Edited, a new mode or
// owner does not count.
func (w *Watcher) IsWritten(root, path string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.roots[root]
	return r != nil && !r.written[path].IsZero()
}

// forgetScannedWrites is called after a scan that began at start, so that a write does not excuse later damage.
func (w *Watcher) forgetScannedWrites(r *root, start time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !r.again.IsZero() {
		start = start.Add(-postponedMax)
	}
	forgetBefore(r.written, start)
}

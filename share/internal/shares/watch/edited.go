package watch

import (
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

// A program may edit a file in place, restore its modification time, and rename it. Then the file looks as if
// it was only moved. The system's notifications of writes reveal the difference without reading the file. If
// notifications may be missing, the file is read.

const (
	// editsMax is how many edited paths are remembered. If there are more, all are forgotten. Files that are
	// moved are then read, because they may also have been edited.
	editsMax = 10_000
	// editsSeen is how many edited paths are checked to find out whether a moved file was also edited. If
	// there are more, the moved file is read.
	editsSeen = 100
	// eventsLate is longer than the delay with which the system reports a change.
	eventsLate = 200 * time.Millisecond
)

// edits are the paths of files that were written to, or whose times or mode were set.
type edits struct {
	mu    sync.Mutex
	at    map[string]time.Time // guarded by mu: time of the last edit of each path
	since time.Time            // guarded by mu: all edits in watched directories since this time are recorded
}

func (e *edits) recordEvent(event fsnotify.Event, now time.Time) {
	if !event.Has(fsnotify.Write) && !event.Has(fsnotify.Chmod) {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.at) >= editsMax && e.at[event.Name].IsZero() {
		clear(e.at)
		e.since = now
	}
	e.at[event.Name] = now
}

func (e *edits) markEventsLost(now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	clear(e.at)
	e.since = now
}

// isUneditedSince reports whether a moved file was certainly not edited since the given time. It also returns false if any
// edited path no longer exists, because the file may have had that path between two moves.
func (e *edits) isUneditedSince(from time.Time, oldPath, newPath string) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.since.Before(from) {
		return false
	}
	seen := 0
	for path, at := range e.at {
		if at.Before(from) {
			continue
		}
		seen++
		if seen > editsSeen || path == oldPath || path == newPath {
			return false
		}
		if _, err := os.Lstat(path); err != nil {
			return false
		}
	}
	return true
}

// lastScanStartIfWatched returns the start time of the last scan of the share at root, or the zero time if the system
// may not have reported all later writes to files in dir. Only a scan may call it, because the watcher's loop
// then waits and does not change the root.
func (w *Watcher) lastScanStartIfWatched(root, dir string) time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	r := w.roots[root]
	if r == nil || !r.events || r.scanned.IsZero() || !r.in[dir] {
		return time.Time{}
	}
	return laterTime(r.scanned.Add(-r.took), r.visited)
}

// Edited reports whether the system has reported a write to the file at path since the last scan of the share
// at root. Only a scan may call it.
func (w *Watcher) Edited(root, path string) bool {
	began := w.lastScanStartIfWatched(root, filepath.Dir(path))
	w.edits.mu.Lock()
	defer w.edits.mu.Unlock()
	at := w.edits.at[path]
	return !at.IsZero() && !at.Before(began)
}

// OnlyMoved reports whether a file was only moved to path, and not written to since the last scan of its old
// share. It needs the catalog's entry for the old path (was) and the file's ctime (changed). Only a scan may
// call it.
func (w *Watcher) OnlyMoved(was catalog.Inode, path string, changed int64) bool {
	if changed > time.Now().Add(-eventsLate).UnixNano() {
		return false
	}
	began := w.lastScanStartIfWatched(was.Root, filepath.Dir(was.Path))
	return !began.IsZero() && w.edits.isUneditedSince(began, was.Path, path)
}

package watch

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"sync"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// Tree reports which paths have changed below a directory that is no share, for a caller that scans it by itself. One goroutine
// calls BeginScan and Enter. The other methods are safe for concurrent use.
type Tree struct {
	root    string
	dirs    dirEvents
	sifted  bool // DropStale was called in this scan
	partial bool // some changes are not reported

	overBudgetAt time.Time // when the directories last exceeded the budget of entries

	simulated chan fsnotify.Event // nil outside of simulations

	mu      sync.Mutex
	changed map[string]bool // guarded by mu: see Take
	quiet   chan struct{}   // has a value when the changes have come to rest; capacity 1
}

const (
	// treeLateMax is the maximum delay of a report if the directory keeps changing.
	treeLateMax = 2500 * time.Millisecond
	// treePathsMax is the number of changed paths from which the whole directory counts as changed.
	treePathsMax = 100_000
)

// Simulated, if set, sends the changes in a directory to a Tree or a Watcher in place of the system. A goroutine that waits for the
// system would stop the clock of a simulation.
var Simulated func(dir string, to chan<- fsnotify.Event)

// simulatedMax is more events than a simulation causes at once.
const simulatedMax = 1024

// NewTree returns a Tree for the directory at the absolute path root. The caller must call Run.
func NewTree(root string) *Tree {
	t := &Tree{root: root, changed: map[string]bool{}, quiet: make(chan struct{}, 1)}
	if Simulated != nil {
		t.simulated = make(chan fsnotify.Event, simulatedMax)
	} else {
		t.dirs = newDirEvents()
	}
	return t
}

// Run collects the system's notifications until ctx ends.
func (t *Tree) Run(ctx context.Context) {
	if t.simulated != nil {
		t.collectEvents(ctx, t.simulated, nil)
	} else if notify := t.dirs.notify; notify != nil {
		defer t.dirs.Close()
		t.collectEvents(ctx, notify.Events, notify.Errors)
	}
}

func (t *Tree) collectEvents(ctx context.Context, events <-chan fsnotify.Event, failures <-chan error) {
	var saved saves
	var rest, late <-chan time.Time
	for {
		select {
		case e := <-events:
			isWrite := saved.noteEvent(e, time.Now())
			local, err := filepath.Rel(t.root, e.Name)
			local = filepath.ToSlash(local)
			if err != nil || disk.HasPartialName(local) {
				continue
			}
			t.markChanged(local, isWrite)
		case <-failures: // some notifications were lost
			t.markChanged(".", false)
		case <-rest:
			rest = nil
			late = nil
			chans.TrySend(t.quiet, struct{}{})
			continue
		case <-late:
			late = nil
			chans.TrySend(t.quiet, struct{}{})
			continue
		case <-ctx.Done():
			return
		}
		rest = time.After(Quiet)
		if late == nil {
			late = time.After(treeLateMax)
		}
	}
}

func (t *Tree) markChanged(local string, written bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.changed) >= treePathsMax {
		local = "."
	}
	t.changed[local] = t.changed[local] || written
}

// Quiet returns a channel that has a value when there are changes, and they have come to rest.
func (t *Tree) Quiet() <-chan struct{} { return t.quiet }

// Take returns the paths that have changed since the last call, relative to the root and with '/'. Anything below them may
// have changed as well. The value is true if a program has written to the path, perhaps through a temporary file.
func (t *Tree) Take() map[string]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	taken := t.changed
	t.changed = map[string]bool{}
	return taken
}

// IsWritten reports whether a program has written to a path since the last call of Take.
func (t *Tree) IsWritten(local string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.changed[local]
}

// HasChanged reports whether match accepts one of the paths that Take would return.
func (t *Tree) HasChanged(match func(local string) bool) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	for local := range t.changed {
		if match(local) {
			return true
		}
	}
	return false
}

// BeginScan must be called before each scan. whole is true if the scan visits all directories.
func (t *Tree) BeginScan(whole bool) {
	t.dirs.BeginTree(t.root)
	t.sifted = false
	if whole {
		t.partial = time.Since(t.overBudgetAt) < overBudgetFor
		t.unwatchStaleDirs()
	}
	if t.dirs.HasOutgrownBudget() {
		t.releaseBudget()
	}
}

// releaseBudget ends all notifications of a tree that is too large, so that smaller ones can have theirs.
func (t *Tree) releaseBudget() {
	t.partial = true
	t.overBudgetAt = time.Now()
	for dir := range t.dirs.uses {
		t.dirs.Release(dir)
	}
}

// Enter requests notifications for a directory. Call it before the directory is read, so that no change is missed.
func (t *Tree) Enter(local string) {
	if t.partial {
		return
	}
	dir := filepath.Join(t.root, filepath.FromSlash(local))
	if t.simulated != nil {
		Simulated(dir, t.simulated)
		return
	}
	if now, _ := disk.Identify(dir); !t.sifted && t.mayBeWatchedWrongly(dir, now) {
		t.unwatchStaleDirs()
	}

	err := t.dirs.Add(dir, t.dirs.uses[dir] == 0)
	if errors.Is(err, errOverBudget) {
		t.releaseBudget()
		return
	}
	if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) { // the scan can't read these either
		t.partial = err != nil || t.dirs.IsRemote(dir) || !t.dirs.IsReported(dir)
	}
}

// mayBeWatchedWrongly reports whether another directory was watched at this path, or this one at another path. A directory that is
// simply new is no reason to look at all others.
func (t *Tree) mayBeWatchedWrongly(dir string, now disk.Identity) bool {
	was, known := t.dirs.found[dir]
	return !now.SameFile(was) && (known || now.Ino == 0 || t.dirs.named[dirDeviceAndInode(now)] != "")
}

// unwatchStaleDirs ends the notifications for the directories that were moved, replaced or removed.
func (t *Tree) unwatchStaleDirs() {
	t.sifted = true
	t.dirs.DropStale(maps.Keys(t.dirs.uses))
	maps.DeleteFunc(t.dirs.uses, func(dir string, _ int) bool {
		_, found := t.dirs.found[dir]
		return !found
	})
}

// ReportsAll reports whether the system reports all changes. Otherwise the caller must scan the directory regularly.
func (t *Tree) ReportsAll() bool { return !t.partial }

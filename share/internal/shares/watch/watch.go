// Package watch keeps watched shares up to date. It scans a share when the system reports a change in it, and
// at regular intervals.
//
// It decides when a share is scanned. Package add scans it, through Config.Scan. Begin with Watcher.Run in
// this file. scan.go scans one share, edited.go finds out whether a moved file was also edited, and dirs.go
// requests the system's notifications, on Windows through notifier_windows.go. tree.go reports the changes in a synced folder.
// written.go and lineage.go tell edits from damage. budget.go limits the descriptors of kqueue.
package watch

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fsnotify/fsnotify"
	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

// Intervals of a watched share. All of them are longer if its scans take long.
const (
	// Quiet is how long a share must be unchanged before it is scanned, so that saving ten files makes one
	// version, and a file is rarely read while it is being written.
	Quiet = 500 * time.Millisecond
	// lateMax is the maximum delay of a scan if the share keeps changing.
	lateMax = 5 * time.Second
	// Interval is how often a share is scanned even if the system reports its changes, because the system may
	// miss some.
	Interval = 10 * time.Minute
	// pollEvery is how often a share is scanned if the system does not report its changes.
	pollEvery = 30 * time.Second
	// awayEvery is how often a watched share is looked for while it is missing, because the system does not
	// report that a disk was mounted.
	awayEvery = 2 * time.Second
	// restFactor limits the time spent on scans. Without a reported change, a share is scanned again only
	// after restFactor times the duration of the last scan.
	restFactor = 20
)

// changesMax is how many changes are queued for one caller of Changes.
const changesMax = 64

type Result struct {
	report.Change
	News bool // the change is worth reporting: a new version, or another set of problems
	Away bool // a disk of the share is not mounted
	// Divisible is true if a change of one file concerns no other path, so that a scan may visit changed files only.
	Divisible bool
	Again     time.Duration // maximum time until the next scan, because a file is still growing; 0: no file is growing
}

// ErrWhole is returned by Config.Scan if a scan must visit the whole share, and not only the changed files.
var ErrWhole = errors.New("the whole share must be scanned")

type Config struct {
	// HasEnded reports whether a share with a term is never served again. Such a share is not watched.
	HasEnded func(report.Term) bool
	Catalog  *catalog.Catalog
	Silence  *disk.StallTracker
	// Scan brings the share at path up to date. If the argument files is not nil, only these files may have changed,
	// and Scan returns ErrWhole if it can't visit them alone. It calls enter before it reads a directory. It
	// returns catalog.ErrReplaced when path is not a watched share any more.
	Scan func(ctx context.Context, path string, files []string, enter func(dir string)) (Result, error)
	Log  *slog.Logger
}

// Watcher keeps watched shares up to date. The loop in Run scans them. The system's events arrive through
// RecordChange.
type Watcher struct {
	Config
	Lineage Lineage // filled by the scans

	wake  chan struct{} // has a value when the loop has something to do; capacity 1
	dirs  dirEvents
	edits edits

	hasNewEntries atomic.Bool // a watched directory has grown since the loop last checked the budget

	mu        sync.Mutex
	changed   bool                        // guarded by mu: the set of watched shares may have changed
	roots     map[string]*root            // guarded by mu: the watched shares by path
	observers map[chan report.Change]bool // guarded by mu: one channel for each call of Changes
}

// root is a watched share.
type root struct {
	path  string
	in    map[string]bool   // the share's directories whose changes the system reports; owned by the loop
	disks map[string]uint64 // path -> device number, for disks that may be unmounted; owned by the loop

	partly    bool // a scan has found a change that the system had not reported; owned by the loop
	divisible bool // see Result.Divisible; owned by the loop

	overBudgetAt time.Time // when the share last exceeded the budget of entries; owned by the loop

	// The fields below are guarded by Watcher.mu.
	hidden      bool
	now         bool          // scan the share immediately
	first, last time.Time     // times of the first and the last change since the last scan began; zero: none
	came, left  bool          // a file has appeared, or was moved away, since the last scan began
	again       time.Time     // when to scan at the latest, because a file is still growing; zero: no file is growing
	changed     changes       // since the last scan began
	scanned     time.Time     // when the last scan of the whole share ended
	took        time.Duration // how long this scan took
	visited     time.Time     // when the last scan of single files began; zero: there was none since the last scan of the whole share
	events      bool
	dirs        int
	problem     string
	err         error // of the last update
	away        bool  // the share, or a part of it, is missing

	written  map[string]time.Time // see IsWritten
	ruleDirs []string             // the directories above the share whose ignore files apply to it
}

// New returns a watcher that does nothing before Run.
func New(c Config) *Watcher {
	return &Watcher{Config: c, wake: make(chan struct{}, 1), edits: edits{at: map[string]time.Time{}}, changed: true,
		roots: map[string]*root{}, observers: map[chan report.Change]bool{}}
}

// Status reports how the share at path is kept up to date while Run runs. It returns false if the share is
// not watched.
func (w *Watcher) Status(path string) (_ report.Watch, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	r, ok := w.roots[path]
	if !ok {
		return report.Watch{}, false
	}
	return report.Watch{Events: r.events, Dirs: r.dirs, Scanned: laterTime(r.scanned, r.visited), Every: r.scanInterval(), Problem: r.problem, Err: r.err}, true
}

// Count returns the number of watched shares, and how many of them are scanned regularly because the system
// does not report their changes.
func (w *Watcher) Count() (watched, polled int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.roots {
		if !r.events {
			polled++
		}
	}
	return int64(len(w.roots)), polled
}

// Changes yields the changes of watched shares until ctx ends; see share.Library.Changes.
func (w *Watcher) Changes(ctx context.Context) iter.Seq[report.Change] {
	c := make(chan report.Change, changesMax)
	w.mu.Lock()
	w.observers[c] = true
	w.mu.Unlock()
	return func(yield func(report.Change) bool) {
		defer func() {
			w.mu.Lock()
			delete(w.observers, c)
			w.mu.Unlock()
		}()
		for {
			select {
			case change := <-c:
				if !yield(change) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// BroadcastChange sends a change to all callers of Changes. A slow caller misses the oldest changes.
func (w *Watcher) BroadcastChange(change report.Change) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.observers {
		for !chans.TrySend(c, change) {
			select {
			case <-c:
			default:
			}
		}
	}
}

// Reload makes the loop read the set of watched shares from the catalog again.
func (w *Watcher) Reload() {
	w.mu.Lock()
	w.changed = true
	w.mu.Unlock()
	w.wakeUp()
}

// wakeUp makes the loop check immediately which share to scan next.
func (w *Watcher) wakeUp() { chans.TrySend(w.wake, struct{}{}) }

// Run keeps the watched shares up to date until ctx ends, and then returns nil.
func (w *Watcher) Run(ctx context.Context) error {
	var collecting sync.WaitGroup
	defer collecting.Wait()
	defer w.close()
	for ctx.Err() == nil {
		if w.hasNewEntries.Swap(false) && w.dirs.HasOutgrownBudget() {
			w.Reload() // scans all shares, which releases those that no longer fit
		}
		w.reloadWatchedShares(ctx, &collecting)
		w.rescanOnMountChange()
		r, wait := w.nextToScan(time.Now())
		if r != nil && wait <= 0 {
			w.scanShare(ctx, r)
			continue
		}
		select {
		case <-w.wake:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
	return nil
}

func (w *Watcher) close() {
	w.mu.Lock()
	w.roots = map[string]*root{}
	w.changed = true
	w.mu.Unlock()
	w.dirs.Close()
	w.dirs = dirEvents{}
}

func (w *Watcher) reloadWatchedShares(ctx context.Context, collecting *sync.WaitGroup) {
	w.mu.Lock()
	changed := w.changed
	w.changed = false
	w.mu.Unlock()
	if !changed {
		return
	}
	now := map[string]catalog.Record{}
	for r, err := range w.Catalog.Shares() {
		if err != nil {
			w.Log.Warn("reading the watched shares failed", "err", err)
			return
		}
		if r.Watch != nil && (r.Term.IsZero() || !w.HasEnded(r.Term)) {
			now[r.Path] = r
		}
	}
	if len(now) > 0 {
		w.startNotifications(ctx, collecting)
	}
	var gone []*root
	w.mu.Lock()
	for path, r := range w.roots {
		if _, ok := now[path]; !ok {
			delete(w.roots, path)
			gone = append(gone, r)
		}
	}
	for path, record := range now {
		r := w.roots[path]
		if r == nil {
			r = &root{path: path, in: map[string]bool{}, written: map[string]time.Time{}}
			w.roots[path] = r
		}
		r.hidden = record.Watch.Hidden
		r.now = true
	}
	w.mu.Unlock()
	for _, r := range gone {
		w.unwatchDirsExcept(r, nil)
	}
}

// startNotifications starts the system's notifications when the first share is watched.
func (w *Watcher) startNotifications(ctx context.Context, collecting *sync.WaitGroup) {
	if w.dirs.uses != nil {
		return
	}
	w.dirs = newDirEvents()
	if w.dirs.failed != nil {
		w.Log.Warn("the system does not report changes: scanning watched shares instead", "err", w.dirs.failed)
		return
	}
	notify := w.dirs.notify // collectEvents must not read w.dirs, which belongs to the loop
	if w.dirs.simulated != nil {
		notify = &notifier{Events: w.dirs.simulated}
	}
	collecting.Go(func() { w.collectEvents(ctx, notify) })
}

func (w *Watcher) collectEvents(ctx context.Context, notify *notifier) {
	var saved saves
	for {
		select {
		case e, ok := <-notify.Events:
			if !ok {
				return
			}
			w.edits.recordEvent(e, time.Now())
			if saved.noteEvent(e, time.Now()) {
				e.Op |= fsnotify.Write
			}
			w.RecordChange(e.Name, e.Op)
			if processBudget != nil && e.Has(fsnotify.Create) {
				w.hasNewEntries.Store(true)
				w.wakeUp()
			}
		case err, ok := <-notify.Errors:
			if !ok {
				return
			}
			if ctx.Err() == nil {
				w.Log.Info("some change notifications were lost: scanning watched shares", "err", err)
			}
			w.edits.markEventsLost(time.Now())
			w.markAllChanged()
		case <-ctx.Done():
			return
		}
	}
}

// RecordChange records a change at path in all shares that contain this path. The argument what is the kind of the
// system's event, or 0 if there was none. Apart from w.mu, RecordChange must not wait for anything, because a scan
// that adds a directory to the notifications waits until the pending events are received.
func (w *Watcher) RecordChange(path string, what fsnotify.Op) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()

	if disk.IsIgnoreFile(filepath.Base(path)) {
		w.markRulesChanged(filepath.Dir(path), now)
	}

	for dir := path; ; dir = filepath.Dir(dir) {
		if r := w.roots[dir]; r != nil && r.includesPath(path[len(dir):]) {
			if r.first.IsZero() {
				w.wakeUp()
			}
			r.markChanged(now)
			r.changed.add(path)
			r.came = r.came || what.Has(fsnotify.Create)
			r.left = r.left || what.Has(fsnotify.Rename)
			if what.Has(fsnotify.Write) && len(r.written) < writesMax {
				r.written[path] = now
			}
		}
		if dir == filepath.Dir(dir) {
			return
		}
	}
}

// markRulesChanged schedules a whole scan of the shares below dir that obey its ignore files. The caller holds w.mu.
func (w *Watcher) markRulesChanged(dir string, now time.Time) {
	for _, r := range w.roots {
		if slices.Contains(r.ruleDirs, dir) {
			r.markChanged(now)
			r.changed.lost = true
			w.wakeUp()
		}
	}
}

func (w *Watcher) markAllChanged() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, r := range w.roots {
		r.markChanged(time.Now())
		r.changed.lost = true
	}
	w.wakeUp()
}

// includesPath reports whether a scan reads a file, given its path inside the share.
func (r *root) includesPath(rest string) bool {
	name := filepath.Base(rest)
	return rest == "" || (!disk.HasPartialName(name) && (r.hidden || disk.IsIgnoreFile(name) || !strings.Contains(rest, string(filepath.Separator)+".")))
}

func (r *root) markChanged(at time.Time) {
	if r.first.IsZero() {
		r.first = at
	}
	r.last = at
}

// scanInterval returns the longest interval between two scans.
func (r *root) scanInterval() time.Duration {
	if r.away {
		return max(awayEvery, restFactor*r.took)
	}
	if r.events {
		return max(Interval, restFactor*r.took)
	}
	return max(pollEvery, restFactor*r.took)
}

func (r *root) nextScanTime() time.Time {
	if r.now {
		return time.Time{}
	}
	at := r.scanned.Add(r.scanInterval())
	if !r.again.IsZero() {
		at = earlierTime(at, r.again)
	}
	if took := r.took; !r.first.IsZero() {
		if r.divisible && !r.changed.lost {
			took = 0 // the scan will be short
		}
		at = earlierTime(at, earlierTime(r.last.Add(max(Quiet, took)), r.first.Add(max(lateMax, 5*took))))
	}
	return at
}

func laterTime(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

func earlierTime(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

// nextToScan returns the share to scan next, or nil if there is none, and the time until then.
func (w *Watcher) nextToScan(now time.Time) (first *root, wait time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	due := time.Duration(Interval)
	wait = Interval
	var came time.Time // the latest due time of the shares in which a file has appeared
	for _, r := range w.roots {
		if len(r.disks) > 0 {
			wait = awayEvery
		}
		if at := r.nextScanTime(); r.came && at.After(came) {
			came = at
		}
	}
	for _, r := range w.roots {
		at := r.nextScanTime()
		if r.left && !r.came && !r.now && at.Before(came) {
			// If a file was moved between shares, scan its new share first: the file is recognised by its old
			// path, which is forgotten when the old share is scanned.
			at = earlierTime(came.Add(1), r.first.Add(2*lateMax))
		}
		if d := at.Sub(now); first == nil || d < due {
			first = r
			due = d
		}
	}
	return first, min(wait, due)
}

// rescanOnMountChange schedules scans of those shares where a disk was mounted or unmounted, because the system
// reports neither.
func (w *Watcher) rescanOnMountChange() {
	w.mu.Lock()
	roots := slices.Collect(maps.Values(w.roots))
	w.mu.Unlock()
	for _, r := range roots {
		for path, was := range r.disks {
			now := uint64(0) // no disk, or one that does not respond
			if info, err := w.Silence.Stat(was, path, disk.PeerPatience); err == nil {
				now = disk.IdentityOf(info).Dev
			}
			if now != was {
				r.disks[path] = now
				w.mu.Lock()
				r.now = true
				w.mu.Unlock()
			}
		}
	}
}

package watch

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// checkDiskResponds returns disk.ErrSilent if the share's disk does not respond. A scan would then block the scans of
// all other shares. The Result has the share as it is in the catalog.
func (w *Watcher) checkDiskResponds(path string) (Result, error) {
	r, ok, err := w.Catalog.ByPath(path)
	if err != nil || !ok {
		return Result{}, err
	}
	dev, err := w.Catalog.DeviceOf(r)
	if err != nil {
		return Result{}, err
	}
	if _, err = w.Silence.Stat(dev, path, disk.PeerPatience); !errors.Is(err, disk.ErrSilent) {
		err = nil // ignore other errors, because the scan reports them
	}
	return Result{Change: report.Change{Share: r.Share, Was: r.ID}}, err
}

func (w *Watcher) scanShare(ctx context.Context, r *root) {
	w.mu.Lock()
	nothingTold := r.events && !r.now && r.first.IsZero() && r.again.IsZero()
	files := r.filesForPartialScan(time.Now())
	r.now = false
	r.first = time.Time{}
	r.last = time.Time{}
	r.came = false
	r.left = false
	r.changed = changes{}
	w.mu.Unlock()
	result, err := w.checkDiskResponds(r.path)
	nothingTold = nothingTold && result.Share.ProblemCount == 0 // a share with problems can also change without a notification, because a file has become readable
	if err != nil {
		w.finishScan(r, 0, result, false, nil, err)
		return
	}
	start := time.Now()
	defer w.forgetScannedWrites(r, start)
	if files != nil && w.scanFiles(ctx, r, files) {
		return
	}
	w.dirs.DropStale(maps.Keys(r.in))
	e := &scanDirs{watcher: w, root: r, dirs: map[string]bool{}, sifted: len(r.in) == 0}
	w.dirs.BeginTree(r.path)
	e.watchDir(filepath.Dir(r.path)) // also watch the parent directory, because the share may be replaced or reappear there
	e.watchRuleDirs()
	result, err = w.Config.Scan(ctx, r.path, nil, e.watchDir)
	if ctx.Err() != nil {
		return
	}
	w.unwatchDirsExcept(r, e.dirs)
	if errors.Is(e.problem, errOverBudget) {
		w.unwatchDirsExcept(r, nil) // leaves the budget to smaller shares
	}
	r.divisible = result.Divisible && err == nil
	if errors.Is(err, catalog.ErrReplaced) {
		w.Reload()
		return
	}
	r.disks = w.shareMountDevices(r.path)
	took := time.Since(start)
	if nothingTold && result.Share.ID != result.Was {
		select {
		case <-time.After(eventsLate):
		case <-ctx.Done():
		}
		w.mu.Lock()
		if r.first.IsZero() {
			r.partly = true
		}
		w.mu.Unlock()
	}
	w.finishScan(r, took, result, !e.partly && !r.partly, e.problem, err)
}

// pathsMax is the number of changed paths from which a scan visits the whole share.
const pathsMax = 1000

// changes are the paths that the system has reported as changed.
type changes struct {
	paths map[string]bool
	lost  bool // some paths are missing
}

func (c *changes) add(path string) {
	if c.paths == nil {
		c.paths = map[string]bool{}
	}
	c.lost = c.lost || len(c.paths) >= pathsMax
	if !c.lost {
		c.paths[path] = true
	}
}

// filesForPartialScan returns the changed files if a scan may visit them alone, and otherwise nil. The caller
// holds Watcher.mu.
func (r *root) filesForPartialScan(now time.Time) []string {
	if !r.divisible || !r.events || r.now || r.changed.lost || !now.Before(r.scanned.Add(r.scanInterval())) {
		return nil
	}
	for path := range r.changed.paths {
		if r.in[path] || !r.in[filepath.Dir(path)] {
			return nil // a directory has changed
		}
	}
	return slices.Collect(maps.Keys(r.changed.paths))
}

// scanFiles visits only the changed files of a share. It returns false if the whole share must be scanned.
func (w *Watcher) scanFiles(ctx context.Context, r *root, files []string) (done bool) {
	start := time.Now()
	result, err := w.Config.Scan(ctx, r.path, files, func(string) {})
	if err != nil {
		return ctx.Err() != nil
	}
	w.mu.Lock()
	r.visited = start
	r.again = time.Time{}
	if result.Again > 0 {
		r.again = time.Now().Add(result.Again)
		for _, path := range files {
			r.changed.add(path)
		}
	}
	w.mu.Unlock()
	if result.News {
		w.BroadcastChange(result.Change)
	}
	return true
}

// finishScan records and reports the result of a scan. allReported is false if the disk may change without a notification.
// watchErr is the reason why the system does not report all changes, and err the reason why the share was not updated.
func (w *Watcher) finishScan(r *root, took time.Duration, result Result, allReported bool, watchErr, err error) {
	problem := ""
	if watchErr != nil {
		problem = "changes are detected by scanning: " + names.Escape(watchErr.Error())
	}
	if err != nil {
		problem = names.Escape(err.Error())
	}
	w.mu.Lock()
	another := problem != r.problem
	r.scanned = time.Now()
	r.took = took
	r.visited = time.Time{}
	r.problem = problem
	r.err = err
	r.events = allReported && watchErr == nil && err == nil
	r.dirs = len(r.in)
	r.again = (time.Time{})
	if result.Again > 0 {
		r.again = r.scanned.Add(max(result.Again, took))
	}
	r.away = result.Away || errors.Is(err, catalog.ErrAway) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, disk.ErrSilent)
	w.mu.Unlock()
	if another && problem != "" {
		w.Log.Warn("updating a watched share failed", "path", r.path, "problem", problem)
	}
	result.Err = err
	if result.News || (err != nil && another) {
		w.BroadcastChange(result.Change)
	}
}

// shareMountDevices returns the disks that the share at path is on, as a map from mount point to device number. It
// returns nil for a share that is only on the system's disk, which can't be unmounted.
func (w *Watcher) shareMountDevices(path string) map[string]uint64 {
	r, ok, err := w.Catalog.ByPath(path)
	if err != nil || !ok || r.Watch == nil {
		return nil
	}
	system, _ := disk.Identify(string(filepath.Separator))
	root, _ := disk.Identify(path)
	if len(r.Watch.Mounts) == 0 && root.Dev == system.Dev && !r.Watch.Disk.Mount {
		return nil
	}
	disks := map[string]uint64{path: root.Dev}
	for _, local := range r.Watch.Mounts {
		at := filepath.Join(path, filepath.FromSlash(local))
		id, _ := disk.Identify(at)
		disks[at] = id.Dev
	}
	return disks
}

// scanDirs requests notifications for the directories of one scan.
type scanDirs struct {
	watcher *Watcher
	root    *root
	dirs    map[string]bool // directories in which the system reports changes
	problem error           // why the system does not report changes in some directories
	partly  bool            // some directories may change without notifications, for example on network disks
	sifted  bool            // DropStale is not needed any more in this scan: it was called for the first new directory, or this is the first scan of the share
}

// watchDir requests notifications of changes in dir. It is called before dir is read, so that no change is
// missed.
func (e *scanDirs) watchDir(dir string) {
	if e.problem == nil && time.Since(e.root.overBudgetAt) < overBudgetFor {
		e.problem = errOverBudget
	}
	if e.problem != nil {
		return
	}
	more := !e.dirs[dir] && !e.root.in[dir]
	if more && !e.sifted {
		e.sifted = true
		e.watcher.dirs.DropStale(maps.Keys(e.watcher.dirs.uses))
	}
	err := e.watcher.dirs.Add(dir, more)
	switch {
	case err == nil:
		e.dirs[dir] = true
		e.partly = e.partly || e.watcher.dirs.IsRemote(dir) || !e.watcher.dirs.IsReported(dir)
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission):
		// The scan can't read the directory either, and reports this.
	case errors.Is(err, errOverBudget):
		e.problem = err
		e.root.overBudgetAt = time.Now()
	default:
		e.problem = err
	}
}

// watchRuleDirs requests notifications for the directories between the share and the outermost place whose rules it has inherited.
func (e *scanDirs) watchRuleDirs() {
	w := e.watcher
	record, ok, err := w.Catalog.ByPath(e.root.path)
	if err != nil || !ok || record.Watch == nil {
		return // the scan reports that
	}

	// The system reports a directory under one path. The share's own spelling wins, because its parent is watched under that.
	spellings := w.Catalog.Spellings
	spelled := map[string]string{}
	for dir := e.root.path; dir != filepath.Dir(dir) && len(record.Watch.Inherited) > 0; {
		dir = filepath.Dir(dir)
		spelled[spelling.Real(dir)] = dir
	}

	var dirs []string
	for _, outer := range record.Watch.Inherited {
		for _, local := range spelling.Locate(spellings.Find(outer.Dir), spellings.Find(e.root.path)) {
			for at := local; at != "."; {
				at = filepath.Dir(at)
				real := spelling.Real(filepath.Join(outer.Dir, at))
				dirs = append(dirs, cmp.Or(spelled[real], real))
			}
		}
	}

	w.mu.Lock()
	e.root.ruleDirs = dirs
	w.mu.Unlock()

	for _, dir := range dirs {
		e.watchDir(dir)
	}
}

// unwatchDirsExcept ends the notifications for the directories of r, except for those in keep.
func (w *Watcher) unwatchDirsExcept(r *root, keep map[string]bool) {
	for dir := range r.in {
		if !keep[dir] {
			w.dirs.Release(dir)
		}
	}
	r.in = keep
}

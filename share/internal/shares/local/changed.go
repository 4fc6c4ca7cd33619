package local

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// findChangedFiles returns which files of a directory were deleted or modified since the directory was added. These
// are not served, except for the old content of a file that has only grown. The caller must not change the result.
func (fl *Files) findChangedFiles(ctx context.Context, r catalog.Record) (*report.Problems, error) {
	found := &report.Problems{}
	dir := strings.TrimSuffix(r.Path, string(filepath.Separator)) + string(filepath.Separator)
	for f, err := range fl.Catalog.FilesFrom(r.Key, dir) {
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return found, err
		}
		local, isInside := strings.CutPrefix(f.Path, dir)
		if !isInside {
			break
		}
		fl.addIfChanged(ctx, found, f, filepath.ToSlash(local))
	}

	fl.recent.put(r, found)
	return found, nil
}

func (fl *Files) addIfChanged(ctx context.Context, found *report.Problems, f catalog.File, local string) {
	info, err := disk.Stat(f.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		found.Add(report.Problem{Path: names.Escape(local), Why: "it no longer exists", Key: "entry.gone"})
	case err != nil:
		found.Add(report.ProblemOf(local, err))
	case f.Identity.MayHaveGrown(disk.IdentityOf(info)) && fl.mayStillBeginWithContent(ctx, f):
		found.Add(report.Problem{Path: names.Escape(local), Why: "it has grown since it was added", Key: "entry.changed", Kept: true})
	case info.Size() != f.Identity.Size || disk.IdentityOf(info).Mtime != f.Identity.Mtime:
		found.Add(report.Problem{Path: names.Escape(local), Why: "it has changed since it was added", Key: "entry.changed"})
	case f.Identity.Ctime == disk.CtimeDoubted:
		found.Add(report.Problem{Path: names.Escape(local), Why: "it may not have been written completely, and is being read again", Key: "entry.read_again"})
	}
}

// recallChangedFiles is like findChangedFiles, but prefers a recent result.
func (fl *Files) recallChangedFiles(ctx context.Context, r catalog.Record) (*report.Problems, error) {
	if found := fl.recent.get(r); found != nil {
		return found, nil
	}
	return fl.findChangedFiles(ctx, r)
}

// A result stays recent for recentPerStep for each filesPerStep files, so that of a small directory never is. A step takes
// about 30 ms, so frequent callers cost a hundredth of a processor.
const (
	filesPerStep  = 10_000
	recentPerStep = 3 * time.Second
)

// recentChanges has the recent results of findChangedFiles. The zero value is ready, and safe for concurrent use.
type recentChanges struct {
	mu      sync.Mutex
	results map[shareVersion]recentResult // guarded by mu
}

// shareVersion changes when a directory is added or downloaded again.
type shareVersion struct {
	key       catalog.Key
	id, attrs content.ID
	added     int64
}

func versionOf(r catalog.Record) shareVersion {
	return shareVersion{r.Key, r.ID, r.Attrs, r.Added.UnixNano()}
}

type recentResult struct {
	found *report.Problems
	until time.Time
}

func (r recentResult) hasExpired() bool { return !time.Now().Before(r.until) }

func (c *recentChanges) put(r catalog.Record, found *report.Problems) {
	steps := r.Files / filesPerStep
	if steps == 0 {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.results == nil {
		c.results = map[shareVersion]recentResult{}
	}
	maps.DeleteFunc(c.results, func(_ shareVersion, old recentResult) bool { return old.hasExpired() })
	c.results[versionOf(r)] = recentResult{found, time.Now().Add(time.Duration(steps) * recentPerStep)}
}

// get returns nil if there is no recent result.
func (c *recentChanges) get(r catalog.Record) *report.Problems {
	c.mu.Lock()
	defer c.mu.Unlock()
	result := c.results[versionOf(r)]
	if result.hasExpired() {
		return nil
	}
	return result.found
}

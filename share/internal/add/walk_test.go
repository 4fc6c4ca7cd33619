package add

import (
	"errors"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// newTestWalk returns the walk of a user who adds dir for everybody, for the first time.
func newTestWalk(rs *restrictions, dir string) *treeWalk {
	none := &catalog.Record{}
	return &treeWalk{
		catalog:       rs.catalog,
		progress:      report.NewMeter(nil, report.PhaseHashing),
		filter:        &filter{catalog: rs.catalog, path: dir},
		gate:          new(rs.newGate(&task{path: dir}, true, none, nil)),
		warner:        &warner{},
		previousFiles: &previousFiles{catalog: rs.catalog},
		path:          dir,
		previous:      none,
	}
}

func TestWalkObeysAnIgnoreFileAndNoticesItsChange(t *testing.T) {
	dir := sharetest.RealPath(t, t.TempDir())
	sharetest.WriteFile(t, dir, "a.txt", "shared")
	sharetest.WriteFile(t, dir, "b.log", "ignored")
	sharetest.WriteFile(t, dir, disk.IgnoreFile, "*.log\n")
	root, err := os.OpenRoot(dir)
	must(t, err)
	defer root.Close()

	tw := newTestWalk(newRestrictions(t), dir)
	tw.watch = &catalog.WatchRecord{}
	queue := newTreeQueue()
	tw.begin()
	must(t, tw.walkAndQueueEntries(t.Context(), root, queue))
	if len(queue.pending) != 1 || queue.pending[0].entry.Local != "a.txt" {
		t.Errorf("queued %+v, want only a.txt", queue.pending)
	}

	must(t, tw.finish(t.Context(), root))
	if len(tw.watch.Ignores) != 1 {
		t.Errorf("the next scan gets the ignore files %v, want one", tw.watch.Ignores)
	}

	sharetest.WriteFile(t, dir, disk.IgnoreFile, "*.log\n*.txt\n")
	if err := tw.finish(t.Context(), root); !errors.Is(err, disk.ErrIgnoreChanged) {
		t.Errorf("finish = %v after an edit, want %v", err, disk.ErrIgnoreChanged)
	}
}

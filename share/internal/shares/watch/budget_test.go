package watch

import (
	"context"
	"fmt"
	"iter"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// treeCost is what a new watchedTree costs: three directories with five entries.
const treeCost = 8

// limitEntries gives any system a budget like that of kqueue. The test must not run in parallel with others.
func limitEntries(t *testing.T, limit int) {
	usual := processBudget
	processBudget = newEntryBudget(limit)
	t.Cleanup(func() {
		checkSpent(t, 0)
		processBudget = usual
	})
}

func checkSpent(t *testing.T, want int) {
	t.Helper()
	processBudget.mu.Lock()
	defer processBudget.mu.Unlock()
	if processBudget.spent != want {
		t.Errorf("%d entries are charged, want %d: %v", processBudget.spent, want, processBudget.charges)
	}
}

func writeFiles(t *testing.T, dir string, count int) {
	for i := range count {
		sharetest.WriteFile(t, dir, fmt.Sprint(i), "text")
	}
}

func TestTreesHaveOneBudget(t *testing.T) {
	limitEntries(t, 2*treeCost-1)
	first := newWatchedTree(t)
	first.startReading()
	first.scan()
	checkSpent(t, treeCost)

	second := newWatchedTree(t)
	second.startReading()
	if !first.ReportsAll() || second.ReportsAll() {
		t.Errorf("the trees are watched: %t and %t, want only the first", first.ReportsAll(), second.ReportsAll())
	}
	checkSpent(t, treeCost)

	first.must(os.RemoveAll(first.path("a")))
	first.scan()
	second.scan()
	checkSpent(t, 2)

	second.overBudgetAt = time.Now().Add(-overBudgetFor)
	second.scan()
	if !second.ReportsAll() {
		t.Error("the second tree is not watched, although it fits now")
	}
}

func TestTreeThatOutgrowsTheBudgetIsScanned(t *testing.T) {
	limitEntries(t, treeCost)
	w := newWatchedTree(t)
	w.startReading()
	checkSpent(t, treeCost)

	w.write("a/b/new")
	w.BeginScan(false)
	if w.ReportsAll() {
		t.Error("the tree is still watched")
	}
	checkSpent(t, 0)
}

func TestFilesBesideAWatchedFileCount(t *testing.T) {
	const limit = 10
	for name, filesAtFirst := range map[string]int{"from the start": limit, "arriving later": 0} {
		t.Run(name, func(t *testing.T) {
			limitEntries(t, limit)
			dir := t.TempDir()
			path := sharetest.WriteFile(t, dir, "shared", "text")
			writeFiles(t, dir, filesAtFirst)
			w, awaitScan := watchFile(t, path)
			awaitScan()

			if filesAtFirst == 0 {
				checkSpent(t, 2)
				writeFiles(t, dir, limit)
				awaitScan()
			}

			if got, _ := w.Status(path); got.Events || got.Dirs != 0 || !strings.Contains(got.Problem, errOverBudget.Error()) {
				t.Errorf("the status is %+v, want that the share is scanned because of the budget", got)
			}
			checkSpent(t, 0)
		})
	}
}

// watchFile runs a Watcher with one share until the test ends.
func watchFile(t *testing.T, path string) (_ *Watcher, awaitScan func()) {
	c, err := catalog.Open(filepath.Join(t.TempDir(), "catalog.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	record := catalog.Record{Share: report.Share{Path: path, Name: "shared", Kind: names.KindFile}, Watch: &catalog.WatchRecord{}}
	if _, err := c.MakeLive(&record); err != nil {
		t.Fatal(err)
	}

	scan := func(context.Context, string, []string, func(string)) (Result, error) { return Result{News: true}, nil }
	w := New(Config{Catalog: c, Silence: new(disk.StallTracker), Scan: scan, Log: slog.New(slog.DiscardHandler)})
	next, stop := iter.Pull(w.Changes(t.Context()))
	t.Cleanup(stop)

	var running sync.WaitGroup
	running.Go(func() { w.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return w, func() { next() }
}

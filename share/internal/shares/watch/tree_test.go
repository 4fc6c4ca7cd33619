package watch

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// watchedTree is a Tree with the files a/b/file and a/other, and the directory excluded, which a scan does not enter.
type watchedTree struct {
	*Tree
	t *testing.T
}

func newWatchedTree(t *testing.T) watchedTree {
	w := watchedTree{NewTree(filepath.Join(t.TempDir(), "root")), t}
	w.write("a/b/file", "a/other", "excluded/file")
	w.scan()
	return w
}

func (w watchedTree) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w watchedTree) path(local string) string {
	return filepath.Join(w.root, filepath.FromSlash(local))
}

func (w watchedTree) write(files ...string) {
	for _, local := range files {
		w.must(errors.Join(os.MkdirAll(w.path(path.Dir(local)), 0o777), os.WriteFile(w.path(local), []byte("text"), 0o666)))
	}
}

func (w watchedTree) rename(from, to string) { w.must(os.Rename(w.path(from), w.path(to))) }

func (w watchedTree) scan() {
	w.BeginScan(true)
	w.must(fs.WalkDir(os.DirFS(w.root), ".", func(local string, d fs.DirEntry, err error) error {
		if local == "excluded" {
			return fs.SkipDir
		}
		if err == nil && d.IsDir() {
			w.Enter(local)
		}
		return err
	}))
}

func (w watchedTree) startReading() {
	ctx, stop := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	running.Go(func() { w.Run(ctx) })
	w.t.Cleanup(func() { stop(); running.Wait() })
}

// await waits until each of the paths, or a directory above it, is reported. It returns all that was reported.
func (w watchedTree) await(paths ...string) map[string]bool {
	w.t.Helper()
	reported := map[string]bool{}
	isReported := func(local string) bool {
		for ; ; local = path.Dir(local) {
			if _, is := reported[local]; is || local == "." {
				return is
			}
		}
	}
	for paths = slices.Clone(paths); len(paths) > 0; paths = slices.DeleteFunc(paths, isReported) {
		select {
		case <-w.Quiet():
			maps.Copy(reported, w.Take())
		case <-time.After(time.Minute):
			w.t.Fatalf("%d paths were not reported, such as %s", len(paths), paths[0])
		}
	}
	return reported
}

func TestTreeReportsEachChange(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change func(watchedTree)
		want   []string
		next   string // a file that is written after the next scan
	}{
		"write":                   {func(w watchedTree) { w.write("a/b/file") }, []string{"a/b/file"}, "a/b/file"},
		"new directories":         {func(w watchedTree) { w.write("a/c/d/file") }, []string{"a/c/d/file"}, "a/c/d/file"},
		"rename a directory":      {func(w watchedTree) { w.rename("a", "c") }, []string{"a", "c"}, "c/b/file"},
		"move a directory":        {func(w watchedTree) { w.rename("a/b", "b") }, []string{"a/b", "b"}, "b/file"},
		"change only the case":    {func(w watchedTree) { w.rename("a", "c"); w.rename("c", "A") }, []string{"a", "A"}, "A/b/file"},
		"remove a directory":      {func(w watchedTree) { w.must(os.RemoveAll(w.path("a"))) }, []string{"a"}, "file"},
		"replace a directory":     {func(w watchedTree) { w.must(os.RemoveAll(w.path("a"))); w.write("a/b/new") }, []string{"a/b/new"}, "a/b/new"},
		"replace the root":        {func(w watchedTree) { w.rename(".", "../old"); w.write("a/new") }, []string{"."}, "a/new"},
		"a name like a short one": {func(w watchedTree) { w.write("a/FILE~1.TXT") }, []string{"a/FILE~1.TXT"}, "a/b/file"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWatchedTree(t)
			w.startReading()
			c.change(w)
			w.await(c.want...)
			w.scan()
			if !w.ReportsAll() {
				t.Fatal("the tree must be scanned from now on")
			}
			w.write("sign")
			w.await("sign") // earlier changes have arrived by now
			w.write("excluded/file", c.next)
			got := w.await(c.next)
			delete(got, "excluded")
			if len(got) != 1 || !got[c.next] {
				t.Errorf("after a write to %s, these paths are reported: %v", c.next, got)
			}
		})
	}
}

func TestTreeReportsWhatOverflowsTheSystemsQueue(t *testing.T) {
	testset.Long(t, "writes 20,000 files")
	t.Parallel()
	w := newWatchedTree(t)
	var files []string
	for i := range 20_000 {
		files = append(files, "a/b/"+strconv.Itoa(i))
	}
	w.write(files...)
	w.startReading()
	w.await(files...)
}

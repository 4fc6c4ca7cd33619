package share

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// lookAgain scans the watched share at path. It calls on, unless that is nil, at each step.
func lookAgain(t *testing.T, l *Library, path string, on func()) (watch.Result, report.Share) {
	t.Helper()
	var progress func(report.Progress)
	if on != nil {
		progress = func(report.Progress) {
			on()
			for at := time.Now(); time.Since(at) < report.ProgressEvery; { // so that the next step is reported too
				runtime.Gosched()
			}
		}
	}
	r, err := l.adder.Scan(t.Context(), path, nil, nil, progress)
	for errors.Is(err, catalog.ErrReplaced) { // the watcher has just published a version
		r, err = l.adder.Scan(t.Context(), path, nil, nil, progress)
	}
	if err != nil {
		t.Fatalf("scan: %v", err)
	}
	return r, r.Share
}

// sharedIn returns the paths in the listing of the share at path.
func sharedIn(t *testing.T, l *Library, path string) (paths []string) {
	t.Helper()
	r, _, err := l.catalog.ByPath(path)
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(l.listings.Path(r.ID))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for e, err := range names.ReadListing(f) {
		if err != nil {
			t.Fatal(err)
		}
		paths = append(paths, string(e.Path))
	}
	return paths
}

func hasProblem(s report.Share, path string, kept bool) bool {
	return slices.ContainsFunc(s.Problems, func(p report.Problem) bool { return p.Path == path && p.Kept == kept })
}

// While a file is being written, its old version remains published. The new one is published when the file
// does not change any more.
func TestRescanKeepsAFileThatIsBeingWritten(t *testing.T) {
	testset.Long(t, "writes a file for three seconds")
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, "a", "one")
	sharetest.WriteFile(t, dir, "log", "one")
	settle()
	addTo(t, l, dir, AddOptions{Watch: true})
	before, _, _ := l.catalog.ByPath(dir)
	text := ""
	whileWriting := func(name string) (watch.Result, report.Share) {
		f, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_WRONLY, 0o644)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		return lookAgain(t, l, dir, func() {
			text += "other text\n"
			f.WriteAt([]byte(text), 0)
		})
	}
	a, s := whileWriting("log")
	if !hasProblem(s, "log", true) || a.Share.ID != a.Was || !a.News {
		t.Errorf("problems %+v, from %s to %s, news %v, want that log is kept", s.Problems, a.Was, a.Share.ID, a.News)
	}
	if after, _, _ := l.catalog.ByPath(dir); after.ID != before.ID || after.Key != before.Key || after.ProblemCount != 1 {
		t.Errorf("it became share %d, with %d problems", after.Key, after.ProblemCount)
	}
	_, s = whileWriting("new")
	if !hasProblem(s, "new", false) || !slices.Equal(sharedIn(t, l, dir), []string{"a", "log"}) {
		t.Errorf("problems %+v, shared %q, want that new is left out", s.Problems, sharedIn(t, l, dir))
	}
	_, s = lookAgain(t, l, dir, nil)
	if s.ProblemCount != 0 || len(s.Problems) != 0 || !slices.Equal(sharedIn(t, l, dir), []string{"a", "log", "new"}) {
		t.Errorf("once it stands still: problems %+v, shared %q", s.Problems, sharedIn(t, l, dir))
	}
}

// closeTo removes the permission of this process to read path.
func closeTo(t *testing.T, path string) {
	t.Helper()
	if err := os.Chmod(path, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.Chmod(path, 0o755) })
	if f, err := os.Open(path); err == nil {
		f.Close()
		t.Skip("this user can read everything")
	}
}

// A file that can't be read any more remains published, unless it is ignored now.
func TestRescanKeepsWhatCantBeRead(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "photos.txt", "photos/1.jpg", "photos/old/2.jpg", "photos/id.key", "photos/private/3.jpg", "photos/z/", "secret", "z/f")
	settle()
	addTo(t, l, dir, AddOptions{Watch: true})
	all := sharedIn(t, l, dir)
	before, _, _ := l.catalog.ByPath(dir)
	closeTo(t, filepath.Join(dir, "photos"))
	closeTo(t, filepath.Join(dir, "secret"))
	_, s := lookAgain(t, l, dir, nil)
	if !hasProblem(s, "photos", true) || !hasProblem(s, "secret", true) || s.ID != before.ID {
		t.Errorf("problems %+v: want all as it was", s.Problems)
	}
	sharetest.WriteFile(t, dir, "new", "x")
	_, s = lookAgain(t, l, dir, nil)
	if want := slices.Insert(slices.Clone(all), 1, "new"); !slices.Equal(sharedIn(t, l, dir), want) {
		t.Errorf("with a new file %q are shared, want %q", sharedIn(t, l, dir), want)
	}
	sharetest.WriteFile(t, dir, disk.IgnoreFile, "*.key\nprivate/\n")
	lookAgain(t, l, dir, nil)
	if want := []string{"a", "new", "photos.txt", "photos/1.jpg", "photos/old/2.jpg", "photos/z", "secret", "z/f"}; !slices.Equal(sharedIn(t, l, dir), want) {
		t.Errorf("with new patterns %q are shared, want %q", sharedIn(t, l, dir), want)
	}
	if s, err := l.Lookup(dir); err != nil || s[0].ProblemCount != 2 {
		t.Errorf("the catalog has %+v, %v", s, err)
	}
	if err := os.Chmod(filepath.Join(dir, "photos"), 0o755); err != nil {
		t.Fatal(err)
	}
	os.Chmod(filepath.Join(dir, "secret"), 0o644)
	_, s = lookAgain(t, l, dir, nil)
	if s.ProblemCount != 0 {
		t.Errorf("problems %+v remain", s.Problems)
	}
}

// The same directory always gives the same problems, in whichever order its files are read.
func TestProblemsAreTheFirstByPath(t *testing.T) {
	t.Parallel()
	var list report.Problems
	for i := range 100 {
		list.Add(report.Problem{Path: string(rune('A' + i*37%100))})
	}
	if list.Count != 100 || len(list.First) != report.ProblemsMax || list.First[0].Path != "A" || list.First[report.ProblemsMax-1].Path != string(rune('A'+report.ProblemsMax-1)) {
		t.Errorf("%d problems, the first %v", list.Count, list.First)
	}
}

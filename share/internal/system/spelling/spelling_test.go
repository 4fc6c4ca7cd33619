package spelling

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// tree is a temporary directory, by its real path.
type tree struct {
	t   *testing.T
	top string
}

func newTree(t *testing.T, dirs ...string) tree {
	top, err := filepath.EvalSymlinks(t.TempDir())
	d := tree{t, top}
	d.must(err)

	for _, dir := range dirs {
		d.must(os.MkdirAll(d.path(dir), 0o755))
	}
	return d
}

func (d tree) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d tree) path(local string) string { return filepath.Join(d.top, local) }

// link makes a symbolic link, or points it elsewhere.
func (d tree) link(at, target string) {
	os.Remove(d.path(at)) // it may not exist
	err := os.Symlink(filepath.FromSlash(target), d.path(at))
	if err == nil {
		_, err = os.Readlink(d.path(at))
	}
	if err != nil {
		d.t.Skipf("this system has no symbolic links: %v", err)
	}
}

func (d tree) expectSpellings(x *Index, of string, want ...string) {
	d.t.Helper()
	var got []string
	for _, path := range x.ListSpellings(x.Find(d.path(of)))[1:] {
		got = append(got, filepath.ToSlash(path[len(d.top)+1:]))
	}
	if !slices.Equal(got, want) {
		d.t.Errorf("the other spellings of %s are %q, want %q", of, got, want)
	}
}

func TestLocate(t *testing.T) {
	d := newTree(t, "disk/site/v2", "disk/sites", "far/x")
	d.link("Documents", "disk")
	d.link("chain", d.path("Documents/site"))
	d.link("disk/site/latest", "v2")
	d.link("disk/out", "../far")
	d.link("unmounted", "media/usb")
	d.link("circle", "circle/x")

	for _, c := range []struct{ outer, inner, want string }{
		{"disk/site", "Documents/site", "."},
		{"chain", "disk/site", "."},
		{"Documents", "disk/site/new", "site/new"},
		{"disk", "chain/v2", "site/v2"},
		{"disk/site", "Documents/site/latest", "v2 latest"},
		{"disk", "Documents/out/x", "out/x"},
		{"far", "Documents/out/x", "x"},
		{"media", "unmounted/a", "usb/a"},
		{"disk", "far/x", ""},
		{"Documents/site", "disk/sites", ""},
		{"disk/site", "Documents", ""},
		{"disk", "circle", ""},
	} {
		outer, inner := d.path(c.outer), d.path(c.inner)
		x := NewIndex()
		x.Add(outer, inner)

		for _, find := range []func(string) Forms{Read, x.Find} {
			if got := filepath.ToSlash(strings.Join(Locate(find(outer), find(inner)), " ")); got != c.want {
				t.Errorf("Locate(%s, %s) = %q, want %q", c.outer, c.inner, got, c.want)
			}
		}

		above, same := x.ListAround(x.Find(inner))
		_, roots := x.ListAround(x.Find(outer))
		findsOuter := slices.Contains(append(above, same...), outer)
		findsInner := slices.ContainsFunc(roots, func(root string) bool { return Forms{root}.Contains(Forms{inner}) })
		if c.want != "" && (!findsOuter || !findsInner) {
			t.Errorf("the index finds %s: %v, and %s: %v", c.outer, findsOuter, c.inner, findsInner)
		}
	}
}

func TestIndexFollowsChangedLinks(t *testing.T) {
	d := newTree(t, "r1/build", "r2/build", "Documents/taxes")
	d.link("current", "r1")
	x := NewIndex()
	x.Load([]string{d.path("current/build"), d.path("Documents/taxes")})
	d.expectSpellings(x, "r1/build/app", "current/build/app")

	d.link("current", "r2")
	d.must(os.Rename(d.path("Documents"), d.path("disk")))
	d.link("Documents", "disk")
	x.Refresh()

	d.expectSpellings(x, "r1/build")
	d.expectSpellings(x, "r2/build", "current/build")
	d.expectSpellings(x, "disk/taxes", "Documents/taxes")
}

func TestRefreshReadsOnlyChangedDirectories(t *testing.T) {
	d := newTree(t)
	x := NewIndex()
	for i := range 100 {
		album := d.path(fmt.Sprint("photos/", i))
		d.must(os.MkdirAll(album, 0o755))
		d.must(os.WriteFile(album+".jpg", nil, 0o644))
		x.Add(album, album+".jpg")
	}
	d.must(os.Chtimes(d.path("photos"), time.Time{}, time.Now().Add(-time.Hour)))
	x.Refresh()

	r := newReader()
	x.rereadDir(r, aboveRoots)
	if want := len(slices.Collect(steps(d.path("photos")))); len(r.entries) != want {
		t.Errorf("%d entries were read, want only the %d up to photos", len(r.entries), want)
	}

	d.must(os.Rename(d.path("photos/7"), d.path("moved")))
	d.link("photos/7", "../moved")
	x.Refresh()
	d.expectSpellings(x, "moved", "photos/7")
}

func TestRefreshFilesListsOnlyChangedDirectories(t *testing.T) {
	d := newTree(t, "disk/talks")
	d.link("talks", "disk/talks")
	d.must(os.WriteFile(d.path("talks/old"), nil, 0o644))
	x := NewIndex()
	x.Add(d.path("talks/old"))

	refreshAfter := func(age time.Duration) {
		d.must(os.Chtimes(d.path("talks"), time.Time{}, time.Now().Add(-age)))
		x.RefreshFiles(func(path string) bool { return filepath.Base(path) == "old" })
	}
	refreshAfter(2 * time.Hour)

	d.must(os.Rename(d.path("talks/old"), d.path("new")))
	d.link("talks/old", "../../new")
	d.link("talks/unknown", "../../new")
	refreshAfter(time.Hour)
	d.expectSpellings(x, "new", "disk/talks/old", "talks/old")

	var asked []string
	x.RefreshFiles(func(path string) bool {
		asked = append(asked, path)
		return false
	})
	if slices.Contains(asked, d.path("talks/unknown")) {
		t.Errorf("an unchanged directory was listed again, with the links %q", asked)
	}
}

func TestSilentDiskDelaysOnlyTheFirstReading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var silent silentPaths
		responds := make(chan struct{})
		var answers atomic.Int32
		work := func(r *reader) {
			r.watch.call("nas", func() {
				<-responds
				answers.Add(10)
			})
			r.watch.call("home", func() { answers.Add(1) })
		}

		silent.read(work)
		start := time.Now()
		silent.read(work)
		if answers.Load() != 2 || time.Since(start) != 0 {
			t.Errorf("%d answers after %v, want two of the other disk at once", answers.Load(), time.Since(start))
		}

		close(responds)
		synctest.Wait()
		answers.Store(0)
		silent.read(work)
		if answers.Load() != 11 {
			t.Error("the disk is not asked after it has responded")
		}
	})
}

package share

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// rescanned scans the watched share at path.
func rescanned(t *testing.T, l *Library, path string) (watch.Result, error) {
	t.Helper()
	return l.rescan(t.Context(), path, nil)
}

// wasOn changes the record of the share at path, as if it had been on another disk.
func wasOn(t *testing.T, l *Library, path string, change func(*catalog.WatchRecord)) {
	t.Helper()
	r, _, err := l.catalog.ByPath(path)
	if err != nil {
		t.Fatal(err)
	}
	change(r.Watch)
	if err := l.catalog.Update(r); err != nil {
		t.Fatal(err)
	}
}

// If a disk is not mounted, the empty directory in its place is not published. A directory that the user has
// emptied is.
func TestRescanTellsAnEmptiedDirectoryFromADiskThatIsAway(t *testing.T) {
	t.Parallel()
	for name, row := range map[string]struct {
		left string // what remains in the directory
		was  func(*catalog.WatchRecord)
		away bool
	}{
		"emptied":                 {"", func(*catalog.WatchRecord) {}, false},
		"a mount point":           {"", func(w *catalog.WatchRecord) { w.Disk.Mount = true }, true},
		"with a file under it":    {"NOT MOUNTED", func(w *catalog.WatchRecord) { w.Disk.Mount = true }, true},
		"below a mount point":     {"", func(w *catalog.WatchRecord) { w.Disk.Dev++; w.Disk.ID = "another" }, true},
		"another disk":            {"other", func(w *catalog.WatchRecord) { w.Disk.Dev++; w.Disk.ID = "another" }, true},
		"the disk, numbered anew": {"kept", func(w *catalog.WatchRecord) { w.Disk.Dev++; w.Disk.ID = "" }, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := openLibrary(t, Config{})
			dir := sharetest.MakeFiles(t, t.TempDir(), "a", "kept")
			settle()
			addTo(t, l, dir, AddOptions{Watch: true})
			before, _, _ := l.catalog.ByPath(dir)
			wasOn(t, l, dir, row.was)
			for _, name := range []string{"a", "kept"} {
				if name != row.left {
					os.Remove(filepath.Join(dir, name))
				}
			}
			if row.left != "" && row.left != "kept" {
				sharetest.WriteFile(t, dir, row.left, "x")
			}
			_, err := rescanned(t, l, dir)
			after, _, _ := l.catalog.ByPath(dir)
			if errors.Is(err, catalog.ErrAway) != row.away || (after.ID == before.ID) != row.away {
				t.Fatalf("scan: %v, published anew: %v; want away: %v", err, after.ID != before.ID, row.away)
			}
			for s, err := range l.List(t.Context()) {
				if err != nil || (s.State == report.StateMissing) != row.away {
					t.Errorf("it is listed as %s, %v", s.State, err)
				}
			}
			// A user who adds it again means the current content.
			if s := addTo(t, l, dir, AddOptions{Watch: true}); row.away && s.ID == before.ID {
				t.Error("add does not take what is there")
			}
			if _, err := rescanned(t, l, dir); err != nil {
				t.Errorf("after it was added again: %v", err)
			}
		})
	}
}

// Another USB stick may have a file of the same name.
func TestAWatchedFileIsNotSharedFromAnotherDisk(t *testing.T) {
	t.Parallel()
	sharetest.NeedVolumeID(t)
	l := openLibrary(t, Config{})
	path := sharetest.WriteFile(t, t.TempDir(), "diary", "mine")
	addTo(t, l, path, AddOptions{Watch: true})
	before, _, _ := l.catalog.ByPath(path)
	if before.Watch.Disk.ID == "" {
		t.Fatal("the ID of the disk is not recorded")
	}
	sharetest.WriteFile(t, filepath.Dir(path), "diary", "yours")
	wasOn(t, l, path, func(w *catalog.WatchRecord) { w.Disk.Dev++; w.Disk.ID = "another" })
	_, err := rescanned(t, l, path)
	if after, _, _ := l.catalog.ByPath(path); !errors.Is(err, catalog.ErrAway) || after.ID != before.ID {
		t.Errorf("scan: %v, published anew: %v", err, after.ID != before.ID)
	}
	wasOn(t, l, path, func(w *catalog.WatchRecord) { w.Disk = before.Watch.Disk })
	if change, err := rescanned(t, l, path); err != nil || change.Share.ID == before.ID {
		t.Errorf("an edit on the same disk is not shared: %v", err)
	}
}

// The files of a disk that was mounted inside a watched directory remain published while it is not mounted.
func TestRescanKeepsADiskThatWasMountedInside(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "usb/1.jpg", "usb/x/2.jpg", "gone/3.jpg", "z")
	settle()
	addTo(t, l, dir, AddOptions{Watch: true})
	before := sharedIn(t, l, dir)
	wasOn(t, l, dir, func(w *catalog.WatchRecord) { w.Mounts = []string{"usb", "gone"} })
	os.RemoveAll(filepath.Join(dir, "gone"))
	os.RemoveAll(filepath.Join(dir, "usb/x"))
	os.Remove(filepath.Join(dir, "usb/1.jpg"))
	os.Remove(filepath.Join(dir, "z"))
	change, err := rescanned(t, l, dir)
	if want := slices.DeleteFunc(before, func(p string) bool { return p == "z" }); err != nil || !slices.Equal(sharedIn(t, l, dir), want) {
		t.Errorf("%q are shared (%v), want %q", sharedIn(t, l, dir), err, want)
	}
	if !hasProblem(change.Share, "usb", true) || !hasProblem(change.Share, "gone", true) || !change.Away {
		t.Errorf("problems %v, away %v", change.Share.Problems, change.Away)
	}
	if r, _, _ := l.catalog.ByPath(dir); !slices.Equal(r.Watch.Mounts, []string{"usb", "gone"}) && !slices.Equal(r.Watch.Mounts, []string{"gone", "usb"}) {
		t.Errorf("mounts are forgotten: %q", r.Watch.Mounts)
	}
	addTo(t, l, dir, AddOptions{Watch: true})
	if want := []string{"a", "usb"}; !slices.Equal(sharedIn(t, l, dir), want) {
		t.Errorf("after it was added again %q are shared, want %q", sharedIn(t, l, dir), want)
	}
}

// A USB stick without an ID gets the device number of the previous one. Then the names of the files
// distinguish them.
func TestNamesTellAStickFromAnother(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "in/b")
	addTo(t, l, dir, AddOptions{Watch: true})
	r, _, err := l.catalog.ByPath(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range []struct {
		left string
		same bool
	}{{"a", true}, {"in/b", true}, {"diary", false}} {
		if err := os.RemoveAll(dir); err != nil {
			t.Fatal(err)
		}
		sharetest.MakeFiles(t, dir, row.left)
		if same, err := l.catalog.AnyFileExists(r); err != nil || same != row.same {
			t.Errorf("with %s alone: the same is %v, %v", row.left, same, err)
		}
	}
}

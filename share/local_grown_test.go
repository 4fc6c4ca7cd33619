package share

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// If each new line of a large log gave a new version, no version would last long enough to be downloaded.
func TestRescanLeavesALargeFileThatGrowsForAWhile(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	log := sharetest.WriteFile(t, dir, "log", string(sharetest.Bytes(60*(128<<10), "log")))
	first := addTo(t, l, dir, AddOptions{Watch: true})
	for _, row := range []struct {
		mtime     time.Time
		published bool
	}{{time.Now(), false}, {time.Now().Add(-2 * (10 * time.Second)), true}} {
		sharetest.Append(t, log, "one more line\n")
		if err := os.Chtimes(log, row.mtime, row.mtime); err != nil {
			t.Fatal(err)
		}
		change, err := l.rescan(t.Context(), dir, nil)
		if err != nil || change.News != row.published || change.Again > 0 == row.published || (change.Share.ID != first.ID) != row.published {
			t.Errorf("last written %v ago: published %v, %+v, %v", time.Since(row.mtime), change.News, change, err)
		}
	}
}

func TestGrownSingleFileIsReportedAsInADirectory(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	path := sharetest.WriteFile(t, t.TempDir(), "guests.csv", "anna\n")
	addTo(t, l, path, AddOptions{})
	changes := l.StateChanges(t.Context())
	examine := func() Share {
		r := sharedAt(t, l, path)
		if err := l.files.Examine(t.Context(), &r.Share, r); err != nil {
			t.Fatal(err)
		}
		return r.Share
	}

	touched := time.Unix(1e9, 0)
	if err := os.Chtimes(path, touched, touched); err != nil {
		t.Fatal(err)
	}
	if s := examine(); s.State != StateShared || s.ProblemCount != 0 {
		t.Errorf("a touched file is %s, with %v; want it shared without a problem", s.State, s.Problems)
	}

	sharetest.Append(t, path, "ben\n")
	want := []Problem{{Path: "guests.csv", Why: "it has grown since it was added", Key: "entry.changed", Kept: true}}
	for range 2 {
		if s := examine(); s.State != StateShared || s.ProblemCount != 1 || !slices.Equal(s.Problems, want) {
			t.Errorf("a grown file is %s, with %v; want it shared, with %v", s.State, s.Problems, want)
		}
	}
	if len(changes) != 1 {
		t.Errorf("got %d notices, want 1", len(changes))
	}

	addTo(t, l, path, AddOptions{})
	if s := examine(); s.ProblemCount != 0 {
		t.Errorf("after another add, the problems are %v, want none", s.Problems)
	}
}

// The watcher of a file replaces its record like that at the start of a daemon.
func TestShareThatIsReplacedDuringAListIsNotCalledModified(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	addTo(t, l, sharetest.WriteFile(t, dir, "first", "1"), AddOptions{})
	addTo(t, l, sharetest.WriteFile(t, dir, "second", "2"), AddOptions{})

	for s, err := range l.List(t.Context()) {
		if err != nil || s.State != StateShared {
			t.Errorf("%s is %s, %v", s.Name, s.State, err)
		}
		if s.Name == "first" {
			addTo(t, l, sharetest.WriteFile(t, dir, "second", "edited"), AddOptions{})
		}
	}
}

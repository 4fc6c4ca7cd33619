package share

import (
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// A scan shares a file when the program that writes it has closed it. Until then, the previous version stays.
func TestWatchWaitsForWriters(t *testing.T) {
	t.Parallel()
	sharetest.NeedVisibleWriters(t)
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, "old", "first version")
	addTo(t, l, dir, AddOptions{Watch: true})
	listed := func() map[string]content.ID {
		t.Helper()
		if _, err := l.rescan(t.Context(), dir, nil); err != nil {
			t.Fatal(err)
		}
		found := map[string]content.ID{}
		for _, e := range l.listingOf(t, sharedAt(t, l, dir).Share) {
			found[string(e.Path)] = e.ID
		}
		return found
	}
	var open []*os.File
	for _, name := range []string{"old", "film"} {
		f, err := os.Create(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, f)
		if _, err := f.WriteString("half"); err != nil {
			t.Fatal(err)
		}
	}
	want := map[string]content.ID{"old": content.Root([]byte("first version"))}
	if got := listed(); !maps.Equal(got, want) {
		t.Errorf("while the files are written, %v are shared, want %v", got, want)
	}
	for _, f := range open {
		if _, err := f.WriteString(" and half"); err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
	whole := content.Root([]byte("half and half"))
	want = map[string]content.ID{"old": whole, "film": whole}
	if got := listed(); !maps.Equal(got, want) {
		t.Errorf("after that, %v are shared, want %v", got, want)
	}
}

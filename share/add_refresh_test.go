package share

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// An edited file is shared in its new version, but only with peers that know its ID. What was excluded stays
// excluded.
func TestRefreshSharesWhatWasEdited(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := filepath.Join(t.TempDir(), "d")
	sharetest.MakeFiles(t, dir, "a", "b/c", "b/secret.key")
	file := filepath.Join(dir, "a")
	first := addTo(t, l, dir, AddOptions{Exclude: []string{"*.key"}})
	addTo(t, l, file, AddOptions{})
	refresh := func(path string, want bool) report.Share {
		t.Helper()
		if same, err := l.Unchanged(t.Context(), path); err != nil || same == want {
			t.Errorf("Unchanged(%s) = %v, %v, want %v", path, same, err, !want)
		}
		s, changed, err := l.Refresh(t.Context(), path)
		if err != nil || changed != want {
			t.Errorf("Refresh(%s) = %v, %v, want %v", path, changed, err, want)
		}
		return s
	}
	if s := refresh(dir, false); s.ID != first.ID || s.Scope.Unlisted {
		t.Errorf("unchanged it is %+v", s)
	}
	refresh(file, false)

	sharetest.WriteFile(t, dir, "a", "edited")
	sharetest.WriteFile(t, dir, "n", "new")
	if s := refresh(file, true); s.ID != content.Root([]byte("edited")) || !s.Scope.Unlisted {
		t.Errorf("the edited file is %+v, want its new ID, unlisted", s)
	}
	s := refresh(dir, true)
	var paths []string
	for _, e := range l.listingOf(t, s) {
		paths = append(paths, string(e.Path))
	}
	if want := []string{"a", "b/c", "n"}; !slices.Equal(paths, want) || !s.Scope.Unlisted {
		t.Errorf("the edited directory lists %q, unlisted %v, want %q", paths, s.Scope.Unlisted, want)
	}
	refresh(dir, false)
	if !sharedAt(t, l, dir).Scope.Unlisted {
		t.Error("a second look has widened it")
	}

	// An old catalog does not record what was excluded.
	r := sharedAt(t, l, dir)
	r.How = nil
	if err := l.catalog.Update(r); err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.Refresh(t.Context(), dir); err != nil {
		t.Errorf("Refresh of an old record: %v", err)
	}
	sharetest.WriteFile(t, dir, "b/c", "edited, too")
	if _, _, err := l.Refresh(t.Context(), dir); !errors.Is(err, report.ErrModified) {
		t.Errorf("Refresh of an old record = %v, want %v", err, report.ErrModified)
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	if _, _, err := l.Refresh(t.Context(), file); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Refresh of nothing = %v, want %v", err, fs.ErrNotExist)
	}
}

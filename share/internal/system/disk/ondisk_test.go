package disk

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/names"
)

// On a disk that ignores case, what is there in another spelling is somebody's own.
func TestOtherSpellingsKeepTheirFiles(t *testing.T) {
	for _, tt := range []struct {
		there, listing, want []string
	}{
		{[]string{"README"}, []string{"readme"}, []string{"readme (2)"}},
		{[]string{"README", "readme (2)"}, []string{"readme"}, []string{"readme (2)"}},
		{[]string{"readme"}, []string{"README", "readme"}, []string{"README (2)", "readme"}},
		{[]string{"README", "readme (2)"}, []string{"README", "readme"}, []string{"README", "readme (2)"}},
		{[]string{"Src"}, []string{"a", "src/x"}, []string{"a", "src (2)/x"}},
	} {
		l := NewLocalizer(System{FoldCase: true})
		l.There = func(dir string) []string {
			if dir == "" {
				return tt.there
			}
			return nil
		}
		var got []string
		for _, p := range tt.listing {
			local, _, err := l.Path(names.Path(p))
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, local)
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("beside %q, %q becomes %q, want %q", tt.there, tt.listing, got, tt.want)
		}
	}
}

func TestDiskIsAskedWhatItHolds(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	sys := System{}.On(root)
	if err := os.WriteFile(filepath.Join(root.Name(), "a"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err = root.Lstat("A"); sys.FoldCase != (err == nil) {
		t.Errorf("the disk is said to be %+v, and A is a: %v", sys, err == nil)
	}
	if names := NamesIn(root, "."); !slices.Equal(names, []string{"a"}) {
		t.Errorf("to ask left behind %q", names)
	}
}

func TestOldProbesAreRemoved(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	old := newProbeFileName(".")
	fresh := newProbeFileName(".")
	full := newProbeFileName(".")
	dir := newProbeFileName(".")
	if err := errors.Join(root.WriteFile(old, nil, 0o600), root.WriteFile(fresh, nil, 0o600), root.WriteFile(full, []byte("a"), 0o600), root.Mkdir(dir, 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{old, full, dir} {
		if err := root.Chtimes(name, time.Time{}, time.Now().Add(-2*time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	System{}.On(root)
	want := []string{fresh, full}
	slices.Sort(want)
	if left := NamesIn(root, "."); !slices.Equal(slices.Sorted(slices.Values(left)), want) {
		t.Errorf("these files are left: %q, want %q", left, want)
	}
}

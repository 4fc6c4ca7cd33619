package console

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestWildcardsMatchVisibleFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"a.jpg", "b.jpg", ".c.jpg", "x[1].png", "note.txt"} {
		if err := os.WriteFile(name, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	got := ExpandWildcards([]string{"*.jpg", "x[1].*", "note.txt", "*.gif"})
	if want := []string{"a.jpg", "b.jpg", "x[1].png", "note.txt", "*.gif"}; !slices.Equal(got, want) {
		t.Errorf("ExpandWildcards = %q, want %q", got, want)
	}
}

func TestArgumentsWithBackslashesArePathsOnWindows(t *testing.T) {
	if os.PathSeparator != '\\' {
		t.Skip("needs Windows")
	}
	t.Chdir(t.TempDir())
	for _, typed := range []string{`.\photo.jpg`, `./photo.jpg`, `sub\..\photo.jpg`} {
		if got, err := AbsoluteIfPath(typed); err != nil || filepath.Base(got) != "photo.jpg" || !filepath.IsAbs(got) {
			t.Errorf("%s becomes %s, %v", typed, got, err)
		}
	}
}

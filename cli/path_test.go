package cli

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
	got := expandWildcards([]string{"*.jpg", "x[1].*", "note.txt", "*.gif"})
	if want := []string{"a.jpg", "b.jpg", "x[1].png", "note.txt", "*.gif"}; !slices.Equal(got, want) {
		t.Errorf("expandWildcards = %q, want %q", got, want)
	}
}

func TestHintsQuoteForTheShellsOfTheSystem(t *testing.T) {
	for _, x := range []struct{ goos, text, want string }{
		{"linux", "my film.mp4", `'my film.mp4'`},
		{"linux", `a\b`, `'a\b'`},
		{"windows", "my film.mp4", `"my film.mp4"`},
		{"windows", `C:\Users\ann`, `C:\Users\ann`},
	} {
		if got := quoteForOS(x.goos, x.text); got != x.want {
			t.Errorf("on %s, %s becomes %s, want %s", x.goos, x.text, got, x.want)
		}
	}
}

func TestArgumentsWithBackslashesArePathsOnWindows(t *testing.T) {
	if os.PathSeparator != '\\' {
		t.Skip("needs Windows")
	}
	t.Chdir(t.TempDir())
	for _, typed := range []string{`.\photo.jpg`, `./photo.jpg`, `sub\..\photo.jpg`} {
		if got, err := absoluteIfPath(typed); err != nil || filepath.Base(got) != "photo.jpg" || !filepath.IsAbs(got) {
			t.Errorf("%s becomes %s, %v", typed, got, err)
		}
	}
}

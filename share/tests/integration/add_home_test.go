package integration

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestAddTakesWhatHasTheNumberOfAHomesFile: the files in the data directory are replaced all the time, and a
// disk reuses the inode number of a deleted file for the next new one.
func TestAddTakesWhatHasTheNumberOfAHomesFile(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	dir := t.TempDir()
	own := filepath.Join(p.Dir(), "own")
	first := filepath.Join(dir, "first.txt")
	second := filepath.Join(dir, "second.txt")
	for _, path := range []string{own, first} {
		if err := os.WriteFile(path, []byte(path), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := p.Lib.Add(t.Context(), first, share.AddOptions{}); err != nil { // records the files of the data directory
		t.Fatal(err)
	}
	if err := os.Rename(own, second); err != nil { // keeps the inode number
		t.Fatal(err)
	}
	if _, err := p.Lib.Add(t.Context(), second, share.AddOptions{}); err != nil {
		t.Errorf("Add = %v", err)
	}
}

func TestAddRefusesBothHomes(t *testing.T) {
	t.Parallel()
	elsewhere := t.TempDir()
	home := t.TempDir()
	l := librarytest.OpenIn(t, home, share.Config{Dir: elsewhere})
	for _, path := range []string{elsewhere, filepath.Join(elsewhere, "catalog.db"), home, filepath.Join(home, "identity")} {
		if _, err := l.Add(t.Context(), path, share.AddOptions{}); !errors.Is(err, report.ErrNotShareable) && !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Add(%s) = %v, want ErrNotShareable", path, err)
		}
	}
	entries, err := os.ReadDir(home)
	if err != nil || len(entries) == 0 {
		t.Fatalf("the home holds %v, %v", entries, err)
	}
	for _, e := range entries {
		if _, err := l.Add(t.Context(), filepath.Join(home, e.Name()), share.AddOptions{}); !errors.Is(err, report.ErrNotShareable) {
			t.Errorf("Add of the home's %s = %v, want ErrNotShareable", e.Name(), err)
		}
	}
}

func TestAddLeavesTheHomeOutOfADirectoryAroundIt(t *testing.T) {
	t.Parallel()
	parent := t.TempDir()
	home := filepath.Join(parent, "d", "home")
	l := librarytest.OpenIn(t, home, share.Config{})
	sharetest.WriteFile(t, parent, "d/file", "x")
	if err := os.Link(filepath.Join(home, "catalog.db"), filepath.Join(parent, "d", "hard")); err != nil {
		t.Skipf("no hard links here: %v", err)
	}
	var warnings []string
	s := librarytest.Add(t, l, parent, share.AddOptions{Name: "parent", Hidden: true, Warn: func(w string) { warnings = append(warnings, w) }})
	if paths := listedPaths(t, home, s); !slices.Equal(paths, []string{"d/file"}) {
		t.Errorf("shared %q, want d/file only", paths)
	}
	for i, w := range warnings {
		warnings[i] = strings.TrimSuffix(w, ": can't be shared") // Windows shows only for open files that they are the same
	}
	slices.Sort(warnings)
	want := []string{"left out d/hard: it is in a p2pshare data directory", "left out d/home: it is in a p2pshare data directory"}
	if !cmp.Equal(warnings, want) {
		t.Errorf("warnings %q, want %q", warnings, want)
	}
}

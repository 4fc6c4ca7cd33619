package exclusion

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
)

func TestNamedEntryStaysOutInEveryRenamedParent(t *testing.T) {
	dir := t.TempDir()
	e := catalog.Exclusion{Dir: dir, Patterns: []string{"current/private"}}
	const months = 40
	for month := range months {
		writeFiles(t, dir, map[string]string{"current/private/a": "", "current/b": ""})
		e.Places = UpdatePlaces(e)
		if err := os.Rename(filepath.Join(dir, "current"), filepath.Join(dir, fmt.Sprint(month))); err != nil {
			t.Fatal(err)
		}
	}

	if files, _ := walk(t, dir, newRules(spelling.NewIndex(), dir, []catalog.Exclusion{e})); len(files) != months {
		t.Errorf("the files are %q, want only the b of each month", files)
	}
}

func TestPlacesOfARebuiltDirectoryDoNotPileUp(t *testing.T) {
	dir, trash := t.TempDir(), t.TempDir()
	e := catalog.Exclusion{Dir: dir, Patterns: []string{"app/build"}}
	for build := range 100 {
		writeFiles(t, dir, map[string]string{"app/build/a": ""})
		e.Places = UpdatePlaces(e)
		if err := os.Rename(filepath.Join(dir, "app", "build"), filepath.Join(trash, fmt.Sprint(build))); err != nil {
			t.Fatal(err)
		}
	}

	if len(e.Places) > 32 {
		t.Errorf("%d places, want at most 32", len(e.Places))
	}
}

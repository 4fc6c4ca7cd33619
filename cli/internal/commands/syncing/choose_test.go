//go:build unix

package syncing

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestOnlyFollowsLinkBeforeParent(t *testing.T) {
	root, err := filepath.EvalSymlinks(t.TempDir())
	err = errors.Join(err,
		os.MkdirAll(root+"/photos/2026/may", 0o755),
		os.Symlink("2026/may", root+"/photos/latest"),
		os.Symlink("photos", root+"/linked"),
	)
	if err != nil {
		t.Fatal(err)
	}

	for _, dir := range []string{root + "/photos", root + "/linked"} {
		got := relativeTo(dir, []string{dir + "/latest/../june", dir + "/2025", "2024"})
		if want := []string{"2026/june", "2025", "2024"}; !slices.Equal(got, want) {
			t.Errorf("in %s: %q, want %q", dir, got, want)
		}
	}
}

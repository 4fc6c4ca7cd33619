package synced

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRequestAlsoScansTheDirectoriesThatAreGone(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "papers"), 0o777); err != nil {
		t.Fatal(err)
	}
	for local, want := range map[string]string{
		".":                          ".",
		"papers/letter":              "papers/letter",
		"papers/taxes/2025/contract": "papers/taxes",
	} {
		if got := (Handle{Dir: dir, Local: local}).findPathToScan(); got != want {
			t.Errorf("a request for %s scans %s, want %s", local, got, want)
		}
	}
}

package peertest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// MustHoldOnlyTrueBytes checks that a directory has no completed file, and that its partial files contain
// only right data, or zeros where data is missing.
func MustHoldOnlyTrueBytes(t *testing.T, dir string, data []byte) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name(), disk.PartialSuffix) {
			t.Errorf("%s was saved", e.Name())
			continue
		}
		part, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if err != nil {
			t.Fatal(err)
		}
		if len(part) > len(data) {
			t.Errorf("the partial file has %d bytes, and the content %d", len(part), len(data))
		}
		for i, b := range part[:min(len(part), len(data))] {
			if b != 0 && b != data[i] {
				t.Errorf("byte %d of the partial file is wrong", i)
				break
			}
		}
	}
}

// Partials returns the partial files in dir.
func Partials(t *testing.T, dir string) []string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, disk.PartialPrefix+"*"+disk.PartialSuffix))
	if err != nil {
		t.Fatal(err)
	}
	return found
}

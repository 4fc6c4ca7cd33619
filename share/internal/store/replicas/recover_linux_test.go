package replicas

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
)

func TestIsListingLeavesNoFileOpen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "empty")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if isListing(catalog.HashedFile{Path: path}) {
		t.Error("isListing(an empty file) = true, want false")
	}
	descriptors, err := filepath.Glob("/proc/self/fd/*")
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range descriptors {
		if target, _ := os.Readlink(d); target == path {
			t.Errorf("%s is still open as %s", path, d)
		}
	}
}

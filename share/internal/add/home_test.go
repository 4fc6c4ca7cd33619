package add_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/librarytest"
)

// TestAddTakesWhatHasTheNumberOfAHomesFile: the files in the data directory are replaced all the time, and a
// disk reuses the inode number of a deleted file for the next new one.
func TestAddTakesWhatHasTheNumberOfAHomesFile(t *testing.T) {
	t.Parallel()
	p, _ := librarytest.Start(t, node.Config{NoDHT: true})
	dir := t.TempDir()
	own, first, second := filepath.Join(p.Dir(), "own"), filepath.Join(dir, "first.txt"), filepath.Join(dir, "second.txt")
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

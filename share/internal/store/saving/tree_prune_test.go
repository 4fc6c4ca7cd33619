package saving

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/names"
)

type emptyStore struct{ Store }

func (emptyStore) Wanted(func(names.Entry, string) error) error { return nil }

// Cleaning up a large partial directory can take minutes, so it must be possible to cancel it.
func TestPruneEndsWithItsContext(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "a")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := (&Tree{store: emptyStore{}}).removeUnlistedFiles(ctx, root); !errors.Is(err, context.Canceled) {
		t.Errorf("prune after its context has ended: %v", err)
	}
	if _, err := os.Stat(file); err != nil {
		t.Error(err)
	}
}

package synced

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

// A long scan may come to a file that a tag editor has written since the scan began.
func TestWriteDuringAScanIsAnEdit(t *testing.T) {
	dir := t.TempDir()
	tree := watch.NewTree(dir)
	ctx, stop := context.WithCancel(t.Context())
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	watching.Go(func() { tree.Run(ctx) })

	s := &scan{scanner: &scanner{tree: tree}}
	tree.BeginScan(true)
	tree.Enter(".")
	if err := os.WriteFile(filepath.Join(dir, "song"), []byte("new title"), 0o644); err != nil {
		t.Fatal(err)
	}
	select {
	case <-tree.Quiet():
	case <-time.After(time.Minute):
		t.Fatal("the system reports no write")
	}

	for local, want := range map[string]bool{"song": true, "photo": false} {
		if got := s.isEditedByProgram(local, state.LocalFile{}); got != want {
			t.Errorf("%s counts as edited: %v, want %v", local, got, want)
		}
	}
}

package control

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

// TestBatchesAreSyncedWhenTheyAreShared checks that files of a batch are synced when they are shared, and
// single uploads immediately.
func TestBatchesAreSyncedWhenTheyAreShared(t *testing.T) {
	home, s := startOffline(t)
	client := connect(t, home)
	waiting := func(want ...string) {
		t.Helper()
		var got []string
		for _, path := range slices.Sorted(maps.Keys(s.folder.Unsynced.Paths)) {
			got = append(got, filepath.Base(path))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("waiting to be synced (-want +got):\n%s", diff)
		}
	}
	for _, query := range []string{"name=alone.txt", "name=b.txt&batch=1", "path=trip/day/a.jpg&batch=1", "path=trip/b.jpg&batch=1", "path=other/c.jpg&batch=1"} {
		if e, status := uploadTo(t, client, query, "hello", 5); status != 200 {
			t.Fatalf("%s: %+v", query, e)
		}
	}
	waiting("b.txt", "other", "trip")
	add := func(path string) {
		t.Helper()
		if _, err := client.Add(t.Context(), AddRequest{Path: path}, func(api.Event) {}); err != nil {
			t.Errorf("add %s: %v", path, err)
		}
	}
	add(filepath.Join(s.cfg.Folder, "alone.txt"))
	waiting("b.txt", "other", "trip")
	add(filepath.Join(s.cfg.Folder, "trip", "day")) // a directory inside the batch
	waiting("b.txt", "other")
	if err := os.RemoveAll(filepath.Join(s.cfg.Folder, "other")); err != nil {
		t.Fatal(err)
	}
	add(s.cfg.Folder) // the directory that contains the batches
	waiting()
}

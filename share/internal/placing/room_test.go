package placing

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
)

// The oldest old versions are deleted if a download needs their space.
func TestMakeRoom(t *testing.T) {
	const gib = 1 << 30
	dir, now := t.TempDir(), time.Now()
	b := &Batch{Archive: Archive{Old: &catalog.OldVersions{Old: map[string]time.Time{"2026-12-02": now, "2026-12-01": now.Add(-time.Hour)}}}}
	for name := range b.Old.Old {
		path := filepath.Join(dir, disk.OldDir, name, "mail")
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(path, 20*gib); err != nil { // the file needs no space
			t.Skipf("no sparse files here: %v", err)
		}
	}
	var err error
	if b.Root, err = os.OpenRoot(dir); err != nil {
		t.Fatal(err)
	}
	defer b.Root.Close()
	free := disk.FreeSpace(dir)
	if free < 0 || free > 500*gib {
		t.Skip("the size of this disk is unknown, or too large for the test")
	}
	for _, tt := range []struct {
		need int64
		left int
	}{
		{free / 2, 2},
		{2*free + 100*gib, 2}, // deleting the old versions would not help
		{free + 5*gib - free/64, 1},
	} {
		b.MakeRoom(tt.need, 24*time.Hour) // deletes nothing, because all are younger
		if len(b.Old.Old) != 2 {
			t.Errorf("%v is left, want all that are younger than a day", b.Old.Old)
		}
		b.MakeRoom(tt.need, 0)
		if len(b.Old.Old) != tt.left || len(disk.NamesIn(b.Root, disk.OldDir)) != tt.left {
			t.Errorf("before a download of %d bytes with %d free: %v is left, want %d directories", tt.need, free, b.Old.Old, tt.left)
		}
	}
	if b.Old.Old["2026-12-02"].IsZero() {
		t.Error("a newer version was deleted before the oldest one")
	}
}

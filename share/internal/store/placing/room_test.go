package placing

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Old versions are deleted if a download needs their space.
func TestMakeRoom(t *testing.T) {
	sharetest.NeedDiskSize(t)
	const gib = 1 << 30
	dir := t.TempDir()
	size := max(20*gib, disk.FreeSpace(dir)/25) // of an old version; more than the reserve, which grows with the disk
	now := time.Now()
	b := &Batch{Archive: Archive{Old: &catalog.OldVersions{Old: map[string]time.Time{"2026-12-02": now, "2026-12-01": now.Add(-time.Hour)}}}}
	for name, age := range map[string]time.Duration{"2026-12-01": year, "2026-12-02": day} {
		path := filepath.Join(dir, disk.OldDir, name, "mail")
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(path, size); err != nil { // the file needs no space
			t.Skipf("no sparse files here: %v", err)
		}
		must(t, os.Chtimes(path, time.Time{}, now.Add(-age)))
	}
	var err error
	b.Root, err = os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Root.Close()
	writeAt(t, b, "mail", "current", now)
	free := disk.FreeSpace(dir)
	if free < 0 {
		t.Fatal("the free space is unknown")
	}
	for _, tt := range []struct {
		need int64
		left int
	}{
		{free / 2, 2},
		{2*free + 5*size, 2}, // deleting the old versions would not help
		{free + size/4 - free/64, 1},
	} {
		b.Old.Clock = now
		b.MakeRoom(tt.need) // deletes nothing, because all are younger
		if len(b.Old.Old) != 2 {
			t.Errorf("%v is left, want all that are younger than a day", b.Old.Old)
		}
		b.Old.Clock = now.Add(recentFor)
		b.MakeRoom(tt.need)
		if len(b.Old.Old) != tt.left || len(disk.NamesIn(b.Root, disk.OldDir)) != tt.left {
			t.Errorf("before a download of %d bytes with %d free: %v is left, want %d directories", tt.need, free, b.Old.Old, tt.left)
		}
	}
	if b.Old.Old["2026-12-01"].IsZero() {
		t.Error("the version that was current for the longest time was deleted")
	}
}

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

// TestExpireDoesNotTrustTheClock deletes old versions after 30 days, but not because the clock is wrong.
func TestExpireDoesNotTrustTheClock(t *testing.T) {
	const day = 24 * time.Hour
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	f := &catalog.OldVersions{}
	now := time.Now()
	for _, name := range []string{"2026-12-20", OwnDir, stagingDir} {
		if err := root.MkdirAll(filepath.Join(disk.OldDir, name, "sub"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	there := func(name string) bool {
		_, err := root.Stat(filepath.Join(disk.OldDir, name))
		return err == nil
	}
	for _, step := range []struct {
		name string
		now  time.Time
		ran  time.Duration
		kept bool
	}{
		{"at first", now, 0, true},
		{"the clock is a year ahead for an hour", now.Add(365 * day), time.Hour, true},
		{"the clock is right again", now.Add(time.Hour), time.Hour, true},
		{"after a vacation of five weeks", now.Add(35 * day), time.Minute, true},
		{"some hours later", now.Add(35*day + 20*time.Hour), 20 * time.Hour, true},
		{"two days later", now.Add(37 * day), 28 * time.Hour, false},
	} {
		if err := (&Archive{Root: root, Old: f}).Expire(step.now, step.ran, 30*day); err != nil || there("2026-12-20") != step.kept {
			t.Errorf("%s: Expire = %v, and the old version is there: %t, want %t (clock %v)", step.name, err, there("2026-12-20"), step.kept, f.Clock.Sub(now))
		}
	}
	if !there(OwnDir) || !there(stagingDir) {
		t.Error("the user's own files or the staged ones were deleted")
	}
}

func TestOldVersionsCanBeKeptForever(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	must(t, err)
	defer root.Close()
	dir := filepath.Join(disk.OldDir, "2026-12-20")
	must(t, root.MkdirAll(dir, 0o700))
	const year, forever = 365 * 24 * time.Hour, time.Duration(1<<63 - 1)
	archive := &Archive{Root: root, Old: &catalog.OldVersions{}}
	for passed := time.Duration(0); passed < 100*year; passed += year {
		must(t, archive.Expire(time.Now().Add(passed), year, forever))
	}
	if _, err := root.Stat(dir); err != nil {
		t.Errorf("after a hundred years: %v", err)
	}
}

// A copy of a file that has just been published is about as old as the original. It must have the same time all the
// same, because make and rsync compare times exactly.
func TestDressSetsTheExactTime(t *testing.T) {
	dir := t.TempDir()
	path := sharetest.WriteFile(t, dir, "a", "a")
	published := time.Now().Add(-time.Hour).Truncate(time.Second)
	if err := os.Chtimes(path, published, published); err != nil {
		t.Fatal(err)
	}
	info, err := disk.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	to := &Target{Attrs: disk.AttrsOf("a", info, disk.IdentityOf(info))}
	if err := os.Chtimes(path, published, published.Add(time.Second)); err != nil {
		t.Fatal(err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	got, err := (&Batch{Archive: Archive{Root: root}}).applyAttrs("a", to, nil, nil)
	if err != nil || got.Mtime != published.UnixNano() {
		t.Errorf("the file has the time %v (%v), want %v", time.Unix(0, got.Mtime), err, published)
	}
}

//go:build !windows

package watch

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/fsnotify/fsnotify"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// The same directory may be shared under two paths. A bind mount needs root, and a link has the same effect here.
func TestDirectoryIsReportedUnderOnePath(t *testing.T) {
	dir := t.TempDir()
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Skip(err)
	}
	notify, err := fsnotify.NewWatcher()
	if err != nil {
		t.Skip(err)
	}
	defer notify.Close()
	if info, err := os.Stat(dir); err == nil && info.Sys().(*syscall.Stat_t).Ino == 0 {
		t.Skip("this system has no inode numbers")
	}
	d := dirEvents{notify: notify, uses: map[string]int{}, found: map[string]disk.Identity{}, named: map[dirNumber]string{}}
	add := func(path string, more, want bool) {
		t.Helper()
		if err := d.Add(path, more); err != nil || d.IsReported(path) != want {
			t.Errorf("Add(%s): %v, reported there: %v, want %v", path, err, d.IsReported(path), want)
		}
	}
	add(dir, true, true)
	add(link, true, false)
	add(dir, false, true)
	d.Release(dir)
	add(link, false, true)
	d.Release(link)
	if len(d.found)+len(d.named)+len(d.uses) > 0 {
		t.Errorf("released directories are remembered: %+v", d)
	}
}

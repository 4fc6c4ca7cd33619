package config

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/fault"
)

func TestSavedConfigKeepsItsOwner(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	if err := errors.Join(os.WriteFile(path, nil, 0o600), os.Chmod(path, 0o640), os.Chown(path, 1500, 1600)); err != nil {
		t.Skip("needs root:", err)
	}
	var stat syscall.Stat_t
	err := errors.Join(Save(path, map[string]any{"ipfs": true}), syscall.Stat(path, &stat))
	if err != nil || stat.Uid != 1500 || stat.Gid != 1600 || stat.Mode&0o777 != 0o640 || stat.Size == 0 {
		t.Errorf("the file has %d bytes, and is %d:%d %o, %v, want 1500:1600 640", stat.Size, stat.Uid, stat.Gid, stat.Mode&0o777, err)
	}
}

// Containers often get config.toml as a mount of one file, which can't be replaced.
func TestMountedConfigIsSaved(t *testing.T) {
	outside := filepath.Join(t.TempDir(), FileName)
	path := filepath.Join(t.TempDir(), FileName)
	if err := errors.Join(os.WriteFile(outside, []byte("ipfs = false\n"), 0o600), os.WriteFile(path, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	mountPrivately(t, outside, path, "", syscall.MS_BIND, "")
	err := Save(path, map[string]any{"ipfs": true})
	got, _ := os.ReadFile(outside)
	if beside, _ := os.ReadDir(filepath.Dir(path)); err != nil || string(got) != "ipfs = true\n" || len(beside) != 2 { // the file and its lock
		t.Errorf("the file is %q, %v, and its directory has %v", got, err, beside)
	}
}

func TestSaveReportsFullDisk(t *testing.T) {
	home := t.TempDir()
	mountPrivately(t, "tmpfs", home, "tmpfs", 0, "size=1") // one page, which the settings fill
	path := filepath.Join(home, FileName)
	if err := os.WriteFile(path, []byte("ipfs = false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	got := fault.Of(Save(path, map[string]any{"ipfs": true}))
	if got == nil || got.Code != fault.NoSpace || !strings.Contains(got.Message, "the disk is full") {
		t.Errorf("Save = %#v, want a full disk", got)
	}
}

// mountPrivately makes a mount that only the goroutine of the test sees.
func mountPrivately(t *testing.T, source, target, kind string, flags uintptr, options string) {
	runtime.LockOSThread() // the thread and its mounts end with the test
	if err := syscall.Unshare(syscall.CLONE_NEWNS); err != nil {
		t.Skip("needs root:", err)
	}
	if err := syscall.Mount("", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, ""); err != nil {
		t.Skip("can't mount:", err)
	}
	if err := syscall.Mount(source, target, kind, flags, options); err != nil {
		t.Skip("can't mount:", err)
	}
	t.Cleanup(func() { syscall.Unmount(target, 0) })
}

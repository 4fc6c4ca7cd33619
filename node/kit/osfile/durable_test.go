package osfile

import (
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
)

// only fails the test unless dir holds one entry, path, with that text and mode 0600.
func only(t *testing.T, path, text string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Dir(path))
	if err != nil || len(entries) != 1 {
		t.Errorf("beside %s: %v, %v, want nothing", path, entries, err)
	}
	if data, err := os.ReadFile(path); err != nil || string(data) != text {
		t.Errorf("%s holds %q, %v, want %q", path, data, err, text)
	}
	if info, err := os.Lstat(path); err != nil || (runtime.GOOS != "windows" && info.Mode() != 0o600) {
		t.Errorf("%s: mode %v, %v, want a file of 0600", path, info.Mode(), err)
	}
}

func TestWriteFileReplaces(t *testing.T) {
	path := filepath.Join(t.TempDir(), "port")
	for _, text := range []string{"one", "two, which is longer", "3", ""} {
		if err := WriteFile(path, []byte(text)); err != nil {
			t.Fatal(err)
		}
		only(t, path, text)
	}
}

func TestWriteFileTakesThePlaceOfWhatACrashLeft(t *testing.T) {
	path := filepath.Join(t.TempDir(), "port")
	if err := os.WriteFile(filepath.Join(filepath.Dir(path), ".port.new"), []byte("half of a longer file"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := WriteFile(path, []byte("new")); err != nil {
		t.Fatal(err)
	}
	only(t, path, "new")
}

func TestWriteFileFollowsNoLink(t *testing.T) {
	other := filepath.Join(t.TempDir(), "other")
	if err := os.WriteFile(other, []byte("other"), 0o600); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "port")
	for _, link := range []string{path, filepath.Join(filepath.Dir(path), ".port.new")} {
		if err := os.Symlink(other, link); err != nil {
			t.Skip(err)
		}
	}
	if err := WriteFile(path, []byte("new")); err != nil {
		t.Fatal(err)
	}
	only(t, path, "new")
	only(t, other, "other")
}

// A file can't replace a directory, which is one of many possible failures.
func TestWriteFileThatFailsLeavesNothing(t *testing.T) {
	dir := t.TempDir()
	inside := filepath.Join(dir, "port", "old")
	if err := os.Mkdir(filepath.Dir(inside), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(inside, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := WriteFile(filepath.Join(dir, "port"), []byte("new")); err == nil {
		t.Error("a directory was replaced by a file")
	}
	only(t, inside, "old")
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 1 {
		t.Errorf("left are %v, %v, want the directory alone", entries, err)
	}
}

// A disk that can't sync directories can still store files.
func TestDirSynced(t *testing.T) {
	for _, none := range []error{nil, syscall.EINVAL, syscall.ENOTSUP, syscall.ENOSYS, syscall.EBADF, &fs.PathError{Op: "sync", Err: syscall.EIO}} {
		if err := IgnoreUnsupportedSync(none); err != nil {
			t.Errorf("DirSynced(%v) = %v, want nil", none, err)
		}
	}
	if err := IgnoreUnsupportedSync(syscall.ENOSPC); err != syscall.ENOSPC {
		t.Errorf("DirSynced(ENOSPC) = %v", err)
	}
}

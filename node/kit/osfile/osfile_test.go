package osfile

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestOpenFilesCanBeRenamedAndDeleted(t *testing.T) {
	dir := t.TempDir()
	f, err := CreateTemp(dir, ".new-*.tmp")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if name := filepath.Base(f.Name()); filepath.Dir(f.Name()) != dir || !strings.HasPrefix(name, ".new-") || !strings.HasSuffix(name, ".tmp") {
		t.Errorf("CreateTemp has made %s", f.Name())
	}
	to := filepath.Join(dir, "file")
	if err := Rename(f.Name(), to); err != nil {
		t.Errorf("rename a file that CreateTemp has opened: %v", err)
	}
	reader, err := Open(to)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	if err := os.Remove(to); err != nil {
		t.Errorf("delete a file that Open has opened: %v", err)
	}
}

func TestOpenFilesCanBeReplaced(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
	for how, rename := range map[string]func() error{
		"Rename":   func() error { return Rename(from, to) },
		"RenameIn": func() error { return RenameIn(root, "from", "to") },
	} {
		for path, text := range map[string]string{from: "new", to: "old"} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		reader, err := Open(to)
		if err != nil {
			t.Fatal(err)
		}
		if err := rename(); err != nil {
			t.Errorf("%s can't replace an open file: %v", how, err)
		}
		if text, err := io.ReadAll(reader); string(text) != "old" || err != nil {
			t.Errorf("after %s, the open file has %q, %v", how, text, err)
		}
		reader.Close()
		if text, err := os.ReadFile(to); string(text) != "new" || err != nil {
			t.Errorf("after %s, the new file has %q, %v", how, text, err)
		}
		if files, err := os.ReadDir(dir); len(files) != 1 || err != nil {
			t.Errorf("%s has left %v, %v", how, files, err)
		}
	}
}

func TestRemoveAllWaitsForOtherPrograms(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "dir")
	if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, "file"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	scanner, err := os.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(100*time.Millisecond, func() { scanner.Close() })
	if err := RemoveAll(dir); err != nil {
		t.Error(err)
	}
}

func TestRenameKeepsADirectoryInTheWay(t *testing.T) {
	dir := t.TempDir()
	from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
	if err := errors.Join(os.WriteFile(from, nil, 0o600), os.Mkdir(to, 0o700)); err != nil {
		t.Fatal(err)
	}
	if err := Rename(from, to); err == nil {
		t.Error("a directory was replaced")
	}
	if info, err := os.Stat(to); err != nil || !info.IsDir() {
		t.Errorf("the directory has become %v, %v", info, err)
	}
}

// os.Open keeps other programs from renaming the file on Windows, as virus scanners do.
func TestRenameWaitsForOtherPrograms(t *testing.T) {
	dir := t.TempDir()
	from, to := filepath.Join(dir, "from"), filepath.Join(dir, "to")
	if err := os.WriteFile(from, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	scanner, err := os.Open(from)
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(100*time.Millisecond, func() { scanner.Close() })
	if err := Rename(from, to); err != nil {
		t.Error(err)
	}
}

package disk

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/report"
)

func TestSharedFileReadsLikeAnOSFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "a")
	if err := os.WriteFile(path, []byte("abcde"), 0o600); err != nil {
		t.Fatal(err)
	}
	f, identity, err := OpenSharedFile(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	readEnd := func(r io.ReaderAt) {
		t.Helper()
		b := make([]byte, 4)
		if n, err := r.ReadAt(b, 2); string(b[:n]) != "cde" || err != io.EOF {
			t.Errorf("ReadAt = %q, %v; want cde and EOF", b[:n], err)
		}
	}
	readEnd(f)
	readEnd(f.OSFile())
	readEnd(f)
	if want, err := IdentifyOpen(f.OSFile()); identity != want {
		t.Errorf("identity %+v, want %+v (%v)", identity, want, err)
	}
}

func TestOpenSharedFileAcceptsOnlyFiles(t *testing.T) {
	dir := t.TempDir()
	if _, _, err := OpenSharedFile(dir); !errors.Is(err, report.ErrNotShareable) {
		t.Errorf("for a directory: %v, want ErrNotShareable", err)
	}
	if _, _, err := OpenSharedFile(filepath.Join(dir, "missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("for a missing file: %v, want ErrNotExist", err)
	}
}

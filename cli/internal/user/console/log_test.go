package console

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLogFileIsRotated(t *testing.T) {
	path := filepath.Join(t.TempDir(), "log")
	l := &logFile{path: path}
	if err := l.open(); err != nil {
		t.Fatal(err)
	}
	line := []byte(strings.Repeat("x", 1<<20-1) + "\n")
	for range 40 {
		if _, err := l.Write(line); err != nil {
			t.Fatal(err)
		}
	}
	if err := l.close(); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{path, path + ".1"} {
		info, err := os.Stat(name)
		if err != nil || info.Size() > logMax || info.Size() == 0 || (info.Mode().Perm() != 0o600 && os.PathSeparator == '/') {
			t.Errorf("%s: %v, %v", name, info, err)
		}
	}
}

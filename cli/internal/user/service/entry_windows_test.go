package service

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
)

func TestShortcutsAndKeysKeepTheirCommand(t *testing.T) {
	program, _ := os.Executable()
	command := quoteForWindows(program) + ` "--home" "C:\Jörg & 李" ui --send --`
	for _, path := range []string{filepath.Join(t.TempDir(), "SendTo", "p2pshare.lnk"), `HKCU\Software\p2pshare-test-` + rand.Text()} {
		written := writeEntry(entry{path, command})
		got, read := readEntry(path)
		if err := errors.Join(written, read, removeEntry(path)); err != nil || got != command {
			t.Errorf("%s has %s, want %s: %v", path, got, command, err)
		}
		if _, err := readEntry(path); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s after its removal: %v", path, err)
		}
	}
}

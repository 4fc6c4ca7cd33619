package disk

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestAllNotesOfAFileAreRead(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "photo"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	const count = 80
	for i := range count {
		if err := unix.Fsetxattr(int(f.Fd()), fmt.Sprint(notesPrefix, i), []byte("x"), 0); err != nil {
			t.Skip("the disk can't store so many extended attributes:", err)
		}
	}

	if _, notes := readXattrs(f); len(notes) != count {
		t.Errorf("%d attributes were read, want %d", len(notes), count)
	}
}

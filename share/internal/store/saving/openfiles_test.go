package saving

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Windows refuses to rename a directory while a file in it is open.
func TestFilesAreClosedWhileTheirDirectoryIsRenamed(t *testing.T) {
	parent, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer parent.Close()
	sharetest.WriteFile(t, filepath.Join(parent.Name(), "temp"), "film", "film")
	before, err := parent.Open("temp/film")
	if err != nil {
		t.Fatal(err)
	}
	var all openFiles
	f := all.add(before, "film")
	if err := all.renameDir(parent, "temp", "films"); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 4)
	if _, err := before.ReadAt(got, 0); !errors.Is(err, os.ErrClosed) {
		t.Errorf("the file was open during the rename: %v", err)
	}
	if _, err := f.ReadAt(got, 0); err != nil || string(got) != "film" {
		t.Errorf("after the rename: %q, %v", got, err)
	}
	if err := f.Close(); err != nil || len(all.files) > 0 {
		t.Errorf("close: %v, %d files left", err, len(all.files))
	}
}

//go:build unix

package disk

import (
	"errors"
	"path/filepath"
	"syscall"
	"testing"
)

func TestOpenDirEntersOnlyDirectoriesOfItsRoot(t *testing.T) {
	root, _ := openTestFile(t)
	if err := errors.Join(syscall.Mkfifo(filepath.Join(root.Name(), "fifo"), 0o600), root.Symlink(t.TempDir(), "link"), root.Mkdir("dir", 0o700)); err != nil {
		t.Fatal(err)
	}
	var d OpenDir
	defer d.Close()
	for _, local := range []string{"fifo/a", "link/a", "missing/a", "../a"} {
		if _, name, err := d.Enter(root, "dir/a"); name != "a" || err != nil {
			t.Fatalf("Enter(dir/a) = %q, %v", name, err)
		}
		for range 2 {
			if _, _, err := d.Enter(root, local); err == nil {
				t.Errorf("Enter(%s) has succeeded", local)
			}
		}
	}
}

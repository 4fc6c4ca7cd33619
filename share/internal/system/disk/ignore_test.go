package disk

import (
	"errors"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// One that says less than before has to do so for a while; one that changes all the time is an error that
// names it.
func TestIgnoresReadTellWhatIsAnother(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	read := NewIgnoreFiles()
	read.recordHash(IgnoreFile, true, []byte("*.key\n"))
	read.recordHash("sub/"+IgnoreFile, false, nil)
	sharetest.WriteFile(t, dir, IgnoreFile, "*.key\n")
	if err := read.CheckUnchanged(t.Context(), root); err != nil {
		t.Errorf("as they were: %v", err)
	}
	for sizes, want := range map[int64]bool{0: false, 6: false, 7: true} {
		if read.Shrunk(map[string]int64{IgnoreFile: sizes}) != want {
			t.Errorf("after one of %d bytes less = %v", sizes, !want)
		}
	}
	if !read.Shrunk(map[string]int64{"sub/" + IgnoreFile: 1}) {
		t.Error("one that is gone says no less")
	}
	sharetest.WriteFile(t, dir, "sub/"+IgnoreFile, "")
	if err := read.CheckUnchanged(t.Context(), root); !errors.Is(err, ErrIgnoreChanged) || !errors.Is(err, report.ErrIgnoreFile) {
		t.Errorf("with a new one: %v", err)
	}
}

package integration

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
)

// Links with other letters stand for a disk that ignores case, as most disks of macOS and Windows do.
// TestLetterCaseIsASpelling mounts such a disk.
func TestFileIsSharedOnceWhateverCaseItsPathHas(t *testing.T) {
	t.Parallel()
	ann, _ := librarytest.Start(t, node.Config{NoDHT: true})
	path := ann.Write(t, "brief.txt", []byte("one"))
	other := filepath.Join(filepath.Dir(path), "Brief.txt")
	upper := filepath.Join(filepath.Dir(path), "BRIEF.TXT")
	os.Symlink(path, other) // fails if the disk ignores case
	os.Symlink(path, upper)
	ann.Add(t, path, share.AddOptions{})
	if s := ann.Add(t, other, share.AddOptions{}); s.Path != path {
		t.Errorf("the file is shared again, at %s", s.Path)
	}

	// On other disks, these are two files.
	path = ann.Write(t, "a/note.txt", []byte("one"))
	other = filepath.Join(filepath.Dir(path), "Note.txt")
	if _, err := os.Stat(other); err == nil {
		return
	}
	ann.Write(t, "a/Note.txt", []byte("two"))
	ann.Add(t, path, share.AddOptions{})
	if s := ann.Add(t, other, share.AddOptions{}); s.Path != other {
		t.Errorf("another file is shared at %s", s.Path)
	}
}

package saving

import (
	"io/fs"
	"os"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
)

// lockedOut simulates a file on an SMB share that is locked through another descriptor.
type lockedOut struct{ fetch.GroupFile }

func (lockedOut) ReadAt([]byte, int64) (int, error) {
	return 0, &fs.PathError{Op: "read", Path: "film", Err: fs.ErrPermission}
}

// openFilm opens a new partial file until the test ends.
func openFilm(t *testing.T) *partialFile {
	t.Helper()
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { root.Close() })
	p, err := openPartial(t.Context(), root, "film", nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.close() })
	return p
}

func TestPartialFileIsReadWhileLocked(t *testing.T) {
	p := openFilm(t)
	if _, err := p.file.WriteString("film"); err != nil {
		t.Fatal(err)
	}
	f, err := p.Reopen()
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	r := f.(reopenedFile)
	r.GroupFile = lockedOut{r.GroupFile}
	for _, f := range []fetch.GroupFile{f, r} {
		got := make([]byte, 4)
		if _, err := f.ReadAt(got, 0); err != nil || string(got) != "film" {
			t.Errorf("%q, %v", got, err)
		}
	}
}

package follow

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// Where programs can restore all times of a file, its identity does not prove that the user has not edited it.
func TestEditedFileWithRestoredTimesStays(t *testing.T) {
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, "safe.hc", "user data")
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	published := content.Root([]byte("publisher"))
	settable := disk.Identity{Size: 9, Mtime: 7e9, Ctime: 7e9} // as exFAT has it
	u := &Update{Batch: placing.Batch{Archive: placing.Archive{Root: root}}, written: map[string]*catalog.FollowedFile{}, isFile: map[string]bool{}}
	s := &placing.Source{Path: "safe.hc", At: "safe.hc", ID: published, Found: settable}
	if err := u.setAsideRemovedFile(t.Context(), s); err != nil || s.At != s.Path {
		t.Errorf("the edited file was moved to %s (%v)", s.At, err)
	}
	if len(u.batch.gone) != 1 {
		t.Error("the edited file still counts as the publisher's")
	}
	if err := u.CheckUnedited(t.Context(), s); !errors.Is(err, placing.ErrBusy) {
		t.Errorf("before the edited file is replaced: %v, want %v", err, placing.ErrBusy)
	}
	s.ID = content.Root([]byte("user data"))
	if err := u.CheckUnedited(t.Context(), s); err != nil || time.Since(s.Read) > time.Minute {
		t.Errorf("a file that was not edited: %v, read at %v", err, s.Read)
	}
	s.ID, s.Read, s.Found.Ctime = published, time.Time{}, 8e9 // the ctime proves that it is unchanged, so it is not read
	if err := u.CheckUnedited(t.Context(), s); err != nil {
		t.Errorf("a file with a ctime: %v", err)
	}
}

// A file that is dated in the future is read once, and not at each update.
func TestFileFromTheFutureIsReadOnce(t *testing.T) {
	dir := t.TempDir()
	path := sharetest.WriteFile(t, dir, "film", "film")
	next := time.Now().AddDate(1, 0, 0)
	if err := os.Chtimes(path, next, next); err != nil {
		t.Fatal(err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	id := content.Root([]byte("film"))
	u := &Update{Batch: placing.Batch{Archive: placing.Archive{Root: root}}, written: map[string]*catalog.FollowedFile{"film": {Next: id}}}
	first, err := u.examineFile(t.Context(), "film", 4, id)
	for err == nil && first.identity.Ctime == disk.CtimeUnknown { // the file is so new that an edit might not change its ctime
		first, err = u.examineFile(t.Context(), "film", 4, id)
	}
	if err != nil || first.read.IsZero() || first.id != id {
		t.Fatalf("the first look finds %+v (%v)", first, err)
	}
	u.written["film"] = &catalog.FollowedFile{ID: id, Identity: first.identity}
	if second, err := u.examineFile(t.Context(), "film", 4, id); err != nil || !second.read.IsZero() || !second.exactly {
		t.Errorf("the second look reads the file again: %+v (%v)", second, err)
	}
}

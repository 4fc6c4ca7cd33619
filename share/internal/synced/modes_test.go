package synced

import (
	"io/fs"
	"os"
	"runtime"
	"testing"
	"testing/fstest"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
)

// A rename takes the mode from the record, and may come before the update has looked at it.
func TestRecordOfAnEditedPrivateCopyIsPrivate(t *testing.T) {
	info, err := fs.Stat(fstest.MapFS{"key": {Mode: 0o600}}, "key")
	if err != nil {
		t.Fatal(err)
	}
	l := newTestLoop(t, "")
	l.disk.modes = saving.DiskModes{Probed: true, Usual: 0o755}
	s := &scan{scanner: l.scanner, state: l.store.state}
	template := content.Root([]byte("template"))
	s.state.Enter("key", index.Version{ID: template, Mode: 0o644})
	s.state.SetLocalFile("key", state.LocalFile{ID: template, Mode: 0o644, DiskMode: 0o600})
	now := state.LocalFile{ID: content.Root([]byte("secret"))}
	if entered := s.recordModes(&foundFile{place: place{path: "key", info: info}}, &now); entered != 0o600 || now.Mode != 0o600 {
		t.Errorf("the index gets %o, and the record %o; want 600", entered, now.Mode)
	}
}

func TestDirectoryThatIsDeletedWhileAFileArrivesStaysPrivate(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("directories have no modes")
	}
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	l := newTestLoop(t, "")
	l.store.state.SetLocalFile("keys", state.LocalFile{ID: index.Dir, Mode: 0o750, DiskMode: 0o700})
	u := l.updater.newUpdate(root)
	if err := u.Open(); err != nil {
		t.Fatal(err)
	}
	defer u.Close()
	if err := u.MakeDir("keys"); err != nil {
		t.Fatal(err)
	}
	if info, err := root.Stat("keys"); err != nil {
		t.Fatal(err)
	} else if info.Mode().Perm() != 0o700 {
		t.Errorf("the directory has come back with the mode %o, want 700", info.Mode().Perm())
	}
}

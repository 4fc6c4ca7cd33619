package synced

import (
	"errors"
	"io/fs"
	"os"
	"testing"
	"testing/fstest"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestOneStalledScanDelaysNoOther(t *testing.T) {
	f := new(schedule)
	for i, c := range []struct{ took, pause time.Duration }{
		{time.Hour, watch.Interval}, {time.Second, watch.Interval}, {time.Hour, watch.Interval}, {time.Hour, watch.Interval}, {time.Hour, restFactor * time.Hour},
	} {
		f.scanTook = c.took
		f.planWholeScan(time.Now(), true, true)
		if time.Until(f.scanAt).Round(watch.Interval) != c.pause {
			t.Errorf("after scan %d, the next one is in %v, want %v", i+1, time.Until(f.scanAt), c.pause)
		}
	}
}

func TestFileThatIsReplacedAfterTheWalkIsNotEntered(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	err = errors.Join(root.WriteFile("a", []byte("for all"), 0o644), root.WriteFile("key", []byte("a private key"), 0o600))
	info, statErr := disk.LstatIn(root, "a")
	if err := errors.Join(err, statErr, root.Rename("key", "a")); err != nil {
		t.Fatal(err)
	}
	s := &scan{ctx: t.Context(), reader: newTestLoop(t, "").newReader(root)}
	if _, err := s.hashFound(&foundFile{place: place{local: "a", info: info}}); !errors.Is(err, report.ErrModified) {
		t.Errorf("hashFound = %v, want ErrModified", err)
	}
}

// A restored backup has files that were deleted long ago. If all files are emptied, the ignore file is among them.
func TestEmptiedFileCountsAlthoughTheIndexHasForgottenIt(t *testing.T) {
	dir := t.TempDir()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	err = errors.Join(root.Mkdir("old", 0o755), root.WriteFile("old/emptied", nil, 0o644), root.WriteFile("old/new", []byte("a key"), 0o644))
	info, statErr := disk.StatIn(root, ".")
	if err := errors.Join(err, statErr); err != nil {
		t.Fatal(err)
	}
	l := newTestLoop(t, dir)
	f := l.store
	f.state.SetLocalFile("old", state.LocalFile{ID: index.Dir})
	f.state.SetLocalFile("old/emptied", state.LocalFile{ID: content.ID{1}, Identity: disk.Identity{Size: 4}})
	s := l.scanner.newScan(t.Context(), root)
	s.mounts.Mounted = map[string]bool{}
	if err := s.walkDir(place{path: ".", local: ".", info: info, whole: true, unsure: true}); err != nil {
		t.Fatal(err)
	}
	if all, _ := s.findDoubts(); all.countLost() != 1 || s.seen.Has("old/new") {
		t.Errorf("doubts = %v, seen = %v; want the emptied file, and that the new one waits", all, s.seen)
	}
}

// A scan of a part would take the old files of another copy for edits, and would hide from later scans that it is another copy.
func TestOtherDirectoryIsScannedAsAWhole(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	info, err := disk.StatIn(root, ".")
	if err != nil {
		t.Fatal(err)
	}
	now := disk.IdentityOf(info).Ino
	for recorded, want := range map[uint64]bool{now: false, now + 1: true} {
		f := newTestLoop(t, "").scanner
		f.schedule.scanPath("a", true)
		f.store.state.SetLocalFile(state.FolderEntry, state.LocalFile{Identity: disk.Identity{Ino: recorded}, DiskMode: 0o755})
		if _, whole := f.newScan(t.Context(), root).scope["."]; whole != want {
			t.Errorf("the directory is %d and was %d: whole = %v, want %v", now, recorded, whole, want)
		}
	}
}

func TestMovedFileDoesNotGetTheModeOfAnotherFile(t *testing.T) {
	own := content.ID{1}
	other := content.ID{2}
	info, err := fs.Stat(fstest.MapFS{"a": {Mode: 0o600}}, "a")
	if err != nil {
		t.Fatal(err)
	}
	l := newTestLoop(t, "")
	l.disk.system = disk.SystemOf("linux")
	s := &scan{scanner: l.scanner, state: l.store.state}
	s.state.Enter("a", index.Version{ID: other, Mode: 0o444}) // of another device, and not on this disk yet
	moved := &foundFile{place: place{path: "a", info: info}, inherited: state.LocalFile{ID: own, Mode: 0o640, DiskMode: 0o600}}
	if mode := s.recordModes(moved, &state.LocalFile{ID: own}); mode != 0o640 {
		t.Errorf("the moved file gets the mode %o, want its own, 640", mode)
	}
}

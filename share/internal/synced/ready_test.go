package synced

import (
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/readings"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// openWithFiles returns a folder with these files, and the identity of the first one.
func openWithFiles(t *testing.T, localsAndTexts ...string) (*os.Root, disk.Identity) {
	sharetest.NeedChangeTimes(t)
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { root.Close() })

	err = root.Mkdir("dir", 0o755)
	for i := 0; i < len(localsAndTexts); i += 2 {
		err = errors.Join(err, root.WriteFile(localsAndTexts[i], []byte(localsAndTexts[i+1]), 0o644))
	}
	info, statErr := disk.LstatIn(root, localsAndTexts[0])
	if err := errors.Join(err, statErr); err != nil {
		t.Fatal(err)
	}
	return root, disk.IdentityOf(info)
}

// runAtAge calls test at the virtual time when a file has this age.
func runAtAge(t *testing.T, file disk.Identity, age time.Duration, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Unix(0, file.Ctime).Add(age)))
		test(t)
	})
}

func TestOnlyNewFilesAtRestAreEnteredWithoutAWalk(t *testing.T) {
	root, found := openWithFiles(t, "dir/file", "a text")
	other := index.Version{ID: content.ID{1}}
	for _, tt := range []struct {
		name   string
		age    time.Duration
		change func(*loop, *readings.File)
		walks  bool
	}{
		{"at rest", time.Minute, func(*loop, *readings.File) {}, false},
		{"just written", time.Second, func(*loop, *readings.File) {}, true},
		{"changed since the walk", time.Minute, func(_ *loop, f *readings.File) { f.Found.Ctime-- }, true},
		{"in use", time.Minute, func(_ *loop, f *readings.File) { f.Err = inuse.ErrInUse }, true},
		{"saved by another device", time.Minute, func(l *loop, _ *readings.File) { l.store.state.Enter("dir/file", other) }, true},
		{"edited", time.Minute, func(l *loop, _ *readings.File) { l.store.state.SetLocalFile("dir/file", state.LocalFile{ID: other.ID}) }, true},
		{"rules are on their way", time.Minute, func(l *loop, _ *readings.File) { l.store.state.Enter(disk.IgnoreFile, other) }, true},
		{"other changes", time.Minute, func(l *loop, _ *readings.File) { l.schedule.scanPath("dir", false) }, true},
	} {
		l := newTestLoop(t, root.Name())
		file := &readings.File{Local: "dir/file", Found: found, Hashed: &catalog.HashedFile{Record: catalog.FileRecord{Identity: found}}}
		tt.change(l, file)
		l.unread.readings.Add(file)
		l.unread.readings.Finish(l.unread.readings.BeginReader(quickFileBytes))

		runAtAge(t, found, tt.age, func(t *testing.T) {
			ready := l.scanner.scheduleReadings(root)
			if walks := l.schedule.willScan("dir/file"); walks != tt.walks || (len(ready) == 0) != tt.walks {
				t.Errorf("%s: %d entries are ready, and walks = %t; want %t", tt.name, len(ready), walks, tt.walks)
			}
		})
	}
}

func TestDatabaseAtRestWaitsForItsJournal(t *testing.T) {
	root, database := openWithFiles(t, "dir/db", string(make([]byte, 1024)), "dir/db-journal", "\xd9\xd5\x05\xf9")
	l := newTestLoop(t, root.Name())
	runAtAge(t, database, time.Hour, func(t *testing.T) {
		if _, err := l.hashFile(t.Context(), root, "dir/db"); !errors.Is(err, inuse.ErrInUse) {
			t.Errorf("hashFile = %v, want ErrInUse", err)
		}
	})
}

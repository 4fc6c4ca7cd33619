package fetch

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestSavedFileIsReadUntilItIsLost(t *testing.T) {
	t.Parallel()
	id := content.Root([]byte("data"))
	for name, c := range map[string]struct {
		change func(s *Seeding, path string) error
		isRead bool
	}{
		"edited":  {func(_ *Seeding, path string) error { return os.WriteFile(path, []byte("mine"), 0o600) }, false},
		"deleted": {func(_ *Seeding, path string) error { return os.Remove(path) }, false},
		"a twin moves": {func(s *Seeding, path string) error {
			return s.MoveFile(id, path+"2", "", "elsewhere", func() error { return nil })
		}, true},
		"its folder moves": {func(s *Seeding, path string) error {
			dir := filepath.Dir(path)
			return s.MoveDir(dir+"2", func() error { return os.Rename(dir, dir+"2") })
		}, true},
	} {
		var all Transfers
		s := all.BeginSeeding(ForCopy, nil, "")
		path := sharetest.WriteFile(t, t.TempDir(), "file", "data")
		s.Add(SavedFile{ID: id, Size: 4, Dir: filepath.Dir(path), Name: "file"})
		open := all.Find(id)
		if err := c.change(s, path); err != nil {
			t.Fatal(err)
		}
		_, err := open.Read(0, new([content.GroupSize]byte))
		if (err == nil) != c.isRead || open.Ended() == c.isRead {
			t.Errorf("%s: Read returns %v, and the file is forgotten: %v", name, err, open.Ended())
		}
	}
}

func TestReadWaitsForARename(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var all Transfers
		s := all.BeginSeeding(ForCopy, nil, "")
		id := content.Root([]byte("data"))
		dir := t.TempDir()
		from := sharetest.WriteFile(t, dir, "staged", "data")
		read := make(chan error, 1)
		s.Add(SavedFile{ID: id, Size: 4, Dir: dir, Name: "staged"})
		err := s.MoveFile(id, from, dir, "placed", func() error {
			err := os.Rename(from, filepath.Join(dir, "placed"))
			go func() {
				_, err := all.Find(id).Read(0, new([content.GroupSize]byte))
				read <- err
			}()
			synctest.Wait()
			return err
		})
		if failed := <-read; err != nil || failed != nil {
			t.Errorf("the rename returns %v, and the read %v", err, failed)
		}
	})
}

func numberedFile(n int, size int64) SavedFile {
	name := fmt.Sprint("holidays/picture ", n)
	return SavedFile{ID: content.Root([]byte(name)), Size: size, Name: name, Entry: name}
}

func TestOldestSavedFilesAreForgotten(t *testing.T) {
	t.Parallel()
	for count, size := range map[int]int64{100_000: 1, 3: 12 << 30} {
		var all Transfers
		seedings := []*Seeding{all.BeginSeeding(ForCopy, nil, ""), all.BeginSeeding(ForSync, nil, "")}
		for n := range count {
			seedings[n%2].Add(numberedFile(n, size))
		}
		seedings[0].Add(numberedFile(count, SizeMax)) // it must not displace the others
		for n, want := range map[int]bool{0: false, count - 1: true, count: false} {
			if got := all.Find(numberedFile(n, size).ID) != nil; got != want {
				t.Errorf("file %d of %d is remembered: %v", n, count, got)
			}
		}
		for _, s := range seedings {
			s.End()
		}
		if all.seededBytes != 0 || len(all.seedings) != 0 {
			t.Errorf("%d bytes remain after the end", all.seededBytes)
		}
	}
}

func TestSyncCopiesNoPrivateDownload(t *testing.T) {
	t.Parallel()
	private := &report.Scope{To: "self"}
	for name, c := range map[string]struct {
		from   *Seeding
		copies bool
	}{
		"a public download":  {&Seeding{Scope: &report.Scope{}}, true},
		"the same folder":    {&Seeding{Scope: private, Purpose: ForSync, Folder: "notes"}, true},
		"another folder":     {&Seeding{Scope: private, Purpose: ForSync, Folder: "taxes"}, false},
		"a private download": {&Seeding{Scope: private}, false},
	} {
		f := &Fetch{Sources: new(SourceSet), Seeding: &Seeding{Purpose: ForSync, Folder: "notes"}}
		if got := f.joinTransfer(&Transfer{Seeding: c.from, scope: c.from.Scope}); got != c.copies {
			t.Errorf("%s is copied: %v", name, got)
		}
	}
}

func BenchmarkAddSavedFile(b *testing.B) {
	s := new(Transfers).BeginSeeding(ForCopy, nil, "")
	var before, after runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	for n := 0; b.Loop(); n++ {
		s.Add(numberedFile(n, 1))
	}
	runtime.GC()
	runtime.ReadMemStats(&after)
	b.ReportMetric((float64(after.HeapAlloc)-float64(before.HeapAlloc))/(1<<20), "MiB")
	s.End()
}

package add

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/local"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// newTestHasher returns the hasher of a user who adds path again, after the share with the key previous.
func newTestHasher(c *catalog.Catalog, path string, previous catalog.Key) *hasher {
	w := watch.New(watch.Config{Catalog: c})
	return &hasher{
		catalog:       c,
		files:         local.New(local.Config{Catalog: c, Watcher: w}),
		watcher:       w,
		progress:      report.NewMeter(nil, report.PhaseHashing),
		previousFiles: new(newPreviousFiles(c, previous, nil, false)),
		gate:          &gate{isTyped: true},
		warner:        &warner{},
		path:          path,
	}
}

func TestHasherReadsNoFileThatAnotherRecordHas(t *testing.T) {
	c := openCatalog(t)
	dir := sharetest.RealPath(t, t.TempDir())
	path := sharetest.WriteFile(t, dir, "song", "la la")
	info, err := disk.Stat(path)
	must(t, err)

	hash := func(wantRead int64) catalog.HashedFile {
		t.Helper()
		hs := newTestHasher(c, path, 0)
		h, err := hs.hashSingleFile(t.Context(), info)
		must(t, err)
		if want := content.Root([]byte("la la")); h.Record.ID != want || hs.hashed.Load() != wantRead {
			t.Errorf("ID %s after %d bytes, want %s after %d", h.Record.ID, hs.hashed.Load(), want, wantRead)
		}
		return h
	}

	h := hash(info.Size())
	h.Record.Identity = disk.IdentityOf(info) // the hasher doubts the times of a file that was written a moment ago
	recordDir(t, c, dir, h)
	hash(0)
}

// Where both times can be set back, Add reads.
func TestAddReadsWhereTimesCanBeSetBack(t *testing.T) {
	c, err := catalog.Open(filepath.Join(t.TempDir(), "catalog.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	path := sharetest.WriteFile(t, t.TempDir(), "song", "title OLD")
	now, err := disk.Identify(path)
	if err != nil {
		t.Fatal(err)
	}
	now.Mtime, now.Ctime = 7e9, 7e9 // as exFAT has it
	r := catalog.Record{Share: report.Share{Path: path, Name: "song", Kind: names.KindFile, ID: content.Root([]byte("title OLD"))}}
	if _, err := c.MakeLive(&r, catalog.HashedFile{Path: path, Record: catalog.FileRecord{ID: r.ID, Identity: now}}); err != nil {
		t.Fatal(err)
	}
	r, _, err = c.ByPath(path)
	if err != nil {
		t.Fatal(err)
	}
	known := func() bool {
		_, ok, err := newTestHasher(c, path, r.Key).findAndVerifyRecord(t.Context(), path, now)
		if err != nil {
			t.Fatal(err)
		}
		return ok
	}
	stands := func() error { // as in a scan, after the system has reported a write
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		_, err = newTestHasher(c, path, r.Key).reuseRecordIfSameData(t.Context(), path, f, now)
		return err
	}
	if err := stands(); !known() || err != nil {
		t.Errorf("an unchanged file is not known (%v)", err)
	}
	sharetest.WriteFile(t, filepath.Dir(path), "song", "title NEW")
	if err := stands(); !errors.Is(err, catalog.ErrChanged) {
		t.Errorf("a scan of the edited file returns %v, want %v", err, catalog.ErrChanged)
	}
	for range 2 { // the second look finds what the first has noted
		if known() {
			t.Error("an edited file whose times were set back is taken for what it was")
		}
	}
}

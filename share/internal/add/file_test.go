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
	w := watch.New(watch.Config{Catalog: c})
	ad := &Adder{Config: Config{Catalog: c, Watcher: w, Files: local.New(local.Config{Catalog: c, Watcher: w})}}
	known := func() bool {
		a := &addJob{adder: ad, path: path, previous: r, previousFiles: newPreviousFiles(c, r.Key, nil, false), progress: report.NewMeter(nil, report.PhaseHashing)}
		_, ok, err := a.findAndVerifyRecord(t.Context(), path, now)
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
		a := &addJob{adder: ad, path: path, previous: r, previousFiles: newPreviousFiles(c, r.Key, nil, false), progress: report.NewMeter(nil, report.PhaseHashing)}
		_, err = a.reuseRecordIfSameData(t.Context(), path, f, now)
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

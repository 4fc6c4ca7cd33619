package add

import (
	"path/filepath"
	"reflect"
	"strconv"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openCatalog(t *testing.T) *catalog.Catalog {
	t.Helper()
	c, err := catalog.Open(filepath.Join(t.TempDir(), "catalog.db"))
	must(t, err)
	t.Cleanup(func() { c.Close() })
	c.DisableSync()
	return c
}

// recordDir enters a shared directory into the catalog, and returns its record.
func recordDir(t *testing.T, c *catalog.Catalog, dir string, files ...catalog.HashedFile) catalog.Record {
	t.Helper()
	s := report.Share{Path: dir, Name: "dir", Kind: names.KindDir, ID: content.Root([]byte(dir))}
	_, err := c.MakeLive(&catalog.Record{Share: s}, files...)
	must(t, err)

	r, _, err := c.ByPath(dir)
	must(t, err)
	return r
}

// describeFile returns a record of a file with this text, which need not exist.
func describeFile(dir, name, text string) catalog.HashedFile {
	record := catalog.FileRecord{ID: content.Root([]byte(text)), Identity: disk.Identity{Size: int64(len(text)), Mtime: 1, Ctime: 2}}
	return catalog.HashedFile{Path: filepath.Join(dir, name), Record: record}
}

func TestRecorderWritesFullBatchesAndStillFindsTheirRecords(t *testing.T) {
	c := openCatalog(t)
	dir := t.TempDir()
	r := recorder{catalog: c, path: dir}
	must(t, r.beginKey())
	for i := range catalog.BatchMax + 1 {
		must(t, r.addToBatch(describeFile(dir, strconv.Itoa(i), "text")))
	}

	for name, wantWritten := range map[string]bool{"0": true, strconv.Itoa(catalog.BatchMax): false} {
		path := filepath.Join(dir, name)
		if _, isWritten, err := c.File(r.key, path); isWritten != wantWritten || err != nil {
			t.Errorf("file %s is written: %t, %v; want %t", name, isWritten, err, wantWritten)
		}
		if _, ok, err := r.findNewRecord(path); !ok || err != nil {
			t.Errorf("findNewRecord(%s) = %t, %v; want its record", name, ok, err)
		}
	}
}

func TestRecorderCollectsOnlyChangesUntilItNeedsANewKey(t *testing.T) {
	c := openCatalog(t)
	dir := t.TempDir()
	same := describeFile(dir, "a", "same")
	edited := describeFile(dir, "c", "new")
	previous := recordDir(t, c, dir, same, describeFile(dir, "b", "deleted"), describeFile(dir, "c", "old"))

	r := recorder{catalog: c, path: dir, previous: &previous}
	stop, err := r.beginDiff()
	defer stop()
	must(t, err)
	must(t, r.addToBatch(same))
	must(t, r.addToBatch(edited))
	if want := []catalog.HashedFile{edited}; r.key != 0 || !reflect.DeepEqual(r.batch, want) {
		t.Fatalf("key %d and batch %v, want no key and %v", r.key, r.batch, want)
	}

	must(t, r.continueUnderNewKey())
	if want := []catalog.HashedFile{edited, same}; r.key == 0 || !reflect.DeepEqual(r.batch, want) {
		t.Errorf("key %d and batch %v, want a new key and %v", r.key, r.batch, want)
	}
}

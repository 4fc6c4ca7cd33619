package catalog

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestRemoveThatIsCutShortGoesOnAtTheNextOpen(t *testing.T) {
	path := filepath.Join(t.TempDir(), "catalog.db")
	c := reopen(t, path)
	var files []HashedFile
	for i := range 2*BatchMax + 1 {
		files = append(files, numberFile(fmt.Sprintf("/a/%d", i), i+1))
	}
	r := putShareOf(t, c, "/a", "a", sharetest.NumberID(1), files...)
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := c.RemoveUntil(ended, r.Key); err != nil {
		t.Fatal(err)
	}
	if _, ok, err := c.ByPath("/a"); ok || err != nil {
		t.Errorf("it is shared still: %v, %v", ok, err)
	}
	if got := bucketSizes(t, c)["files"]; got != BatchMax+1 {
		t.Errorf("%d files are left, want all but one batch", got)
	}
	c.Close()
	if got := bucketSizes(t, reopen(t, path)); len(got) != 0 {
		t.Errorf("left after the next start: %v", got)
	}
}

// TestRemovalOfALargeShareWritesFewPages removes a share whose content IDs are spread over the whole bucket
// "contents". It must not write most pages of that bucket in each transaction.
func TestRemovalOfALargeShareWritesFewPages(t *testing.T) {
	testset.Long(t, "stores 40 batches of files")
	t.Parallel()
	c := newCatalog(t)
	c.DisableSync() // pages are counted, not the time
	filesOf := func(dir string, count int) (files []HashedFile) {
		for i := range count {
			path := fmt.Sprintf("%s/%06d", dir, i)
			f := numberFile(path, i)
			f.Record.ID = content.Root([]byte(path))
			files = append(files, f)
		}
		return files
	}
	small := filesOf("/small", BatchMax+1)
	few := putShareOf(t, c, "/small", "small", sharetest.NumberID(1), small...)
	before := bucketSizes(t, c)
	pages := func() int64 {
		stats := c.db.Stats().TxStats
		return stats.GetPageCount()
	}
	begun := pages()
	many := putShareOf(t, c, "/large", "large", sharetest.NumberID(2), filesOf("/large", 40*BatchMax)...)
	added := pages() - begun
	if err := c.Remove(many.Key); err != nil {
		t.Fatal(err)
	}
	if removed := pages() - begun - added; removed > added/5 {
		t.Errorf("the removal has written %d pages, and adding %d", removed, added)
	}
	if got := bucketSizes(t, c); !cmp.Equal(got, before) {
		t.Errorf("left after the removal: %v, want %v", got, before)
	}
	for _, f := range small {
		if held, _, err := c.Files(f.Record.ID); err != nil || len(held) != 1 {
			t.Fatalf("%s of the other share: %d files, %v", f.Path, len(held), err)
		}
	}
	putShareOf(t, c, "/large", "large", sharetest.NumberID(2), filesOf("/large", 60*BatchMax)...)
	if err := c.Remove(few.Key); err != nil { // its entries are too few to read the whole bucket
		t.Fatal(err)
	}
	if got := bucketSizes(t, c); got["contents"] != 60*BatchMax || got["files"] != 60*BatchMax {
		t.Errorf("left after the removal of the small share: %v", got)
	}
}

// TestRemovalOfLargeFilesIsSplit removes files with outboards, each of which is on another page.
func TestRemovalOfLargeFilesIsSplit(t *testing.T) {
	c := newCatalog(t)
	c.DisableSync()
	var files []HashedFile
	for i := range 5 * BatchMax {
		files = append(files, largeFile(fmt.Sprintf("/dir/%06d", i), i, 2*content.GroupSize))
	}
	r := putShareOf(t, c, "/dir", "dir", sharetest.NumberID(1), files...)
	before, err := c.CountWrites()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Remove(r.Key); err != nil {
		t.Fatal(err)
	}
	if after, err := c.CountWrites(); err != nil || after-before < 5 {
		t.Errorf("%d outboards are removed in %d transactions, %v", len(files), after-before, err)
	}
	if got := bucketSizes(t, c); len(got) != 0 {
		t.Errorf("left after the removal: %v", got)
	}
}

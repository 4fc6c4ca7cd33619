package catalog

import (
	"fmt"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestHoldersHaveEveryShareAndFile(t *testing.T) {
	c := newCatalog(t)
	id := sharetest.NumberID(1)
	const shareCount, copies = 70, 40
	var same []HashedFile
	for i := range copies {
		same = append(same, numberFile(fmt.Sprintf("/dir/%03d", i), 1))
	}
	putShareOf(t, c, "/dir", "dir", sharetest.NumberID(2), same...)
	half, err := c.Begin("/half")
	if err != nil {
		t.Fatal(err)
	}
	if err := c.PutFiles(half, []HashedFile{numberFile("/half/a", 1)}); err != nil {
		t.Fatal(err)
	}
	var last Record
	for i := range shareCount - 1 {
		path := fmt.Sprintf("/%d", i)
		last = putShareOf(t, c, path, "one", id, numberFile(path, 1))
	}

	h, err := c.SharesWith(id)
	if err != nil || len(h.Shares) != shareCount || len(h.Files) != shareCount {
		t.Fatalf("%d shares, %d files, %v; want %d of each", len(h.Shares), len(h.Files), err, shareCount)
	}
	for i, f := range h.Files {
		if f.Share != h.Shares[i].Key {
			t.Errorf("file %s stands beside share %s", f.Path, h.Shares[i].Path)
		}
	}
	if got := len(slices.Collect(h.FilesIn(0))); got != copies {
		t.Errorf("the directory yields %d files, want %d", got, copies)
	}

	rest := h.Without(func(_ Record, f File) bool { return f.Path != "/dir/030" && f.Path != "/dir/039" })
	if len(rest.Shares) != 1 {
		t.Fatalf("%d shares remain, want the directory", len(rest.Shares))
	}
	if got := slices.Collect(rest.FilesIn(0)); len(got) != 2 || got[0].Path != "/dir/030" || got[1].Path != "/dir/039" {
		t.Errorf("%d files remain, want /dir/030 and /dir/039", len(got))
	}

	isLast := func(r Record) bool { return r.Key == last.Key }
	if found, err := c.HasDigestPrefix(id[:8], isLast); !found || err != nil {
		t.Errorf("HasDigestPrefix = %v, %v for the last share, want true", found, err)
	}
}

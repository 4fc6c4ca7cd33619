package saving

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func TestLargeDownloadLeavesTheCache(t *testing.T) {
	p := openFilm(t)
	if _, err := p.Prepare(1<<20, nil); err != nil {
		t.Fatal(err)
	}
	if p.shouldDropCache(time.Now()) {
		t.Error("a download of 1 MiB is removed from the cache")
	}
	p.uncached = true
	if !p.shouldDropCache(time.Now()) {
		t.Error("a large download stays in the cache")
	}
	f, err := p.Reopen()
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.ReadAt(make([]byte, 1), 0); err != nil {
		t.Fatal(err)
	}
	if p.shouldDropCache(time.Now()) {
		t.Error("a download from which others read is removed from the cache")
	}
	if !p.shouldDropCache(time.Now().Add(2 * cachedAfterRead)) {
		t.Error("a large download stays in the cache long after the last read")
	}
	if disk.FillsCache(1 << 20) {
		t.Error("1 MiB is taken for more than a quarter of the memory")
	}
}

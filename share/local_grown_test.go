package share

import (
	"os"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/tests/sharetest"
)

// If each new line of a large log gave a new version, no version would last long enough to be downloaded.
func TestRescanLeavesALargeFileThatGrowsForAWhile(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	log := sharetest.WriteFile(t, dir, "log", string(sharetest.Bytes(60*(128<<10), "log")))
	first := addTo(t, l, dir, AddOptions{Watch: true})
	for _, row := range []struct {
		mtime     time.Time
		published bool
	}{{time.Now(), false}, {time.Now().Add(-2 * (10 * time.Second)), true}} {
		sharetest.Append(t, log, "one more line\n")
		if err := os.Chtimes(log, row.mtime, row.mtime); err != nil {
			t.Fatal(err)
		}
		change, err := l.rescan(t.Context(), dir, nil)
		if err != nil || change.News != row.published || change.Again > 0 == row.published || (change.Share.ID != first.ID) != row.published {
			t.Errorf("last written %v ago: published %v, %+v, %v", time.Since(row.mtime), change.News, change, err)
		}
	}
}

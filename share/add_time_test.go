package share

import (
	"os"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestRescanPublishesANewTimeOfASingleFile(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	path := sharetest.WriteFile(t, t.TempDir(), "scan.pdf", "scan")
	addTo(t, l, path, AddOptions{Watch: true})

	touched := time.Unix(1e9, 0)
	if err := os.Chtimes(path, touched, touched); err != nil {
		t.Fatal(err)
	}
	for range l.List(t.Context()) { // records the new time, so that the scan finds the file unchanged
	}

	change, err := l.rescan(t.Context(), path, nil)
	if err != nil || change.Share.Mtime != touched.UnixNano() {
		t.Errorf("the scan has published the time %d, %v; want %d", change.Share.Mtime, err, touched.UnixNano())
	}
}

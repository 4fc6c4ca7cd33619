package state

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

var fileCount = flag.Int("files", 20_000, "of TestLoadedStateIsSmall")

func TestLoadedStateIsSmall(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	s := New()
	j := &Journal{Name: "journal"}
	for i := range *fileCount {
		p := names.Path(fmt.Sprintf("photos/%d/%d.jpg", i/50, i))
		id := content.ID{1}
		s.Enter(p, index.Version{ID: id, Size: 500, Mode: 0o644, Time: 1e18, By: "ann"})
		s.SetLocalFile(p, LocalFile{ID: id, Identity: disk.Identity{Dev: 1, Ino: uint64(i), Size: 500, Mtime: 1e18, Ctime: 1e18}, Mode: 0o644, DiskMode: 0o644})
	}
	if err := j.StoreState(root, "folder", s); err != nil {
		t.Fatal(err)
	}
	measureHeap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	before := measureHeap()
	s = j.LoadState(root, "folder")
	each := (measureHeap() - before) / *fileCount
	t.Logf("%d bytes for each file", each)
	if each > 450 || s.Len() != *fileCount {
		t.Errorf("%d versions take %d bytes each, want at most 450", s.Len(), each)
	}
}

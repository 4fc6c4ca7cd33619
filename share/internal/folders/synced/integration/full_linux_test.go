package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/internal/tests/sharetest"
)

func TestFreeNeedsNoRoom(t *testing.T) {
	t.Parallel()
	small := sharetest.MountSmall(t, "16")
	files := with(filler, nil)
	dirs := []string{"first", "second", "restarted"}
	for _, dir := range dirs {
		for i := range 20 { // more than fit into the last block of the journal
			files[fmt.Sprint(dir, "/", i)] = fmt.Sprint(dir, i)
		}
	}
	ann := newDevice(t, "ann", files)
	bob := &device{t: t, name: "bob", home: filepath.Join(small, "home"), dir: filepath.Join(small, "notes")}
	bob.start()
	bob.join(ann, share.SyncOptions{})
	awaitFiles(t, files, ann, bob)
	for _, dir := range dirs {
		if dir == "restarted" {
			bob.stop()
		}
		must(t, os.Rename(sharetest.FillDisk(t, small), filepath.Join(small, dir)))
		if dir == "restarted" {
			bob.start()
			bob.awaitStatus("ann", func(s share.Synced) bool { return s.Devices[0].Online })
		}
		if r := bob.free(dir, share.ChooseOptions{}); r.Freed != 20 {
			t.Fatalf("%d files of %s were freed, want 20: %+v", r.Freed, dir, r)
		}
	}
}

package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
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

func TestDeviceKnowsThatAnotherHasNoRoom(t *testing.T) {
	t.Parallel()
	small := sharetest.MountSmall(t, "16")
	ann := newDevice(t, "ann", filler)
	nas := &device{t: t, name: "nas", home: t.TempDir(), dir: filepath.Join(small, "notes")}
	nas.start()
	nas.join(ann, share.SyncOptions{})
	awaitFiles(t, filler, ann, nas)

	ann.write(tree{"film": string(sharetest.Bytes(20<<20, "film"))})
	s := ann.awaitStatus("the cause", func(s share.Synced) bool { return s.Devices[0].Failure == report.SyncNoSpace })
	if s.IsUpToDate() {
		t.Errorf("the folder is up to date: %+v", s)
	}

	must(t, os.Remove(filepath.Join(ann.dir, "film")))
	ann.awaitStatus("the end of the problem", func(s share.Synced) bool { return s.IsUpToDate() && s.Devices[0].Failure == "" })
}

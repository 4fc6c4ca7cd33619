package integration

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// The directory is synced first, as earlier versions did with bind mounts.
func TestFilesOfAMissingBindMountStay(t *testing.T) {
	t.Parallel()
	files := with(filler, tree{"photos/1.jpg": "wedding"})
	ann, bob := startPair(t, files)
	ann.stop()
	elsewhere := ann.dir + "-photos"
	must(t, os.Rename(ann.path("photos"), elsewhere))
	must(t, os.Mkdir(ann.path("photos"), 0o777))
	if err := unix.Mount(elsewhere, ann.path("photos"), "", unix.MS_BIND, ""); err != nil {
		t.Skipf("needs the right to mount: %v", err)
	}
	defer unix.Unmount(ann.path("photos"), unix.MNT_DETACH)
	ann.start()
	ann.awaitProblem("photos", "entry.other_disk")
	ann.stop()
	must(t, unix.Unmount(ann.path("photos"), unix.MNT_DETACH))
	ann.start()
	ann.awaitProblem("photos", "entry.unmounted")
	ann.write(tree{"sign": "1"})
	awaitFiles(t, with(files, tree{"sign": "1"}), bob)

	ann.remove("photos")
	awaitFiles(t, with(filler, tree{"sign": "1"}), ann, bob)
}

package placing

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/disk"
)

func TestFilesDoNotFollowADirectoryThatLeavesTheFolder(t *testing.T) {
	b, outside := openTestBatch(t), filepath.Join(t.TempDir(), "trash")
	b.ModeOfDir = func(string) fs.FileMode { return 0o700 }
	must(t, b.Root.MkdirAll(stagingPath, 0o700))
	place := func(local string) error {
		target := &Target{Local: local}
		must(t, b.Root.WriteFile(path.Join(stagingPath, stagedName(target)), nil, 0o600))
		return b.PlaceStaged(t.Context(), Staged{Target: target}, target)
	}
	must(t, place("dir/1"))
	must(t, os.Rename(filepath.Join(b.Root.Name(), "dir"), outside))
	for _, local := range []string{"dir/2", "dir/3"} {
		err := place(local)
		if _, missing := b.Root.Lstat(local); (err == nil) != (missing == nil) {
			t.Errorf("placing %s: %v, but in the folder: %v", local, err, missing)
		}
	}
	if !disk.IsGone(filepath.Join(outside, "3")) { // dir/2 stands for the file that is on its way in that moment
		t.Error("a later file has followed the directory")
	}
}

package placing

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

func TestFilesDoNotFollowADirectoryThatLeavesTheFolder(t *testing.T) {
	b := openTestBatch(t)
	outside := filepath.Join(t.TempDir(), "trash")
	b.ModeOfDir = func(string) fs.FileMode { return 0o700 }
	must(t, b.Root.MkdirAll(stagingPath, 0o700))
	place := func(local string) error {
		target := &Target{Local: local}
		must(t, b.Root.WriteFile(path.Join(stagingPath, stagedName(target)), nil, 0o600))
		return b.PlaceStaged(t.Context(), Staged{Target: target}, target)
	}
	must(t, place("dir/1"))
	must(t, os.Rename(filepath.Join(b.Root.Name(), "dir"), outside))
	err := place("dir/2")
	if !disk.IsGone(filepath.Join(outside, "2")) {
		t.Errorf("the next file has followed the directory; error: %v", err)
	}
}

func TestFileWithTheRightTimeStillGetsItsMode(t *testing.T) {
	b := openTestBatch(t)
	saved := time.Unix(1_700_000_000, 0)
	for want, target := range map[fs.FileMode]*Target{
		0o644: {},
		0o600: {Attrs: disk.Attrs{Mode: 0o600}},
		0o755: {Entry: names.Entry{Executable: true}},
		0o444: {ReadOnly: true},
	} {
		name := want.String()
		target.Attrs.Path = "a"
		target.Attrs.Mtime = saved.UnixNano()
		must(t, errors.Join(b.Root.WriteFile(name, nil, 0o600), b.Root.Chmod(name, 0o644), b.Root.Chtimes(name, saved, saved)))
		_, err := b.applyAttrs(name, target, nil, nil)
		must(t, err)
		info, err := b.Root.Stat(name)
		must(t, err)
		if info.Mode() != want || target.Mode != want {
			t.Errorf("the file has the mode %v, and its target %v; want %v", info.Mode(), target.Mode, want)
		}
	}
}

func TestReplacedDirectoryDoesNotEndTheUpdate(t *testing.T) {
	b := openTestBatch(t)
	must(t, b.Root.Symlink(t.TempDir(), "link"))
	must(t, b.Root.WriteFile("file", nil, 0o600))
	must(t, syscall.Mkfifo(filepath.Join(b.Root.Name(), "fifo"), 0o600))
	for _, dir := range []string{"link", "link/below", "file", "file/below", "fifo", "missing"} {
		b.MarkChanged(dir)
		if err := b.SyncDirs(); err != nil {
			t.Fatalf("%s: %v", dir, err)
		}
	}
}

package integration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
	"golang.org/x/sys/unix"
)

// A program may write to a mapped file again without changing any of its times. The result of Add must be
// right all the same.
func TestAddSeesWritesThroughAMapping(t *testing.T) {
	testset.Long(t, "Add waits ten seconds for the writer")
	t.Parallel()
	sharetest.NeedVisibleWriters(t)
	l := librarytest.Open(t, share.Config{})
	path := sharetest.WriteFile(t, t.TempDir(), "db", "one")
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	pages, err := unix.Mmap(int(f.Fd()), 0, 3, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	if err != nil {
		t.Skipf("no mappings here: %v", err)
	}
	f.Close()
	copy(pages, "two")
	time.Sleep(2 * disk.ClockTick) // so that a write by a system call would change the times
	librarytest.Add(t, l, path, share.AddOptions{})
	copy(pages, "six")
	if err := unix.Munmap(pages); err != nil {
		t.Fatal(err)
	}
	if s := librarytest.Add(t, l, path, share.AddOptions{}); s.ID != content.Root([]byte("six")) {
		t.Errorf("it is shared as %s, want %s", s.ID, content.Root([]byte("six")))
	}
	f, err = os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if disk.HasWriter(f) {
		t.Error("the file is said to be open for writing still")
	}
}

// The user learns that a file is still being copied when it is shared.
func TestAddWarnsOfWriters(t *testing.T) {
	testset.Long(t, "Add waits ten seconds for the writer")
	t.Parallel()
	sharetest.NeedVisibleWriters(t)
	l := librarytest.Open(t, share.Config{})
	path := filepath.Join(t.TempDir(), "film.mp4")
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteString("half"); err != nil {
		t.Fatal(err)
	}
	var warnings []string
	s := librarytest.Add(t, l, path, share.AddOptions{Warn: func(text string) { warnings = append(warnings, text) }})
	if len(warnings) != 1 || !strings.Contains(warnings[0], "is unfinished") || len(s.Unfinished) != 1 {
		t.Errorf("the warnings are %q, and the unfinished files %q", warnings, s.Unfinished)
	}
}

package disk

import (
	"errors"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// openTestFile makes the file "file" in a new directory, and opens both for reading.
func openTestFile(t *testing.T) (root *os.Root, f *os.File) {
	dir := t.TempDir()
	f, err := osfile.Open(sharetest.WriteFile(t, dir, "file", "old"))
	if err == nil {
		root, err = os.OpenRoot(dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close(); root.Close() })
	return root, f
}

func TestEveryStatGivesTheSameIdentity(t *testing.T) {
	root, f := openTestFile(t)
	want, err := IdentifyOpen(f)
	if err != nil || want.Ino == 0 || want.Ctime == 0 {
		t.Fatalf("IdentifyOpen = %+v, %v; want a number and a ctime", want, err)
	}
	check := func(info os.FileInfo, err error) {
		t.Helper()
		if err != nil || IdentityOf(info) != want || info.Name() != "file" {
			t.Errorf("got %+v, %v; want %+v", info, err, want)
		}
	}
	check(Stat(f.Name()))
	check(Lstat(f.Name()))
	check(StatIn(root, "file"))
	check(LstatIn(root, "file"))
	if info, err := StatIn(root, "."); err != nil || !info.IsDir() || IdentityOf(info).Ino == 0 {
		t.Errorf("StatIn of a directory = %+v, %v; want a directory with a number", info, err)
	}
}

func TestEditThatKeepsSizeAndTimeChangesTheIdentity(t *testing.T) {
	root, f := openTestFile(t)
	info, err := StatOpen(f)
	if err != nil {
		t.Fatal(err)
	}
	was := IdentityOf(info)
	for now, try := was, 0; now == was; try++ { // the first edits may fall into the same tick of the clock
		err := errors.Join(root.WriteFile("file", []byte("new"), 0o666), root.Chtimes("file", info.ModTime(), info.ModTime()))
		now, _ = Identify(f.Name())
		if err != nil || now.Mtime != was.Mtime || try == 100_000 {
			t.Fatalf("after %d edits %+v, %v; before %+v", try, now, err, was)
		}
	}
}

func TestIdentityOfEarlierVersionsOnWindowsIsComparedBySizeAndTime(t *testing.T) {
	now := Identity{Dev: 1, Ino: 2, Size: 3, Mtime: 4, Ctime: 5}
	for was, want := range map[Identity]bool{
		{Size: 3, Mtime: 4}:                      true,
		{Size: 3, Mtime: 4, Ctime: CtimeUnknown}: true,
		{Size: 3, Mtime: 4, Ctime: CtimeDoubted}: false,
		{Size: 3, Mtime: 9}:                      false,
	} {
		if got := now.Like(was) == was; got != want || was.SameVersion(now) {
			t.Errorf("%+v is like %+v: %v, want %v; it must never be the same version", now, was, got, want)
		}
	}
}

func TestWriterIsDetected(t *testing.T) {
	sharetest.NeedVisibleWriters(t)
	root, f := openTestFile(t)
	if HasWriter(f) {
		t.Error("a reader counts as a writer")
	}
	writer, err := root.OpenFile("file", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	if !HasWriter(f) {
		t.Error("a writer is not detected")
	}
}

func TestSpaceIsChecked(t *testing.T) {
	root, f := openTestFile(t)
	dir, err := root.Open(".")
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	for _, f := range []*os.File{f, dir} {
		if little, much := CheckSpace(f, 1), CheckSpace(f, math.MaxInt64/2); little != nil || !errors.Is(much, report.ErrNoSpace) {
			t.Errorf("%s: CheckSpace = %v for a byte, and %v for 4 EiB", f.Name(), little, much)
		}
	}
	if err := CheckSpace(f, math.MaxInt64/2); err == nil || !strings.Contains(err.Error(), "are free beyond a reserve of 1048576") {
		t.Errorf("CheckSpace = %v, want an error that names the reserve", err)
	}
}

func TestReadOnlyDirectoryIsRemoved(t *testing.T) {
	root, _ := openTestFile(t)
	dir := filepath.Join(root.Name(), "icon")
	if err := errors.Join(os.Mkdir(dir, 0o777), os.Chmod(dir, 0o555), RemoveDir(root, "icon")); err != nil || !IsGone(dir) {
		t.Errorf("the directory stays: %v", err)
	}
}

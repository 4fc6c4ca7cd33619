package integration

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/tests/librarytest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestLetterCaseIsASpelling(t *testing.T) {
	t.Parallel()
	dir := sharetest.MountImage(t, "mkfs.exfat", "mount.exfat-fuse")
	sharetest.MakeFiles(t, dir, "Documents/team/site/index", "Documents/team/site/server.key")
	sharetest.WriteFile(t, dir, "Documents/team/.p2pignore", "*.key\n")
	l := librarytest.Open(t, share.Config{})
	first := librarytest.Add(t, l, filepath.Join(dir, "DOCUMENTS/team"), share.AddOptions{})

	if site := librarytest.Add(t, l, filepath.Join(dir, "documents/Team/site"), share.AddOptions{}); site.Files != 1 {
		t.Errorf("site has %d files, want only the index", site.Files)
	}
	if again := librarytest.Add(t, l, filepath.Join(dir, "Documents/TEAM"), share.AddOptions{}); again.Path != first.Path {
		t.Errorf("a second share at %s, want only %s", again.Path, first.Path)
	}

	file := librarytest.Add(t, l, sharetest.WriteFile(t, dir, "brief.txt", "one"), share.AddOptions{})
	if again := librarytest.Add(t, l, filepath.Join(dir, "Brief.txt"), share.AddOptions{}); again.Path != file.Path {
		t.Errorf("the file is shared again, at %s", again.Path)
	}
}

func TestFolderIsRecognizedWithoutCreationTimes(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(sharetest.MountImage(t, "mkfs.ext4 -q -I 128", "mount"), "pics")
	sharetest.MakeFiles(t, dir, "album/beach", "album/scan.raw")
	l := librarytest.Open(t, share.Config{})
	inner := librarytest.Add(t, l, filepath.Join(dir, "album"), share.AddOptions{Exclude: []string{"*.raw"}})
	librarytest.Add(t, l, dir, share.AddOptions{})

	renamed := filepath.Join(dir, "Rome")
	if err := os.Rename(inner.Path, renamed); err != nil {
		t.Fatal(err)
	}
	if _, err := l.Remove(t.Context(), inner.Path); err != nil {
		t.Fatal(err)
	}
	if s, _, err := l.Refresh(t.Context(), dir); err != nil || s.Files != 1 {
		t.Errorf("after the rename: %d files, %v; want only the beach", s.Files, err)
	}

	if err := os.RemoveAll(renamed); err != nil {
		t.Fatal(err)
	}
	sharetest.MakeFiles(t, dir, "unrelated/other.raw") // ext4 gives it the number of the deleted folder
	if s, _, err := l.Refresh(t.Context(), dir); err != nil || s.Files != 1 {
		t.Errorf("with an unrelated folder: %d files, %v; want its file", s.Files, err)
	}
}

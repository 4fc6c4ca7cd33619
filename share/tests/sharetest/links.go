package sharetest

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// NeedLinks skips the test unless symbolic links can be made and read.
func NeedLinks(t *testing.T) {
	t.Helper()
	link := filepath.Join(t.TempDir(), "link")
	Symlink(t, "target", link)
	if target, err := os.Readlink(link); err != nil || target != "target" {
		t.Skipf("symbolic links can't be read here: %v", err)
	}
}

// WriteLinked adds files and links to dir. They are described by a text such as "v2/a=1 current>v2". Each replaces what is at
// its path. A link must follow its target, because Windows has two kinds of links.
func WriteLinked(t *testing.T, dir, text string) {
	t.Helper()
	for item := range strings.FieldsSeq(text) {
		at := strings.IndexAny(item, "=>")
		path := filepath.Join(dir, filepath.FromSlash(item[:at]))
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}

		if item[at] == '>' {
			Symlink(t, filepath.FromSlash(item[at+1:]), path)
		} else if err := os.WriteFile(path, []byte(item[at+1:]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// MustHaveLinked checks that dir has exactly the files and links of such a text, in the order of a walk. It ignores old versions
// in subdirectories of dir.
func MustHaveLinked(t *testing.T, dir, want string) {
	t.Helper()
	var items []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case name == ".p2pshare-old":
			return fs.SkipDir
		case err != nil || d.IsDir():
			return err
		case d.Type()&fs.ModeSymlink != 0:
			target, err := os.Readlink(filepath.Join(dir, name))
			items = append(items, name+">"+filepath.ToSlash(target))
			return err
		}
		data, err := os.ReadFile(filepath.Join(dir, name))
		items = append(items, name+"="+string(data))
		return err
	})
	if got := strings.Join(items, " "); err != nil || got != want {
		t.Errorf("%s has %q, %v; want %q", filepath.Base(dir), got, err, want)
	}
}

// RealPath resolves the symbolic links in a path, as follow and sync do before they record a directory.
func RealPath(t testing.TB, path string) string {
	t.Helper()
	resolved, err := filepath.EvalSymlinks(path)
	if err != nil {
		t.Fatal(err)
	}
	return resolved
}

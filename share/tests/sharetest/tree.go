package sharetest

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
)

// ReadTree returns what is below dir: the content of each file, and "/" for each empty directory.
func ReadTree(t *testing.T, dir string) map[string]string {
	t.Helper()
	tree := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(dir, path)
		if d.IsDir() {
			entries, err := os.ReadDir(path)
			if err == nil && len(entries) == 0 {
				tree[filepath.ToSlash(rel)] = "/"
			}
			return err
		}
		data, err := os.ReadFile(path)
		tree[filepath.ToSlash(rel)] = string(data)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

// MakeTree writes a directory with typical difficulties: Unicode names, empty files, empty directories, names
// that sort around '/'.
func MakeTree(t *testing.T, parent, name string, files int) string {
	t.Helper()
	dir := filepath.Join(parent, name)
	for i := range files {
		WriteBelow(t, filepath.Join(dir, fmt.Sprintf("d%d/naïve файл %d 日本.txt", i%10, i)), Bytes(i*7, fmt.Sprint(i)))
	}
	WriteBelow(t, filepath.Join(dir, "a.txt"), []byte("before a/"))
	WriteBelow(t, filepath.Join(dir, "a/b.txt"), []byte("inside a/"))
	WriteBelow(t, filepath.Join(dir, "a-b/c"), nil)
	WriteBelow(t, filepath.Join(dir, "big.bin"), Bytes(700_000, "big"))
	for _, d := range []string{"empty", "a0/deep/empty", "a!"} {
		if err := os.MkdirAll(filepath.Join(dir, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func SameTree(t *testing.T, got, want string) bool {
	t.Helper()
	if _, err := os.Stat(got); err != nil {
		return false
	}
	have := ReadTree(t, got)
	for path, data := range ReadTree(t, want) {
		if have[path] != data {
			return false
		}
	}
	return true
}

// WriteBelow writes a file, and creates missing parent directories.
func WriteBelow(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o644); err != nil {
		t.Fatal(err)
	}
}

// ListingLine returns a line of a listing for a file with any path, also an invalid one.
func ListingLine(path string) string {
	return `{"path":"` + path + `","kind":"file","id":"` + content.Root([]byte("x")).String() + `","size":1}` + "\n"
}

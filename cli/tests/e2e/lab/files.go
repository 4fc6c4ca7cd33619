package lab

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Sizes in bytes.
const (
	KiB        = 1 << 10
	MiB        = 1 << 20
	GiB        = 1 << 30
	ChunkGroup = 256 * KiB
)

// WriteRandom writes size bytes that depend only on seed.
func WriteRandom(t testing.TB, path string, size int64, seed string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	f, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := io.CopyN(f, rand.NewChaCha8(sha256.Sum256([]byte(seed))), size); err != nil {
		t.Fatal(err)
	}
}

// WriteTree creates a directory with n files with Unicode names, some of them empty, and with empty
// directories.
func WriteTree(t testing.TB, root string, n int) {
	t.Helper()
	names := []string{"naïve", "файл", "日本語", "emoji 🎈", "a b", "-rf", "it's \"quoted\"", "ﬁ", "é"}
	for i := range n {
		name := fmt.Sprintf("d%d/%s/%s %d.txt", i%13, names[i%len(names)], names[(i/7)%len(names)], i)
		size := int64(i * 37 % 5000)
		if i%50 == 0 {
			size = 0
		}
		WriteRandom(t, filepath.Join(root, filepath.FromSlash(name)), size, name)
	}
	for _, d := range []string{"empty", "d1/empty", "deep/er/empty"} {
		if err := os.MkdirAll(filepath.Join(root, d), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

// Exists reports whether there is a file, a directory or a link at path.
func Exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// CheckSame fails the test if two files or two directories differ.
func CheckSame(t testing.TB, want, got string) {
	t.Helper()
	if info, err := os.Stat(want); err == nil && info.IsDir() {
		CheckSameTree(t, want, got)
		return
	}
	CheckSameFile(t, want, got)
}

// CheckSameTree fails the test if two directories differ. It compares names and sizes, and also the content if
// diff is installed.
func CheckSameTree(t testing.TB, want, got string) {
	t.Helper()
	list := func(root string) string {
		var b strings.Builder
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			rel, _ := filepath.Rel(root, path)
			info, err := d.Info()
			if err == nil && !d.IsDir() {
				fmt.Fprintf(&b, "%s %d\n", rel, info.Size())
			} else if err == nil {
				fmt.Fprintf(&b, "%s/\n", rel)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return b.String()
	}
	if w, g := list(want), list(got); w != g {
		t.Errorf("trees differ: %d bytes of listing in %s, %d in %s", len(w), want, len(g), got)
	}
	if _, err := exec.LookPath("diff"); err != nil {
		return
	}
	if out, err := exec.Command("diff", "-r", want, got).CombinedOutput(); err != nil {
		t.Errorf("diff -r: %v\n%.2000s", err, out)
	}
}

// CheckSameFile fails the test if two files differ.
func CheckSameFile(t testing.TB, want, got string) {
	t.Helper()
	if !HaveSameContent(t, want, got) {
		t.Errorf("%s and %s differ", want, got)
	}
}

// HaveSameContent reports whether two files have the same content.
func HaveSameContent(t testing.TB, want, got string) bool {
	t.Helper()
	a, err := os.Open(want)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	b, err := os.Open(got)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	read := func(f *os.File, into []byte) []byte {
		n, err := io.ReadFull(f, into)
		if err != nil && err != io.EOF && err != io.ErrUnexpectedEOF {
			t.Fatal(err)
		}
		return into[:n]
	}
	for x, y := make([]byte, 64*KiB), make([]byte, 64*KiB); len(x) > 0; {
		x, y = read(a, x), read(b, y)
		if !bytes.Equal(x, y) {
			return false
		}
	}
	return true
}

// OldVersions is the directory of a followed directory that has the replaced and removed files.
const OldVersions = ".p2pshare-old"

// Sums maps paths to SHA-256 sums.
type Sums map[string][sha256.Size]byte

// ReadSums reads the files below dir. It leaves out files that disappear in the meantime.
func ReadSums(t testing.TB, dir string) Sums {
	t.Helper()
	files := Sums{}
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && strings.HasPrefix(d.Name(), ".Probe-") {
			return nil // empty; a killed daemon may leave it, and removes it later
		}
		if err == nil && d.Name() == ".journal" && filepath.Base(filepath.Dir(path)) == ".p2pshare-old" {
			return nil // describes the saved files; see package follow
		}
		if err == nil && d.Type().IsRegular() {
			var data []byte
			data, err = os.ReadFile(path)
			if err == nil {
				rel, _ := filepath.Rel(dir, path)
				files[rel] = sha256.Sum256(data)
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// DifferentFiles returns the sorted paths of the files that are not the same in a and b.
func DifferentFiles(a, b Sums) []string {
	paths := map[string]bool{}
	for path, sum := range a {
		if other, ok := b[path]; !ok || other != sum {
			paths[path] = true
		}
	}
	for path := range b {
		if _, ok := a[path]; !ok {
			paths[path] = true
		}
	}
	return slices.Sorted(maps.Keys(paths))
}

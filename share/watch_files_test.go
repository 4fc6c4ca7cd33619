package share

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestScanOfSingleFiles changes files of a watched directory, and scans only these. The result must be the same as
// that of a new share, also in the catalog.
func TestScanOfSingleFiles(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("no modes and hard links")
	}
	l := openLibrary(t, Config{})
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, filepath.FromSlash(name)) }
	write := func(name, data string) error { return os.WriteFile(at(name), []byte(data), 0o644) }
	for i := range 400 {
		sharetest.WriteFile(t, dir, fmt.Sprintf("many/%d.txt", i), fmt.Sprint(i))
	}
	for _, name := range []string{"a", "a.txt", "sub/b", "private/c", "z"} {
		sharetest.WriteFile(t, dir, name, name)
	}
	large := sharetest.Bytes(1<<20, "large")
	if err := errors.Join(os.Chmod(at("private"), 0o700), os.Mkdir(at("empty"), 0o755), os.Link(at("z"), at("linked")), write("large", string(large))); err != nil {
		t.Fatal(err)
	}
	addTo(t, l, dir, AddOptions{Watch: true})
	first, _, err := l.catalog.ByPath(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		name  string
		files []string
		do    func() error
	}{
		{"edit", []string{"many/7.txt"}, func() error { return write("many/7.txt", "edited") }},
		{"create", []string{"many/7.txt.new", "a0"}, func() error { return errors.Join(write("many/7.txt.new", "new"), write("a0", "a0")) }},
		{"delete", []string{"many/7.txt", "many/8.txt"}, func() error { return errors.Join(os.Remove(at("many/7.txt")), os.Remove(at("many/8.txt"))) }},
		{"move a large file", []string{"large", "sub/large"}, func() error { return os.Rename(at("large"), at("sub/large")) }},
		{"copy its content", []string{"copy", "sub/large"}, func() error { return errors.Join(write("copy", string(large)), write("sub/large", "small")) }},
		{"make a directory empty", []string{"private/c"}, func() error { return os.Remove(at("private/c")) }},
		{"fill an empty directory", []string{"empty/e"}, func() error { return write("empty/e", "e") }},
		{"edit through a hard link", []string{"linked"}, func() error { return write("linked", "both names") }},
		{"change a mode", []string{"a"}, func() error { return os.Chmod(at("a"), 0o755) }},
		{"create and delete", []string{"gone"}, func() error { return nil }},
	} {
		settle()
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
		var files []string
		for _, name := range step.files {
			files = append(files, at(name))
		}
		before := l.catalog.PagesWritten()
		if _, err := l.adder.Scan(t.Context(), dir, files, func(string) {}, nil); err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if pages := l.catalog.PagesWritten() - before; pages > 30 { // new records of all files need many more
			t.Errorf("%s: the scan has written %d pages of the catalog", step.name, pages)
		}
		fresh := openLibrary(t, Config{})
		want := addTo(t, fresh, dir, AddOptions{Watch: true})
		got, _, err := l.catalog.ByPath(dir)
		if err != nil || got.ID != want.ID || got.Attrs != want.Attrs || got.Size != want.Size || got.Files != want.Files || got.Key != first.Key {
			t.Errorf("%s: the share is %+v (%v), want %+v", step.name, got.Share, err, want)
		}
		records, err := l.catalog.CountRecords()
		wanted, freshErr := fresh.catalog.CountRecords()
		if diff := cmp.Diff(wanted, records); diff != "" || err != nil || freshErr != nil {
			t.Errorf("%s: the numbers of records differ (-want +got): %s", step.name, diff)
		}
	}

	if err := os.Mkdir(at("new"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"new", ".p2pignore"} {
		if _, err := l.adder.Scan(t.Context(), dir, []string{at(name)}, func(string) {}, nil); !errors.Is(err, watch.ErrWhole) {
			t.Errorf("a scan of %s alone returns %v", name, err)
		}
	}
}

package share

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// attrsTree creates a directory whose files have different times and modes, and returns the times.
func attrsTree(t *testing.T, p *testPeer) (dir string, times map[string]time.Time) {
	t.Helper()
	dir = filepath.Join(p.dir, "tree")
	times = map[string]time.Time{}
	for i, name := range []string{"a.txt", "bin/run", "big.bin", "deep/er/x", "empty.txt", "twin.txt"} {
		data := sharetest.Bytes(i*100_000, "attrs")
		if name == "empty.txt" || name == "twin.txt" {
			data = nil
		}
		path := p.write(t, "tree/"+name, data)
		times[name] = time.Unix(1e9+int64(i), 123_456_700)
		mode := fs.FileMode(0o640)
		if name == "bin/run" {
			mode = 0o750
		}
		if err := errors.Join(os.Chmod(path, mode), os.Chtimes(path, times[name], times[name])); err != nil {
			t.Fatal(err)
		}
	}
	return dir, times
}

// mustHaveAttrs checks the time of a file, and its mode as far as the umask allows it.
func mustHaveAttrs(t *testing.T, path string, mtime time.Time, mode fs.FileMode) {
	t.Helper()
	info, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	if !info.ModTime().Equal(mtime) {
		t.Errorf("%s is of %s, want %s", path, info.ModTime(), mtime)
	}
	if want := mode &^ sharetest.Umask(t); info.Mode() != want && runtime.GOOS != "windows" {
		t.Errorf("%s has mode %v, want %v", path, info.Mode(), want)
	}
}

func TestGetDirectorySetsTimesAndModes(t *testing.T) {
	t.Parallel()
	net := startNetwork(t, 3)
	sharer, getter, second := net[1], net[2], net[3]
	root, times := attrsTree(t, sharer)
	s := sharer.add(t, root, AddOptions{})
	got, err := getter.get(t, "tree", GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	check := func(dir string, names map[string]time.Time) {
		t.Helper()
		for name, at := range names {
			mode := fs.FileMode(0o640)
			if name == "bin/run" {
				mode = 0o750
			}
			mustHaveAttrs(t, filepath.Join(dir, filepath.FromSlash(name)), at, mode)
		}
	}
	check(got.Path, times)
	// The catalog has the current identity of the file.
	r := sharedAt(t, getter.lib, got.Path)
	for name := range times {
		path := filepath.Join(got.Path, filepath.FromSlash(name))
		now, err := disk.Identify(path)
		if f, ok, err2 := getter.lib.catalog.File(r.Key, path); err != nil || err2 != nil || !ok || !f.Identity.SameVersion(now) {
			t.Errorf("%s is recorded as %+v, %t, and is %+v: %v, %v", name, f.Identity, ok, now, err, err2)
		}
	}
	if again := getter.add(t, got.Path, AddOptions{}); again.ID != s.ID {
		t.Errorf("what was got has the ID %s, and was %s", again.ID, s.ID)
	}

	// A part of the directory gets its attributes too. It is downloaded into an existing directory, from the
	// first receiver only.
	sharer.lib.Remove(t.Context(), root)
	second.write(t, "tree/.DS_Store", nil)
	part, err := second.get(t, s.ID.String(), GetOptions{Include: []string{"bin/*", "big.bin"}})
	if err != nil {
		t.Fatal(err)
	}
	check(part.Path, map[string]time.Time{"bin/run": times["bin/run"], "big.bin": times["big.bin"]})
	part, err = second.get(t, s.ID.String(), GetOptions{Path: "deep"})
	if err != nil {
		t.Fatal(err)
	}
	check(part.Path, map[string]time.Time{"er/x": times["deep/er/x"]})
}

func TestGetDirectoryWithoutGoodAttributes(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	for what, document := range map[string]string{
		"cut short":    `{"path":"a.txt","mtime":1,"mode":420}`,
		"out of order": "{\"path\":\"b\",\"mtime\":1,\"mode\":420}\n{\"path\":\"a\",\"mtime\":1,\"mode\":420}\n",
		"setuid":       "{\"path\":\"a.txt\",\"mtime\":1,\"mode\":2541}\n",
		"nowhere":      "",
	} {
		t.Run(what, func(t *testing.T) {
			net := startNetwork(t, 2)
			sharer, getter := net[1], net[2]
			root, times := attrsTree(t, sharer)
			s := sharer.add(t, root, AddOptions{})
			nameAttrs(t, sharer, s, document)
			var notes []string
			got, err := getter.get(t, "tree", GetOptions{Note: func(line string) { notes = append(notes, line) }})
			if err != nil {
				t.Fatal(err)
			}
			if files := sharetest.ReadTree(t, got.Path); len(files) != len(times) {
				t.Errorf("%d files came, want %d", len(files), len(times))
			}
			if !strings.Contains(fmt.Sprint(notes), "times and modes could not be restored") {
				t.Errorf("notes %q, want one that says so", notes)
			}
			info, err := os.Stat(filepath.Join(got.Path, "a.txt"))
			if err != nil || time.Since(info.ModTime()) > time.Hour || info.Mode() != 0o600 {
				t.Errorf("a.txt is %v, %v, want a new time, and only its owner's rights", info, err)
			}
		})
	}
}

// nameAttrs changes p's manifest of s, so that it refers to document as the attributes. If document is empty,
// p does not serve it.
func nameAttrs(t *testing.T, p *testPeer, s report.Share, document string) {
	t.Helper()
	old := sharedAt(t, p.lib, s.Path)
	r := old
	r.Attrs = content.Root([]byte("nobody has it"))
	if document != "" {
		r.Attrs = p.add(t, p.write(t, "document", []byte(document)), AddOptions{}).ID
	}
	if err := p.lib.catalog.Amend(r.Key, func(stored *catalog.Record) { stored.Attrs = r.Attrs }); err != nil {
		t.Fatal(err)
	}
	if _, err := p.lib.publisher.Republish(r, old); err != nil {
		t.Fatal(err)
	}
}

package share

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// addKnown adds a directory repeatedly, until the catalog would recognize all its files without reading them.
func addKnown(t *testing.T, l *Library, dir string, files ...string) catalog.Record {
	t.Helper()
	sharetest.MakeFiles(t, dir, files...)
	for _, name := range files {
		addSettled(t, l, dir, filepath.Join(dir, filepath.FromSlash(name)))
	}
	return sharedAt(t, l, dir)
}

func TestAddOfWhatIsSharedUnchangedWritesAManifestOnly(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := filepath.Join(t.TempDir(), "d")
	before := addKnown(t, l, dir, "a", "b/c", "b/d")
	s := addTo(t, l, dir, AddOptions{Scope: report.Scope{LANOnly: true}})
	after := sharedAt(t, l, dir)
	if after.Key != before.Key || after.ID != before.ID || after.Files != 3 || s.Size != before.Size {
		t.Errorf("it became %+v, want the records of %+v kept", after, before)
	}
	if after.Seq <= before.Seq || !after.Scope.LANOnly || !s.Scope.LANOnly {
		t.Errorf("the record is %+v, want a newer manifest than %d and the new scope", after, before.Seq)
	}
	l.mustKeep(t, 1)

	file := filepath.Join(dir, "a")
	addSettled(t, l, file, file)
	was := sharedAt(t, l, file)
	addTo(t, l, file, AddOptions{})
	if sharedAt(t, l, file).Key != was.Key || sharedAt(t, l, file).Seq != was.Seq {
		t.Error("an unchanged file has new records, or a new manifest")
	}
	addTo(t, l, file, AddOptions{Note: "new"})
	if sharedAt(t, l, file).Seq <= was.Seq {
		t.Error("a new note is not published")
	}
	earlier := sharedAt(t, l, file)
	earlier.Envelope.Sender = sharetest.ID(t, sharetest.Key(t, 99))
	if err := l.catalog.Update(earlier); err != nil {
		t.Fatal(err)
	}
	addTo(t, l, file, AddOptions{Note: "new"})
	if sharedAt(t, l, file).Envelope.Sender != l.node.ID() {
		t.Error("the manifest of an earlier identity stays")
	}
}

func TestAddSeesEveryChange(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change  func(l *Library, r catalog.Record, dir string) error
		options AddOptions
		want    []string
	}{
		"a file more": {func(_ *Library, _ catalog.Record, dir string) error {
			return os.WriteFile(filepath.Join(dir, "b", "e"), []byte("e"), 0o644)
		}, AddOptions{}, []string{"a", "b/c", "b/d", "b/e"}},
		"a file less": {func(_ *Library, _ catalog.Record, dir string) error {
			return os.Remove(filepath.Join(dir, "b", "c"))
		}, AddOptions{}, []string{"a", "b/d"}},
		"a file renamed": {func(_ *Library, _ catalog.Record, dir string) error {
			return os.Rename(filepath.Join(dir, "a"), filepath.Join(dir, "z"))
		}, AddOptions{}, []string{"b/c", "b/d", "z"}},
		"a file edited": {func(_ *Library, _ catalog.Record, dir string) error {
			return os.WriteFile(filepath.Join(dir, "b", "d"), []byte("e"), 0o644)
		}, AddOptions{}, []string{"a", "b/c", "b/d"}},
		"an empty directory more": {func(_ *Library, _ catalog.Record, dir string) error {
			return os.Mkdir(filepath.Join(dir, "n"), 0o755)
		}, AddOptions{}, []string{"a", "b/c", "b/d", "n"}},
		"a file excluded": {func(*Library, catalog.Record, string) error { return nil },
			AddOptions{Exclude: []string{"c"}}, []string{"a", "b/d"}},
		"another name": {func(*Library, catalog.Record, string) error { return nil },
			AddOptions{Name: "e"}, []string{"a", "b/c", "b/d"}},
		"a time": {func(_ *Library, _ catalog.Record, dir string) error {
			return os.Chtimes(filepath.Join(dir, "a"), time.Time{}, time.Unix(1, 0))
		}, AddOptions{}, []string{"a", "b/c", "b/d"}},
		"the attributes lost": {func(l *Library, r catalog.Record, _ string) error {
			return os.Remove(l.listings.Path(r.Attrs))
		}, AddOptions{}, []string{"a", "b/c", "b/d"}},
		"the listing lost": {func(l *Library, r catalog.Record, _ string) error {
			return os.Remove(l.listings.Path(r.ID))
		}, AddOptions{}, []string{"a", "b/c", "b/d"}},
	} {
		t.Run(name, func(t *testing.T) {
			l := openLibrary(t, Config{})
			dir := filepath.Join(t.TempDir(), "d")
			before := addKnown(t, l, dir, "a", "b/c", "b/d")
			if err := test.change(l, before, dir); err != nil {
				t.Fatal(err)
			}
			s := addTo(t, l, dir, test.options)
			var paths []string
			files := 2 // plus the listing and the attributes
			for _, e := range l.listingOf(t, s) {
				paths = append(paths, string(e.Path))
				if e.Kind == names.KindFile {
					files++
				}
			}
			if !slices.Equal(paths, test.want) {
				t.Errorf("it lists %q, want %q", paths, test.want)
			}
			after := sharedAt(t, l, dir)
			recorded := 0
			if err := l.catalog.ContentsOfShare(after.Key, func(content.ID, int64) { recorded++ }); err != nil {
				t.Fatal(err)
			}
			if after.Seq <= before.Seq || recorded != files {
				t.Errorf("manifest %d became %d with %d files recorded, want a newer one with %d", before.Seq, after.Seq, recorded, files)
			}
			l.mustKeep(t, 1)
		})
	}
}

func TestAddAgainMakesAShareTheNewestOfItsName(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	first := filepath.Join(t.TempDir(), "d")
	second := filepath.Join(t.TempDir(), "d")
	addKnown(t, l, first, "a")
	addKnown(t, l, second, "b")
	s := addTo(t, l, first, AddOptions{})
	found, err := l.catalog.ByName(s.Name.Digest())
	if err != nil || len(found) != 2 || found[0].Path != first {
		t.Errorf("byName = %+v, %v, want %s first", found, err, first)
	}
}

func TestAddOfAChangedTreeWarnsOnce(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dir := filepath.Join(t.TempDir(), "d")
	addKnown(t, l, dir, "a", "z")
	if err := os.Symlink("nowhere", filepath.Join(dir, "b")); err != nil {
		t.Skipf("no symbolic links here: %v", err)
	}
	sharetest.WriteFile(t, dir, "z", "changed, behind the link")
	var warnings []string
	addTo(t, l, dir, AddOptions{Warn: func(line string) { warnings = append(warnings, line) }})
	if len(warnings) != 1 {
		t.Errorf("warnings %q, want one", warnings)
	}
}

// TestEqualTreesLeaveEachOtherAlone: two watched directories with the same files have one listing, and a scan
// of either writes nothing.
func TestEqualTreesLeaveEachOtherAlone(t *testing.T) {
	t.Parallel()
	l := openLibrary(t, Config{})
	dirs := []string{t.TempDir(), t.TempDir()}
	old := time.Unix(1_600_000_000, 0)
	for _, dir := range dirs {
		if err := os.Chtimes(sharetest.WriteFile(t, dir, "a", "one"), old, old); err != nil {
			t.Fatal(err)
		}
	}
	settle()
	for _, dir := range dirs {
		addTo(t, l, dir, AddOptions{Watch: true})
	}
	settle()
	for round := range 3 {
		before, err := l.catalog.CountWrites()
		for _, dir := range dirs {
			if a, _ := lookAgain(t, l, dir, nil); a.News {
				t.Errorf("a scan of %s finds changes", dir)
			}
		}
		if after, _ := l.catalog.CountWrites(); err != nil || (round > 0 && after != before) {
			t.Errorf("round %d writes %d times, %v", round, after-before, err)
		}
	}
}

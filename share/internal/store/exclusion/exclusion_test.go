package exclusion

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/report"
)

func writeFiles(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// walk returns the files of dir that the rules leave, and the keys of the messages.
func walk(t *testing.T, dir string, r Rules) (files, keys []string) {
	t.Helper()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()

	var found Findings
	w := disk.Walker{
		Root:      root,
		Inherited: r.ForWalk(&found),
		Skip:      func(string, disk.Identity, bool) bool { return false },
		Problem:   func(p report.Problem) { t.Errorf("a problem: %v", p) },
		Visit: func(e disk.WalkEntry) error {
			if !e.Dir {
				files = append(files, e.Local)
			}
			return nil
		},
	}
	if err := w.Walk(t.Context()); err != nil {
		t.Fatal(err)
	}

	for _, m := range found.Describe() {
		keys = append(keys, m.Key)
	}
	return files, keys
}

func TestWhatStaysOutOfADirectory(t *testing.T) {
	top := t.TempDir()
	writeFiles(t, top, map[string]string{"a/b/x.raw": "", "a/b/c/y.raw": "", "a/b/c/z": "", "ignoring/.p2pignore": "[\n/b/x\n", "ignoring/b/x": "", "ignoring/b/y": ""})
	share := func(dir string, patterns ...string) []catalog.Exclusion {
		return []catalog.Exclusion{{Dir: filepath.Join(top, dir), Patterns: patterns}}
	}
	all := []string{"c/y.raw", "c/z", "x.raw"}
	const byShare = "add.excluded_by_share"

	for name, x := range map[string]struct {
		dir                  string
		present, kept, ended []catalog.Exclusion
		want                 []string
		key                  string
	}{
		"above":                 {dir: "a/b", present: share("a", "/b/c/z", "x.*"), want: all[:1], key: byShare},
		"at":                    {dir: "a/b", present: share("a/b", "*.raw", "!y.raw"), want: all[:2], key: byShare},
		"below":                 {dir: "a/b", present: share("a/b/c", "*.raw"), want: all[1:], key: byShare},
		"beside":                {dir: "a/b", present: share("a/bb", "*.raw"), want: all},
		"the typed path":        {dir: "a/b", present: share("a", "b"), want: all},
		"kept after its end":    {dir: "a/b", kept: share("a", "c"), want: all[2:], key: byShare},
		"dropped by its share":  {dir: "a/b", present: share("a"), ended: share("a", "c"), want: all},
		"kept after a drop":     {dir: "a/b", present: share("a"), kept: share("a", "c"), want: all[2:], key: byShare},
		"ended":                 {dir: "a/b", ended: share("a", "c"), want: all, key: "add.once_excluded"},
		"an ignore file above":  {dir: "ignoring/b", present: share("ignoring"), want: []string{"y"}, key: "add.ignored_above"},
		"one outside any share": {dir: "ignoring/b", want: []string{"x", "y"}},
	} {
		dir := filepath.Join(top, x.dir)
		r := newRules(spelling.NewIndex(), dir, nil)
		r.choose(Query{Dir: dir, Kept: x.kept}, x.present, x.ended)

		files, keys := walk(t, dir, r)
		wantKeys := slices.DeleteFunc([]string{x.key}, func(key string) bool { return key == "" })
		if !slices.Equal(files, x.want) || !slices.Equal(keys, wantKeys) {
			t.Errorf("%s: the files are %q, with %q; want %q, with %q", name, files, keys, x.want, wantKeys)
		}
	}
}

func TestNamedEntryStaysOutAfterARename(t *testing.T) {
	dir := t.TempDir()
	writeFiles(t, dir, map[string]string{"2026/private/a": "", "2026/tax": "", "2026/x.raw": "", "2026/free/b": "", "other/private/c": ""})
	e := catalog.Exclusion{Dir: dir, Patterns: []string{"2026/private", "/2026/tax", "2026/*.raw", "2026/free"}}
	e.Places = UpdatePlaces(e)

	for _, step := range [][2]string{{"2026", "Rome"}, {"Rome/free", "Rome/open"}, {"Rome/private", "private"}} {
		if err := os.Rename(filepath.Join(dir, step[0]), filepath.Join(dir, step[1])); err != nil {
			t.Fatal(err)
		}
	}
	e.Places = UpdatePlaces(e)

	files, _ := walk(t, dir, newRules(spelling.NewIndex(), dir, []catalog.Exclusion{e}))
	if want := []string{"Rome/open/b", "Rome/x.raw", "other/private/c"}; !slices.Equal(files, want) {
		t.Errorf("the files are %q, want %q", files, want)
	}
}

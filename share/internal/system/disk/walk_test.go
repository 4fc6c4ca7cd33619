package disk

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// walkResult is what a walk said: entries in its order, those of empty directories with a '/' behind, and the
// warnings.
type walkResult struct {
	entries  []string
	warnings []string
}

// walkDir walks dir. change may set what the walker is to do otherwise.
func walkDir(t *testing.T, dir string, change func(*Walker)) (r walkResult) {
	t.Helper()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	w := &Walker{
		Root:    root,
		Skip:    func(string, Identity, bool) bool { return false },
		Problem: func(p report.Problem) { r.warnings = append(r.warnings, p.String()) },
		Visit: func(e WalkEntry) error {
			if e.Passing { // depends on the umask
				return nil
			}
			name := string(e.Path)
			if e.Dir {
				name += "/"
			}
			r.entries = append(r.entries, name)
			return nil
		},
	}
	if change != nil {
		change(w)
	}
	if err := w.Walk(t.Context()); err != nil {
		t.Fatalf("walk: %v", err)
	}
	return r
}

// excluding has the walker leave out what patterns match.
func excluding(t *testing.T, patterns ...string) func(*Walker) {
	return func(w *Walker) {
		for _, text := range patterns {
			p, err := ParsePattern(text)
			if err != nil {
				t.Fatal(err)
			}
			w.Exclude = append(w.Exclude, p)
		}
	}
}

// wantWalk checks entries, and that each warning begins with what is wanted.
func wantWalk(t *testing.T, got walkResult, entries []string, warnings ...string) {
	t.Helper()
	if diff := cmp.Diff(entries, got.entries); diff != "" {
		t.Errorf("entries (-want +got):\n%s", diff)
	}
	slices.Sort(got.warnings)
	slices.Sort(warnings)
	ok := len(got.warnings) == len(warnings)
	for i := range min(len(warnings), len(got.warnings)) {
		ok = ok && strings.HasPrefix(got.warnings[i], warnings[i])
	}
	if !ok {
		t.Errorf("warnings %q, want %q", got.warnings, warnings)
	}
}

func TestWalkOrderIsThatOfWholePaths(t *testing.T) {
	trees := [][]string{
		{"a/", "a.txt", "a-b", "a!", "a0"},
		{"a/x", "a.txt", "a-b", "a!", "a0", "a/a/", "a/a.txt", "a/a-b"},
		{"a/b/c/d", "a/b!", "a/b.txt", "a/b0", "a!/b/", "a!/b!"},
	}
	if runtime.GOOS != "windows" { // Windows has no names that differ only in case, or end in a space or a dot
		trees = append(trees, []string{"A", "a", "B/x", "b", "Z", "_", "~", " ", "é", "日本/語"}, []string{"x/y/", "x.y", "x-/y", "x/y.", "x/y-/z"})
	}
	for _, names := range trees {
		got := walkDir(t, sharetest.MakeFiles(t, t.TempDir(), names...), nil)
		want := slices.Clone(names)
		// An empty directory stands under its own name, without the '/'.
		slices.SortFunc(want, func(a, b string) int { return strings.Compare(strings.TrimSuffix(a, "/"), strings.TrimSuffix(b, "/")) })
		wantWalk(t, got, want)
	}
}

// naiveWalk is what a walk of a tree of plain files and directories must visit.
func naiveWalk(t *testing.T, dir string) []string {
	t.Helper()
	var paths []string
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == dir {
			return err
		}
		rel, _ := filepath.Rel(dir, path)
		if d.IsDir() {
			if entries, err := os.ReadDir(path); err != nil || len(entries) > 0 {
				return err
			}
			rel += "\x00" // an empty directory, sorted under its own name
		}
		paths = append(paths, filepath.ToSlash(rel))
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(paths)
	for i, p := range paths {
		if d, ok := strings.CutSuffix(p, "\x00"); ok {
			paths[i] = d + "/"
		}
	}
	return paths
}

func TestWalkOfRandomTreesMatchesANaiveOne(t *testing.T) {
	words := []string{"a", "a.txt", "a-b", "a!", "a0", "aa", "A", "b", "~", " b", "é", "zz z", "\U0001F642"}
	for seed := range uint64(60) {
		r := rand.New(rand.NewPCG(seed, 3))
		dir := t.TempDir()
		var grow func(at string, depth int)
		grow = func(at string, depth int) {
			for _, i := range r.Perm(len(words))[:r.IntN(6)] {
				name := filepath.Join(at, words[i])
				if depth < 4 && r.IntN(2) == 0 {
					if os.Mkdir(name, 0o755) == nil {
						grow(name, depth+1)
					}
				} else if f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL, 0o644); err == nil { // not where case does not count
					f.Close()
				}
			}
		}
		grow(dir, 0)
		got := walkDir(t, dir, nil)
		if diff := cmp.Diff(naiveWalk(t, dir), got.entries); diff != "" {
			t.Fatalf("seed %d (-naive +walk):\n%s", seed, diff)
		}
		if len(got.warnings) > 0 {
			t.Fatalf("seed %d: warnings %q", seed, got.warnings)
		}
	}
}

func TestWalkLeavesOutDotEntriesUnlessHidden(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), ".env", ".git/config", "a", "b/.secret", "c/.git/x", "c/y", ".p2pignore")
	icon := filepath.Join(dir, "Icon\r") // a Mac's, in a folder with a picture of its own
	iconErr := os.WriteFile(icon, nil, 0o600)
	wantWalk(t, walkDir(t, dir, nil), []string{"a", "b/", "c/y"})
	if iconErr == nil {
		if err := os.Remove(icon); err != nil {
			t.Fatal(err)
		}
	}
	wantWalk(t, walkDir(t, dir, func(w *Walker) { w.Hidden = true }),
		[]string{".env", ".git/config", "a", "b/.secret", "c/.git/x", "c/y"})
}

func TestWalkFollowsLinksThatStayInside(t *testing.T) {
	outside := sharetest.MakeFiles(t, t.TempDir(), "secret", "dir/secret")
	dir := sharetest.MakeFiles(t, t.TempDir(), "a/file", "b/", "e/")
	sharetest.Symlink(t, "a/file", filepath.Join(dir, "tofile"))
	sharetest.Symlink(t, "a", filepath.Join(dir, "todir"))
	sharetest.Symlink(t, "../a/file", filepath.Join(dir, "b/up"))
	sharetest.Symlink(t, "tofile", filepath.Join(dir, "chain"))
	sharetest.Symlink(t, filepath.Join(outside, "secret"), filepath.Join(dir, "out1"))
	sharetest.Symlink(t, filepath.Join(outside, "dir"), filepath.Join(dir, "out2"))
	sharetest.Symlink(t, "../../../../../../../../etc/passwd", filepath.Join(dir, "out3"))
	sharetest.Symlink(t, filepath.Join(dir, "a"), filepath.Join(dir, "out4")) // inside, but absolute
	sharetest.Symlink(t, "nowhere", filepath.Join(dir, "dangling"))
	sharetest.Symlink(t, "self", filepath.Join(dir, "self"))
	sharetest.Symlink(t, ".", filepath.Join(dir, "e/here"))
	sharetest.Symlink(t, "..", filepath.Join(dir, "e/up"))
	sharetest.Symlink(t, "../e", filepath.Join(dir, "a/around"))
	// a/around is e, which holds nothing but circles: an empty directory.
	want := []string{"a/around/", "a/file", "b/up", "chain", "e/", "todir/around/", "todir/file", "tofile"}
	warnings := []string{"left out out4: the symbolic link uses an absolute path, or one that leaves the folder and returns"}
	for _, name := range []string{"out1", "out2", "out3", "dangling", "self"} {
		warnings = append(warnings, "left out "+name+": the symbolic link points outside the folder or to a missing file")
	}
	for _, name := range []string{"a/around/here", "a/around/up", "e/here", "e/up", "todir/around/here", "todir/around/up"} {
		warnings = append(warnings, "left out "+name+": the symbolic link points to a parent folder")
	}
	wantWalk(t, walkDir(t, dir, nil), want, warnings...)
}

func TestWalkEndsWhereLinksLeadInACircle(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a/b/file")
	sharetest.Symlink(t, "../..", filepath.Join(dir, "a/b/root"))
	sharetest.Symlink(t, "../../a", filepath.Join(dir, "a/b/parent"))
	sharetest.Symlink(t, ".", filepath.Join(dir, "here"))
	cycle := ": the symbolic link points to a parent folder"
	wantWalk(t, walkDir(t, dir, nil), []string{"a/b/file"},
		"left out a/b/root"+cycle, "left out a/b/parent"+cycle, "left out here"+cycle)
}

func TestWalkWarnsOfSpecialFiles(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "d/")
	want := []string{}
	if sharetest.MakeFIFO(filepath.Join(dir, "fifo")) == nil {
		want = append(want, "left out fifo: it is a FIFO")
		sharetest.Symlink(t, "fifo", filepath.Join(dir, "link"))
		want = append(want, "left out link: it is a FIFO")
	}
	// The path of a socket may be short only.
	if l, err := net.Listen("unix", filepath.Join(dir, "d", "s")); err == nil {
		defer l.Close()
		want = append(want, "left out d/s: it is a socket")
	}
	if len(want) == 0 {
		t.Skip("this system makes no special files")
	}
	if runtime.GOOS == "linux" {
		// A device can't be made without privileges; one that is there can be walked to.
		root, err := os.OpenRoot("/dev")
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		var warned []string
		w := &Walker{Root: root, Skip: func(string, Identity, bool) bool { return false }, ctx: t.Context(), surveyed: &surveyedNames{}, Problem: func(p report.Problem) { warned = append(warned, p.String()) }}
		if _, err := w.forEachSharedChild(".", Identity{}, nil, func(WalkEntry) bool { return true }); err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(warned, "left out null: it is a device") {
			t.Errorf("no warning of /dev/null in %q", warned)
		}
	}
	wantWalk(t, walkDir(t, dir, nil), []string{"a", "d/"}, want...)
}

func TestWalkWarnsOfWhatCantBeRead(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("root can read everything")
	}
	if runtime.GOOS == "windows" {
		t.Skip("modes do not keep anybody from reading there")
	}
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "closed/x", "d/closed/x", "file")
	for _, d := range []string{"closed", "d/closed"} {
		if err := os.Chmod(filepath.Join(dir, d), 0); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { os.Chmod(filepath.Join(dir, d), 0o755) })
	}
	// A directory that can't be read is no empty one.
	wantWalk(t, walkDir(t, dir, nil), []string{"a", "file"}, "left out closed: ", "left out d/closed: ")
}

func TestWalkNamesTwinsOnce(t *testing.T) {
	nfc := "\u00e9"
	nfd := "e\u0301"
	dir := sharetest.MakeFiles(t, t.TempDir(), nfc+".txt")
	if f, err := os.OpenFile(filepath.Join(dir, nfd+".txt"), os.O_CREATE|os.O_EXCL, 0o644); err != nil {
		t.Skip("the file system takes both spellings for one name")
	} else {
		f.Close()
	}
	sharetest.MakeFiles(t, dir, nfd+"d/x", nfc+"d/y", nfd+"only", nfc+"e/", nfd+"e/z")
	for _, private := range []string{nfc + "d", nfd + "e"} {
		if err := os.Chmod(filepath.Join(dir, private), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	got := walkDir(t, dir, nil)
	// The spelling that sorts first on disk is the one that is taken: NFD.
	wantWalk(t, got, []string{nfc + ".txt", nfc + "d/x", nfc + "e/", nfc + "only"},
		"left out "+nfc+".txt: its name differs from "+nfd+".txt only in Unicode spelling",
		"left out "+nfc+"d: its name differs from "+nfd+"d only in Unicode spelling",
		"left out "+nfd+"e: its name differs from "+nfc+"e only in Unicode spelling")
	var local []string
	walkDir(t, dir, func(w *Walker) {
		w.Visit = func(e WalkEntry) error {
			if !e.Passing {
				local = append(local, e.Local)
			}
			return nil
		}
	})
	if want := []string{nfd + ".txt", nfd + "d/x", nfc + "e", nfd + "only"}; !cmp.Equal(local, want) {
		t.Errorf("read from %q, want %q", local, want)
	}
}

func TestWalkWarnsOfNamesThatCantBePublished(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "good")
	want := []string{}
	for _, name := range []string{"not\xffutf8", "esc\x1b[2J", `back\slash`, "new\nline", "bidi\u202e", "\u200d"} {
		if runtime.GOOS == "windows" && !utf8.ValidString(name) {
			continue // Windows would store another name
		}
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o644); err == nil {
			want = append(want, "left out "+names.Escape(name)+": bad name")
		}
	}
	if len(want) == 0 {
		t.Skip("the file system takes none of these names")
	}
	got := walkDir(t, dir, nil)
	wantWalk(t, got, []string{"good"}, want...)
	for _, w := range got.warnings {
		//lint:ignore SA1011 invalid UTF-8 is the point here
		if strings.ContainsAny(w, "\x1b\n\xff\u202e") {
			t.Errorf("the warning %q could drive a terminal", w)
		}
	}
	// The same in a directory that would be empty without them.
	inner := sharetest.MakeFiles(t, t.TempDir(), "d/")
	if err := os.WriteFile(filepath.Join(inner, "d", "esc\x1b"), nil, 0o644); err == nil {
		wantWalk(t, walkDir(t, inner, nil), []string{"d/"}, "left out d/esc")
	}
}

func TestWalkSkipsTheHome(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "home/key", "home/sub/x", "z/")
	home, err := Identify(filepath.Join(dir, "home"))
	if err != nil {
		t.Fatal(err)
	}
	key, err := Identify(filepath.Join(dir, "home/key"))
	if err != nil {
		t.Fatal(err)
	}
	sharetest.Symlink(t, "home", filepath.Join(dir, "link"))
	sharetest.Symlink(t, "../home/key", filepath.Join(dir, "z/key"))
	belongs := ": it is in a p2pshare data directory"
	got := walkDir(t, dir, func(w *Walker) {
		w.Skip = func(_ string, id Identity, _ bool) bool { return id.SameFile(home) || id.SameFile(key) }
	})
	// z is empty, once the key in it is left out.
	if want := []string{"a", "z/"}; !cmp.Equal(got.entries, want) {
		t.Errorf("entries %q, want %q", got.entries, want)
	}
	for _, name := range []string{"home", "link"} {
		if !slices.Contains(got.warnings, "left out "+name+belongs) {
			t.Errorf("no warning of %s in %q", name, got.warnings)
		}
	}
}

func TestWalkStopsAtTheVisitorsError(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a/b/c", "d")
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	stop := errors.New("enough")
	calls := 0
	w := &Walker{
		Root: root, Skip: func(string, Identity, bool) bool { return false }, Problem: func(p report.Problem) { t.Error(p) },
		Visit: func(WalkEntry) error { calls++; return stop },
	}
	if err := w.Walk(t.Context()); err != stop || calls != 1 {
		t.Errorf("walk = %v after %d visits, want the visitor's error after one", err, calls)
	}
}

func TestWalkEndsWithItsContextAtTheNextEntry(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", "b", "c", "d/e", "d/f")
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	ctx, cancel := context.WithCancel(t.Context())
	looked := 0
	w := &Walker{
		Root: root, Skip: func(string, Identity, bool) bool { looked++; cancel(); return false },
		Problem: func(p report.Problem) { t.Error(p) }, Visit: func(WalkEntry) error { t.Error("an entry was visited"); return nil },
	}
	if err := w.Walk(ctx); !errors.Is(err, context.Canceled) || looked != 1 {
		t.Errorf("the walk = %v after %d entries, want the context's error after one", err, looked)
	}
}

// TestWalkOfALargeDirectoryNeedsLittleMemory measures the memory that a walk uses for each entry when it visits
// the first and the last one. It must not run in parallel with other tests.
func TestWalkOfALargeDirectoryNeedsLittleMemory(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("other systems keep more information about each file")
	}
	files := testset.Count(5_000, 20_000, 20_000)
	dir := t.TempDir()
	for i := range files {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("file %06d", i)), nil, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	live := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	before := live()
	visited := 0
	w := &Walker{
		Root: root, Skip: func(string, Identity, bool) bool { return false }, Problem: func(p report.Problem) { t.Error(p) },
		Visit: func(WalkEntry) error {
			visited++
			if visited == 1 || visited == files {
				if each := (live() - before) / int64(files); each > 300 || (visited == files && each > 100) {
					t.Errorf("at visit %d the walk uses %d bytes for each entry, want at most 300, and 100 at the end", visited, each)
				}
			}
			return nil
		},
	}
	if err := w.Walk(t.Context()); err != nil || visited != files {
		t.Errorf("walk = %v after %d visits", err, visited)
	}
}

// Hidden entries are counted once, also in directories without other files. Those that the user has excluded do not
// count, and the program's own files are never shared.
func TestWalkCountsHiddenFiles(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a", ".env", ".git/HEAD", ".cache/x", "css/.keep", "js/b", "js/.map", ".p2pshare-sent/1/photo.jpg")
	for hidden, want := range map[bool]int{false: 4, true: 0} {
		var w *Walker
		r := walkDir(t, dir, func(walker *Walker) {
			w = walker
			w.Hidden = hidden
			excluding(t, ".cache")(w)
		})
		if w.HiddenCount != want || slices.Contains(r.entries, ".p2pshare-sent/1/photo.jpg") {
			t.Errorf("with Hidden = %t, %d are left out of %v, want %d", hidden, w.HiddenCount, r.entries, want)
		}
	}
}

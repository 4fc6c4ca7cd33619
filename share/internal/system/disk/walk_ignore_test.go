package disk

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestWalkExcludes(t *testing.T) {
	names := []string{"a.log", "a.txt", "b/a.log", "b/build/x", "b/c/a.txt", "build", "top/a.txt"}
	for _, tt := range []struct {
		patterns []string
		want     []string
	}{
		{nil, names},
		{[]string{"*.log"}, []string{"a.txt", "b/build/x", "b/c/a.txt", "build", "top/a.txt"}},
		{[]string{"build/"}, []string{"a.log", "a.txt", "b/a.log", "b/c/a.txt", "build", "top/a.txt"}},
		{[]string{"build"}, []string{"a.log", "a.txt", "b/a.log", "b/c/a.txt", "top/a.txt"}},
		{[]string{"/a.*"}, []string{"b/a.log", "b/build/x", "b/c/a.txt", "build", "top/a.txt"}},
		{[]string{"b/*.log"}, []string{"a.log", "a.txt", "b/build/x", "b/c/a.txt", "build", "top/a.txt"}},
		{[]string{"b/*/x"}, []string{"a.log", "a.txt", "b/a.log", "b/build/", "b/c/a.txt", "build", "top/a.txt"}},
		{[]string{"*.txt", "*.log", "x"}, []string{"b/build/", "b/c/", "build", "top/"}}, // empty because everything in them is left out
		{[]string{"[ab].txt"}, []string{"a.log", "b/a.log", "b/build/x", "b/c/", "build", "top/"}},
		{[]string{"?"}, []string{"a.log", "a.txt", "build", "top/a.txt"}},
		{[]string{"*"}, nil},
		{[]string{"b/", "top/", "build"}, []string{"a.log", "a.txt"}},
		{[]string{"b/c", "./a.txt"}, []string{"a.log", "a.txt", "b/a.log", "b/build/x", "build", "top/a.txt"}},
	} {
		t.Run(strings.Join(tt.patterns, ","), func(t *testing.T) {
			dir := sharetest.MakeFiles(t, t.TempDir(), names...)
			wantWalk(t, walkDir(t, dir, excluding(t, tt.patterns...)), tt.want)
		})
	}
}

func TestNewPatternRefuses(t *testing.T) {
	for _, text := range []string{"", "/", "//", "[", "a[", `a\`, "[a-", "x/["} {
		if p, err := ParsePattern(text); err == nil {
			t.Errorf("newPattern(%q) = %+v, want an error", text, p)
		}
	}
}

func TestWalkExcludesANameInEitherSpelling(t *testing.T) {
	nfc := "r\u00e9sum\u00e9"
	nfd := "re\u0301sume\u0301"
	for _, onDisk := range []string{nfc, nfd} {
		for _, pattern := range []string{nfc + ".*", nfd + ".*", "d/" + nfc + ".pdf"} {
			dir := sharetest.MakeFiles(t, t.TempDir(), "d/a", "d/"+onDisk+".pdf")
			wantWalk(t, walkDir(t, dir, excluding(t, pattern)), []string{"d/a"})
		}
	}
}

func TestWalkReadsIgnoreFiles(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a.log", "a.txt", "sub/a.log", "sub/a.txt", "sub/deep/a.txt", "sub/deep/b.txt", "other/a.txt", "x#y", "keep/tmp", "keep/dir/tmp/f")
	sharetest.WriteFile(t, dir, ".p2pignore", "# a comment\r\n\n   \n*.log\r\n  x#y  \n[\n/\n")
	sharetest.WriteFile(t, dir, "sub/.p2pignore", "/a.txt\ndeep/b.txt\n")
	sharetest.WriteFile(t, dir, "keep/.p2pignore", "tmp/\n")
	want := []string{"a.txt", "keep/dir/", "keep/tmp", "other/a.txt", "sub/deep/a.txt"}
	wantWalk(t, walkDir(t, dir, nil), want,
		`.p2pignore:6: "[" is not a valid pattern`, `.p2pignore:7: "/" is not a valid pattern`)
	got := walkDir(t, dir, func(w *Walker) { w.Hidden = true })
	if diff := cmp.Diff(want, got.entries); diff != "" {
		t.Errorf("with hidden entries (-want +got):\n%s", diff)
	}
}

// walkFails walks dir and returns the error that ends it.
func walkFails(t *testing.T, dir string) error {
	t.Helper()
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	w := &Walker{Root: root, Skip: func(string, Identity, bool) bool { return false },
		Problem: func(report.Problem) {}, Visit: func(WalkEntry) error { return nil }}
	return w.Walk(t.Context())
}

// Where it can't be told what is to be left out, nothing is shared.
func TestWalkEndsAtAnIgnoreFileThatCantBeRead(t *testing.T) {
	for name, make := range map[string]func(dir string) error{
		"a directory":     func(dir string) error { return os.Mkdir(filepath.Join(dir, IgnoreFile), 0o755) },
		"a FIFO":          func(dir string) error { return sharetest.MakeFIFO(filepath.Join(dir, IgnoreFile)) },
		"a dangling link": func(dir string) error { return os.Symlink("nowhere", filepath.Join(dir, IgnoreFile)) },
		"too long": func(dir string) error {
			return os.WriteFile(filepath.Join(dir, IgnoreFile), make([]byte, ignoreMax+1), 0o644)
		},
		"a binary": func(dir string) error {
			return os.WriteFile(filepath.Join(dir, IgnoreFile), []byte("*.key\x00"), 0o644)
		},
		"UTF-16, unmarked": func(dir string) error {
			return os.WriteFile(filepath.Join(dir, IgnoreFile), []byte("*\x00x\x00"), 0o644)
		},
		"Latin-1": func(dir string) error {
			return os.WriteFile(filepath.Join(dir, IgnoreFile), []byte("*.x\nStra\xdfe\n"), 0o644)
		},
	} {
		for _, sub := range []string{".", "a", "a/b"} {
			t.Run(name+" in "+sub, func(t *testing.T) {
				dir := sharetest.MakeFiles(t, t.TempDir(), "a/b/f", "z")
				if err := make(filepath.Join(dir, sub)); err != nil {
					t.Skip(err)
				}
				if err := walkFails(t, dir); !errors.Is(err, report.ErrIgnoreFile) || !strings.Contains(err.Error(), IgnoreFile) {
					t.Errorf("walk = %v, want that the ignore file can't be read", err)
				}
			})
		}
	}
}

func TestWalkReadsIgnoreFilesAsEditorsSaveThem(t *testing.T) {
	utf16 := func(order binary.AppendByteOrder, text string) string {
		var b []byte
		for _, u := range utf16.Encode([]rune("\ufeff" + text)) {
			b = order.AppendUint16(b, u)
		}
		return string(b)
	}
	const text = "# für uns\r\n*.key\r\nStraße/\r\n"
	for name, saved := range map[string]string{
		"UTF-8":                  text,
		"with a BOM":             "\ufeff*.key\r\nStraße/",
		"UTF-16LE":               utf16(binary.LittleEndian, text),
		"UTF-16BE":               utf16(binary.BigEndian, text),
		"two in one":             "\ufeffStraße/\n\ufeff*.key",
		"old line breaks":        "*.key\rStraße/\r",
		"a comment in Latin-1":   "# f\xfcr uns\n*.key\nStraße\n",
		"spaces and tabs":        " *.key \t\nStraße/\t\n",
		"many lines":             strings.Repeat("#\n", 20_000) + text,
		"one long line":          strings.Repeat("x", 100_000) + "\n" + text,
		"patterns of git":        "/**/*.key\n**/Straße/**\n**/Straße",
		"what is taken back":     "*\n!z\n!a/\n!b.x\n",
		"a link to a list of it": "",
	} {
		t.Run(name, func(t *testing.T) {
			dir := sharetest.MakeFiles(t, t.TempDir(), "id.key", "a/id.key", "a/b.x", "a/Straße/f", "z")
			if saved != "" {
				sharetest.WriteFile(t, dir, IgnoreFile, saved)
			} else {
				sharetest.Symlink(t, sharetest.WriteFile(t, t.TempDir(), "list", text), filepath.Join(dir, IgnoreFile))
			}
			wantWalk(t, walkDir(t, dir, nil), []string{"a/b.x", "z"})
		})
	}
}

// An ignore file takes nothing back that the command leaves out; one further down takes back what one above
// it leaves out.
func TestWalkKeepsToTheOrderOfPatterns(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a.key", "a.txt", "sub/a.key", "sub/a.txt")
	sharetest.WriteFile(t, dir, IgnoreFile, "*.txt\n")
	sharetest.WriteFile(t, dir, "sub/"+IgnoreFile, "!*.txt\n!*.key\n")
	wantWalk(t, walkDir(t, dir, excluding(t, "*.key")), []string{"sub/a.txt"})
}

// What is left out by a pattern is not warned of, whatever is wrong with it.
func TestWalkDoesNotWarnOfWhatIsLeftOut(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a")
	sharetest.Symlink(t, "nowhere", filepath.Join(dir, "dangling"))
	sharetest.Symlink(t, "/", filepath.Join(dir, "out"))
	sharetest.MakeFIFO(filepath.Join(dir, "fifo"))
	wantWalk(t, walkDir(t, dir, excluding(t, "dangling", "out/", "fifo")), []string{"a"})
}

func TestWalkDoesNotWaitForAnIgnoreFileThatIsAFIFO(t *testing.T) {
	dir := sharetest.MakeFiles(t, t.TempDir(), "a")
	fifo := filepath.Join(dir, IgnoreFile)
	if err := sharetest.MakeFIFO(fifo); err != nil {
		t.Skipf("no FIFOs here: %v", err)
	}
	// With a writer that writes nothing a read would never end.
	writer, err := os.OpenFile(fifo, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	if err := walkFails(t, dir); !errors.Is(err, report.ErrIgnoreFile) {
		t.Errorf("walk = %v, want that the ignore file can't be read", err)
	}
}

func TestEachIgnoreFileOfADirectoryCounts(t *testing.T) {
	dir := t.TempDir()
	sharetest.WriteFile(t, dir, IgnoreFile, "*.key\n")
	sharetest.WriteFile(t, dir, "a/.P2Pignore", "one\n!two\n!*.key\n")
	sharetest.WriteFile(t, dir, "a/.p2pignore (ann, 2026-12-20 3f9a)", "two\n!one\n!public.key\n")
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	rules := NewRules(root, System{}, nil, func(report.Problem) {})
	for local, want := range map[string]bool{"a/one": true, "a/two": true, "a/my.key": true, "a/public.key": false, "a/three": false} {
		if got, err := rules.Excludes(local, false); got != want || err != nil {
			t.Errorf("Excludes(%q) = %v, %v; want %v", local, got, err, want)
		}
	}
}

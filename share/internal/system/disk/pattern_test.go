package disk

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// gitTable holds what git says of patterns: "> " begins a line of an ignore file, and below it stand paths,
// "+ " what is left out and "- " what is not; a directory ends in '/'.
const gitTable = "testdata/gitignore.txt"

type gitCase struct {
	lines []string
	paths map[string]bool
	order []string
}

func readGitTable(t *testing.T) (cases []gitCase) {
	t.Helper()
	data, err := os.ReadFile(gitTable)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		line = strings.TrimSuffix(line, "\n")
		if line == "" || line[0] == '#' {
			continue
		}
		mark, rest := line[0], line[2:]
		if mark == '>' && (len(cases) == 0 || len(cases[len(cases)-1].order) > 0) {
			cases = append(cases, gitCase{paths: map[string]bool{}})
		}
		c := &cases[len(cases)-1]
		if mark == '>' {
			c.lines = append(c.lines, rest)
			continue
		}
		c.paths[rest] = mark == '+'
		c.order = append(c.order, rest)
	}
	return cases
}

// leavesOut tells whether a walk leaves out p: a directory on the way may be left out with all that is in it.
func (list *patterns) leavesOut(p string) bool {
	file, dir := strings.CutSuffix(p, "/")
	for at := range file {
		if file[at] == '/' && list.excludesPath(file[:at], true) {
			return true
		}
	}
	return list.excludesPath(file, dir)
}

func TestPatternsMeanWhatGitTakesThemFor(t *testing.T) {
	if *sharetest.Update {
		askGit(t)
	}
	for _, c := range readGitTable(t) {
		lines, problems := parseIgnore([]byte(strings.Join(c.lines, "\n")))
		list := newPatterns("", lines, nil)
		for _, p := range c.order {
			if got := list.leavesOut(p); got != c.paths[p] {
				t.Errorf("%q leaves out %q: %v, want %v (%v)", c.lines, p, got, c.paths[p], problems)
			}
		}
	}
}

// runGit runs git in dir. That check-ignore finds nothing is no error.
func runGit(t *testing.T, dir, in string, args ...string) string {
	t.Helper()
	cmd := exec.Command("git", args...)
	cmd.Dir = dir
	cmd.Stdin = strings.NewReader(in)
	cmd.Env = append(os.Environ(), "GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL="+os.DevNull)
	out, err := cmd.Output()
	if err != nil && (cmd.ProcessState == nil || cmd.ProcessState.ExitCode() != 1) {
		t.Fatalf("git %v: %v", args, err)
	}
	return string(out)
}

// Random patterns leave out the same files as in git, but for what the table says.
func TestRandomPatternsMeanWhatGitTakesThemFor(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("there is no git to compare with")
	}
	const seed = 1
	random := rand.New(rand.NewPCG(seed, 0))
	dir := t.TempDir()
	of := func(parts ...string) string { return parts[random.IntN(len(parts))] }
	var sets [][]string
	var ask strings.Builder
	var files []string
	for range 60 {
		files = append(files, strings.Repeat(of("a", "b", "ab")+"/", random.IntN(2))+of("a/", "b/", "ab/", "")+of("a", "b", "ab", "ba", "a.b"))
	}
	for n := range 400 {
		var lines []string
		for range 1 + random.IntN(4) {
			line := of("", "", "", "!", "/")
			for range 1 + random.IntN(5) {
				line += of("a", "b", "a", "b", ".", "*", "**", "**/", "/", "/", "?", "[ab]", "[!a]", `\a`)
			}
			lines = append(lines, line)
		}
		sets = append(sets, lines)
		sharetest.WriteFile(t, dir, fmt.Sprintf("%d/.gitignore", n), strings.Join(lines, "\n")+"\n")
		for _, f := range files { // none is there: git goes by their paths
			fmt.Fprintf(&ask, "%d/%s\x00", n, f)
		}
	}
	runGit(t, dir, "", "init", "-q")
	ignored := map[string]bool{}
	for path := range strings.SplitSeq(runGit(t, dir, ask.String(), "check-ignore", "--no-index", "--stdin", "-z"), "\x00") {
		ignored[path] = true
	}
	for n, lines := range sets {
		list, _ := parseIgnore([]byte(strings.Join(lines, "\n")))
		for _, f := range files {
			if got, want := newPatterns("", list, nil).leavesOut(f), ignored[fmt.Sprintf("%d/%s", n, f)]; got != want {
				t.Errorf("%q leaves out %q: %v, want %v", lines, f, got, want)
			}
		}
	}
}

// askGit writes the table anew with the answers of the git that is here.
func askGit(t *testing.T) {
	dir := t.TempDir()
	git := func(in string, args ...string) string { return runGit(t, dir, in, args...) }
	git("", "init", "-q")
	data, err := os.ReadFile(gitTable)
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	for line := range strings.Lines(string(data)) {
		if line[0] != '#' {
			break
		}
		out.WriteString(line)
	}
	for _, c := range readGitTable(t) {
		out.WriteByte('\n')
		for _, line := range c.lines {
			fmt.Fprintf(&out, "> %s\n", line)
		}
		// What is not there git takes for a file.
		sharetest.WriteFile(t, dir, "files/.gitignore", strings.Join(c.lines, "\n")+"\n")
		sharetest.WriteFile(t, dir, "dirs/.gitignore", strings.Join(c.lines, "\n")+"\n")
		var ask strings.Builder
		name := func(p string) string {
			if d, ok := strings.CutSuffix(p, "/"); ok {
				return "dirs/" + d
			}
			return "files/" + p
		}
		for _, p := range c.order {
			ask.WriteString(name(p) + "\x00")
			if strings.HasSuffix(p, "/") {
				sharetest.MakeFiles(t, dir, "dirs/"+p)
			}
		}
		ignored := strings.Split(git(ask.String(), "check-ignore", "--no-index", "--stdin", "-z"), "\x00")
		for _, p := range c.order {
			mark := '-'
			if slices.Contains(ignored, name(p)) {
				mark = '+'
			}
			fmt.Fprintf(&out, "%c %s\n", mark, p)
		}
	}
	if err := os.WriteFile(filepath.FromSlash(gitTable), out.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

// What a pattern left out when it was one of path.Match, it leaves out now.
func TestPatternsLeaveOutWhatTheyDid(t *testing.T) {
	names := []string{"a", "ab", "a.key", "b.key", "!x", "x", "#x", "é.key", "a b", "[", "]", "-", "a-b", "A", "*", "**"}
	globs := []string{"*", "?", "*.key", "a*", "a?", "?.key", "**", "**.key", "[ab].key", "[^a]", "[a-z]*", `\*`, `\!x`, "!x", "#x", "a b", "é.*", "[^/]", "*-*", `[\]]`, `[\-]`}
	for _, glob := range globs {
		list, err := ReadPattern(glob)
		if err != nil {
			t.Errorf("%q: %v", glob, err)
		}
		for _, name := range names {
			if did, err := path.Match(glob, name); err == nil && did && !newPatterns("", list, nil).excludesPath(name, false) {
				t.Errorf("%q does not leave out %q any more", glob, name)
			}
		}
	}
	for _, row := range []struct{ glob, path string }{
		{"a/*", "a/b"}, {"**/b", "a/b"}, {"a/**", "a/b"}, {"a/**/c", "a/b/c"}, {"*/*.key", "a/b.key"}, {"/a/b", "a/b"}, {"a/b/", "a/b"}, {"?/b", "a/b"},
	} {
		p, err := ParsePattern(row.glob)
		if err != nil || !p.Matches(row.path, true) {
			t.Errorf("%q does not match %q any more (%v)", row.glob, row.path, err)
		}
	}
}

// A pattern takes no time that grows with more than the product of lengths, or so.
func BenchmarkPatternOfManyStars(b *testing.B) {
	p, err := ParsePattern(strings.Repeat("*a", 50) + "b")
	if err != nil {
		b.Fatal(err)
	}
	name := strings.Repeat("a", 250)
	for b.Loop() {
		p.Matches(name, false)
	}
}

func FuzzPattern(f *testing.F) {
	for _, s := range []string{"**/*.key", "[!a-z]*/", `a\`, "[[:alpha:]-]x/**", "!**/a/**/*b*"} {
		f.Add(s, "a/b/my.key")
	}
	f.Fuzz(func(t *testing.T, text, name string) {
		list, _ := ReadPattern(text)
		newPatterns("", list, nil).excludesPath(name, true)
	})
}

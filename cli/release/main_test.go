package main

import (
	"debug/macho"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli"
	"github.com/p2pshare/p2pshare/node/kit/testset"
)

func TestReleaseHasTheVersionOfTheSource(t *testing.T) {
	if _, err := exec.LookPath("git"); err != nil {
		t.Skip("needs git")
	}
	r := release{root: t.TempDir(), modTime: time.Unix(1<<30, 0).UTC()}
	t.Setenv("GIT_CEILING_DIRECTORIES", filepath.Dir(r.root))
	for _, name := range []string{"GIT_DIR", "GIT_INDEX_FILE", "GIT_WORK_TREE"} { // git sets them for its hooks
		t.Setenv(name, "")
		os.Unsetenv(name)
	}
	git := func(args ...string) string {
		t.Helper()
		out, err := commandOutput(r.root, append([]string{"git", "-c", "user.name=test", "-c", "user.email=", "-c", "commit.gpgsign=false"}, args...)...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	check := func(program, deb string) {
		t.Helper()
		r.useVersionOfSource()
		got := []string{r.baseName("linux/arm"), r.programVersion(), r.packageVersion()}
		if want := []string{"p2pshare_" + cli.Version + "_linux_arm", cli.Version + program, cli.Version + deb}; !slices.Equal(got, want) {
			t.Errorf("the files, the program and the package have %q, want %q", got, want)
		}
	}
	check("", "-1")

	git("init")
	git("commit", "--allow-empty", "-m", "first")
	commit := git("rev-parse", "HEAD")[:8]
	check("+"+commit, "-20040110133704."+commit)

	if err := os.WriteFile(filepath.Join(r.root, "new.go"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	git("add", "new.go")
	check("+"+commit+".dirty", "-20040110133704."+commit+".dirty")
}

// macOS needs the load command LC_UUID. Each version must have its own.
func TestMacProgramsHaveAUUID(t *testing.T) {
	testset.Long(t, "compiles the runtime for macOS")
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":               "module " + module + "\n\ngo 1.27\n",
		"cli/p2pshare/main.go": "package main\n\nfunc main() {}\n",
	} {
		if err := os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	seen := map[string]bool{}
	for _, version := range []string{"v1", "v2"} {
		path := filepath.Join(dir, version)
		if err := (&release{version: version}).buildProgram(dir, path, "darwin", "arm64"); err != nil {
			t.Fatal(err)
		}
		program, err := macho.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer program.Close()
		for _, l := range program.Loads {
			if raw := l.Raw(); program.ByteOrder.Uint32(raw) == 0x1b {
				seen[string(raw)] = true
			}
		}
	}
	if len(seen) != 2 {
		t.Errorf("two versions have %d different UUIDs", len(seen))
	}
}

// The program in this test contains a package from outside the source directory, and that package differs for
// the second build.
func TestCheckFindsWhatComesFromThisMachine(t *testing.T) {
	testset.Long(t, "builds programs, and first the runtime with the flags of a release")
	dir := t.TempDir()
	write := func(path, text string) {
		t.Helper()
		path = filepath.Join(dir, filepath.FromSlash(path))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	write("here/source/go.mod", "module "+module+"\n\ngo 1.27\n\nrequire outside.example v0.0.0\n\nreplace outside.example => ../../outside\n")
	write("here/source/LICENSE", "ours")
	write("here/source/CHANGELOG.md", "new")
	write("here/source/cli/p2pshare/main.go", "package main\n\nimport \"outside.example\"\n\nfunc main() { println(outside.Name) }\n")
	for place, name := range map[string]string{"": "here", "tmp/": "hers"} {
		write(place+"outside/go.mod", "module outside.example\n\ngo 1.27\n")
		write(place+"outside/LICENSE", "theirs")
		write(place+"outside/name.go", "package outside\n\nconst Name = \""+name+"\"\n")
	}
	t.Setenv("TMPDIR", filepath.Join(dir, "tmp")) // the copy of the source is created there
	t.Setenv("TMP", filepath.Join(dir, "tmp"))
	r := release{root: filepath.Join(dir, "here", "source"), out: dir, version: "v0", modTime: time.Unix(1<<30, 0), check: true}
	if _, err := r.makeAndCheckTarget("linux/amd64"); err == nil || !strings.Contains(err.Error(), "built twice") {
		t.Errorf("one = %v, want that the two differ", err)
	}
	if left, err := filepath.Glob(filepath.Join(dir, "tmp", "p2pshare-release-*")); err != nil || len(left) > 0 {
		t.Errorf("left behind: %v, %v", left, err)
	}
}

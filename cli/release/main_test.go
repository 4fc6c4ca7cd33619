package main

import (
	"debug/macho"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/node/testset"
)

// macOS needs the load command LC_UUID. Each version must have its own.
func TestMacProgramsHaveAUUID(t *testing.T) {
	testset.Long(t, "compiles the runtime for macOS")
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":               "module " + module + "\n\ngo 1.26\n",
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
	write("here/source/go.mod", "module "+module+"\n\ngo 1.26\n\nrequire outside.example v0.0.0\n\nreplace outside.example => ../../outside\n")
	write("here/source/LICENSE", "ours")
	write("here/source/CHANGELOG.md", "new")
	write("here/source/cli/p2pshare/main.go", "package main\n\nimport \"outside.example\"\n\nfunc main() { println(outside.Name) }\n")
	for place, name := range map[string]string{"": "here", "tmp/": "hers"} {
		write(place+"outside/go.mod", "module outside.example\n\ngo 1.26\n")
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

package checks

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// TestEverythingCompilesOnOtherSystems checks the types of all packages and their tests for other systems. It
// reads imported packages from their source, without the bodies of functions, so that nothing is compiled.
func TestEverythingCompilesOnOtherSystems(t *testing.T) {
	testset.Long(t, "reads the source of all dependencies")
	if testing.Short() {
		t.Skip("starts no goroutines of p2pshare")
	}
	for _, system := range []string{"darwin/arm64", "linux/arm", "linux/arm64", "windows/amd64"} {
		t.Run(system, func(t *testing.T) {
			goos, arch, _ := strings.Cut(system, "/")
			if err := checkTypes(goos, arch, module+"/..."); err != nil {
				t.Error(err)
			}
		})
	}
}

// A build with an error in a file for one system must be found on all systems.
func TestTypesAreCheckedForTheGivenSystem(t *testing.T) {
	testset.Long(t, "reads the source of the standard library")
	if testing.Short() {
		t.Skip("starts no goroutines of p2pshare")
	}
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":           "module example\n\ngo 1.27\n",
		"a.go":             "package example\n\nvar here = system\n",
		"a_linux.go":       "package example\n\nimport \"syscall\"\n\nvar system = syscall.Dup2\n", // only on some processors
		"a_windows.go":     "package example\n\nvar system = 1\n",
		"a_test.go":        "package example\n\nvar _ int = here\n",
		"b_darwin_test.go": "package example_test\n\nfunc f() { unused := 1 }\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	t.Chdir(dir)
	for system, want := range map[string]string{
		"linux amd64":   "a_test.go:3:13: cannot use here",
		"linux arm64":   "a_linux.go:5:22: undefined: syscall.Dup2",
		"windows amd64": "",
		"darwin arm64":  "a.go:3:12: undefined: system",
		"darwin amd64":  "b_darwin_test.go:3:12: declared and not used: unused",
	} {
		goos, arch, _ := strings.Cut(system, " ")
		if err := checkTypes(goos, arch, "."); (want == "" && err != nil) || (want != "" && (err == nil || !strings.Contains(err.Error(), want))) {
			t.Errorf("%s: %v, want %q", system, err, want)
		}
	}
}

// checkTypes returns the errors that a compiler would find in the matching packages and their tests.
func checkTypes(goos, arch, pattern string) error {
	_, err := loadTypes(goos, arch, "-test", pattern)
	return err
}

// loadTypes returns the packages that go list finds with these arguments, and all that they import, by their paths.
func loadTypes(goos, arch string, args ...string) (map[string]*types.Package, error) {
	c := exec.Command("go", append([]string{"list", "-deps", "-json=ImportPath,Dir,GoFiles,ImportMap,DepOnly"}, args...)...)
	c.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+goos, "GOARCH="+arch)
	c.Stderr = os.Stderr
	out, err := c.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := c.Start(); err != nil {
		return nil, err
	}
	var found []error
	checked := map[string]*types.Package{"unsafe": types.Unsafe}
	files := token.NewFileSet()
	for list := json.NewDecoder(out); ; { // imported packages come first
		var p struct {
			ImportPath, Dir string
			GoFiles         []string
			ImportMap       map[string]string
			DepOnly         bool
		}
		if err := list.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, errors.Join(err, c.Wait())
		}
		if p.ImportPath == "unsafe" || strings.HasSuffix(p.ImportPath, ".test") { // a generated main package
			continue
		}
		var parsed []*ast.File
		for _, name := range p.GoFiles {
			f, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, errors.Join(err, c.Wait())
			}
			parsed = append(parsed, f)
		}
		conf := types.Config{
			Sizes:            types.SizesFor("gc", arch),
			IgnoreFuncBodies: p.DepOnly,
			Error: func(err error) {
				if !p.DepOnly {
					found = append(found, err)
				}
			},
			Importer: importFrom(func(path string) (*types.Package, error) {
				if mapped, ok := p.ImportMap[path]; ok {
					path = mapped
				}
				if known := checked[path]; known != nil {
					return known, nil
				}
				return nil, fmt.Errorf("go list does not mention %s", path)
			}),
		}
		path, _, _ := strings.Cut(p.ImportPath, " ") // without the test that the package is compiled for
		checked[p.ImportPath], _ = conf.Check(path, files, parsed, nil)
	}
	return checked, errors.Join(append(found, c.Wait())...)
}

// importFrom implements types.Importer.
type importFrom func(path string) (*types.Package, error)

func (f importFrom) Import(path string) (*types.Package, error) { return f(path) }

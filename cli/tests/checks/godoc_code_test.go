package checks

import (
	"bytes"
	"errors"
	"go/ast"
	"go/doc/comment"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// goCode matches Go examples in the manual.
var goCode = regexp.MustCompile("(?s)```go\n(.*?)```")

// namedFunc matches the beginning of an example that is a whole function.
var namedFunc = regexp.MustCompile(`^func \w+\(`)

// The manual's example of sending must be the one that go test runs.
func TestExampleOfSendingIsRun(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "cli", "manual", "embedding.md"))
	if err != nil {
		t.Fatal(err)
	}
	examples, err := os.ReadFile(filepath.Join(root, "share", "example_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	shown := regexp.MustCompile("(?s)func send\\(.*?\n}\n").Find(page)
	if shown == nil || !bytes.Contains(examples, shown) {
		t.Errorf("share/example_test.go lacks the function send of embedding.md:\n%s", shown)
	}
}

// The Go examples in package comments and in the manual must compile. They may use undefined variables that
// belong to the reader's program, but must use the API of this module correctly.
func TestCodeInDocumentsCompiles(t *testing.T) {
	testset.Long(t, "takes much processor time")
	t.Parallel()
	sources := map[string]string{} // function bodies, by origin
	for _, dir := range public {
		p := parsePackage(t, dir)
		var code strings.Builder
		for _, block := range p.doc.Parser().Parse(p.doc.Doc).Content {
			if c, ok := block.(*comment.Code); ok && parses(c.Text) {
				code.WriteString(statements(c.Text))
			}
		}
		if code.Len() > 0 {
			sources[dir] = code.String()
		}
	}
	if len(sources) < 4 { // node, share, share/content and coord
		t.Errorf("only %d package comments have code", len(sources))
	}
	page, err := os.ReadFile(filepath.Join(root, "cli", "manual", "embedding.md"))
	if err != nil {
		t.Fatal(err)
	}
	for i, found := range goCode.FindAllStringSubmatch(string(page), -1) {
		sources["manual/embedding.md, "+strconv.Itoa(i)] = namedFunc.ReplaceAllString(found[1], "_ = func(")
	}
	look := exportData(t)
	for from, code := range sources {
		var file strings.Builder
		file.WriteString("package p\nimport (\n\"context\"\n\"time\"\n")
		for _, dir := range public {
			if path.Base(dir) != "report" { // two packages have this name, and programs need only the aliases of their types
				file.WriteString("\"" + module + "/" + dir + "\"\n")
			}
		}
		file.WriteString(")\nfunc _(ctx context.Context) {\n//line code:1\n" + code + "}")
		fset := token.NewFileSet()
		f, err := parser.ParseFile(fset, "code", file.String(), 0)
		if err != nil {
			t.Errorf("%s: %v\n%s", from, err, code)
			continue
		}
		config := types.Config{Importer: importer.ForCompiler(fset, "gc", look), Error: func(err error) {
			if e := (types.Error{}); !errors.As(err, &e) || !concernsReader(e) {
				t.Errorf("%s: %v\n%s", from, err, code)
			}
		}}
		config.Check("p", fset, []*ast.File{f}, nil) // config.Error reports the errors
	}
}

var undefinedHere = regexp.MustCompile(`^undefined: [a-z]\w*$`)

// concernsReader reports whether an error concerns only the reader's own part of an example.
func concernsReader(e types.Error) bool {
	return e.Soft || undefinedHere.MatchString(e.Msg) || strings.HasPrefix(e.Msg, "no new variables")
}

// statements replaces placeholders in an example, so that it can be compiled.
func statements(code string) string { return strings.ReplaceAll(code, "{ … }", "{}") }

// parses reports whether text is code, not a diagram or a table.
func parses(code string) bool {
	_, err := parser.ParseExpr("func() {\n" + statements(code) + "}")
	return err == nil && strings.Contains(code, "(")
}

// exportData returns a function that opens the compiler's export data of the public packages and their
// dependencies.
func exportData(t *testing.T) func(string) (io.ReadCloser, error) {
	t.Helper()
	args := []string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}", "time"}
	for _, dir := range public {
		args = append(args, path.Join(module, dir))
	}
	list := exec.Command("go", args...)
	list.Env = append(os.Environ(), "CGO_ENABLED=0") // like the program, so that these packages are compiled only once
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	files := map[string]string{}
	for line := range strings.Lines(string(out)) {
		name, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		files[name] = file
	}
	return func(name string) (io.ReadCloser, error) { return os.Open(files[name]) }
}

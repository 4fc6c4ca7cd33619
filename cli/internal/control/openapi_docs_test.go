package control

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node"
)

// readSource reads the comments of the fields of all types that may be in the API, and the values of their
// constants. If two types have the same name, one that other modules can import takes precedence over an
// internal one.
func readSource(t *testing.T) *schemas {
	t.Helper()
	s := &schemas{docs: map[string]string{}, words: map[string][]string{}, all: object{}, routes: listRoutes(t)}
	readSourceIn(t, s, false)
	readSourceIn(t, s, true)
	return s
}

func readSourceIn(t *testing.T, s *schemas, internal bool) {
	t.Helper()
	for _, dir := range []string{".", "../fault", "../../../share", "../../../coord", "../../../node"} {
		err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") ||
				strings.Contains(filepath.ToSlash(path), "/internal/") != internal {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
			if err == nil {
				readFieldDocs(file, s.docs)
				readWords(file, s.words)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// readFieldDocs adds the comments of the fields of a file's types to docs, unless docs already has a comment
// for that type and field.
func readFieldDocs(file *ast.File, docs map[string]string) {
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.TypeSpec)
		if !ok {
			return true
		}
		if typ, ok := spec.Type.(*ast.StructType); ok {
			for _, f := range typ.Fields.List {
				text := strings.Join(strings.Fields(f.Doc.Text()+" "+f.Comment.Text()), " ")
				for _, name := range f.Names {
					if key := spec.Name.Name + "." + name.Name; docs[key] == "" && !strings.HasPrefix(text, "guarded by") {
						docs[key] = text
					}
				}
			}
		}
		return true
	})
}

// readWords adds the string constants of a file to words, by the names that reflect uses for their types.
func readWords(file *ast.File, words map[string][]string) {
	ast.Inspect(file, func(n ast.Node) bool {
		spec, ok := n.(*ast.ValueSpec)
		if !ok || len(spec.Values) != 1 {
			return true
		}
		name := ""
		switch typ := spec.Type.(type) {
		case *ast.Ident:
			name = file.Name.Name + "." + typ.Name
		case *ast.SelectorExpr:
			name = strings.Replace(fmt.Sprint(typ.X), "share", "report", 1) + "." + typ.Sel.Name // package share has aliases for types of package report
			if name == "node.Via" {
				name = reflect.TypeFor[node.Via]().String() // package node has an alias, too
			}
		}
		if value, ok := spec.Values[0].(*ast.BasicLit); ok && value.Kind == token.STRING && name != "" {
			if word, err := strconv.Unquote(value.Value); err == nil && word != "" {
				words[name] = append(words[name], word)
			}
		}
		return true
	})
}

package checks

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// ownMark is the sentence in the comment of a package or a name that other programs should not use.
const ownMark = "It is for p2pshare itself, and may change."

// marks has the packages and names whose comments have ownMark, such as share/synclab or share.Library.BeginCommand.
type marks map[string]bool

func hasMark(comment *ast.CommentGroup) bool {
	return strings.Contains(strings.Join(strings.Fields(comment.Text()), " "), ownMark)
}

// addFile adds the marks in a file of the package in dir.
func (m marks) addFile(dir string, f *ast.File) {
	add := func(name string, comments ...*ast.CommentGroup) {
		if slices.ContainsFunc(comments, hasMark) {
			m[name] = true
		}
	}
	add(dir, f.Doc)
	for _, d := range f.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			name := d.Name.Name
			if d.Recv != nil {
				name = receiver(d) + "." + name
			}
			add(dir+"."+name, d.Doc)
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				switch s := spec.(type) {
				case *ast.ValueSpec:
					for _, name := range s.Names {
						add(dir+"."+name.Name, d.Doc, s.Doc, s.Comment)
					}
				case *ast.TypeSpec:
					add(dir+"."+s.Name.Name, d.Doc, s.Doc, s.Comment)
					if members, isStruct := s.Type.(*ast.StructType); isStruct {
						for _, field := range members.Fields.List {
							for _, name := range field.Names {
								add(dir+"."+s.Name.Name+"."+name.Name, field.Doc, field.Comment)
							}
						}
					}
				}
			}
		}
	}
}

// cover reports whether a name has the mark, or its type, its package or a package above that.
func (m marks) cover(name string) bool {
	for name != "" && !m[name] {
		name = name[:max(0, strings.LastIndexAny(name, "./"))]
	}
	return name != ""
}

// readMarks returns the marks of the module in the directory checkout, and the directories of its importable packages.
func readMarks(t *testing.T, checkout string) (_ marks, importable []string) {
	m := marks{}
	dirs := map[string]bool{}
	err := fs.WalkDir(os.DirFS(checkout), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && slices.Contains([]string{".git", "testdata", "node_modules"}, d.Name()):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join(checkout, name), nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		dir := path.Dir(name)
		m.addFile(dir, f)
		if f.Name.Name != "main" && !strings.Contains(dir, "/internal/") {
			dirs[dir] = true
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return m, slices.Sorted(maps.Keys(dirs))
}

func TestPackagesOutsideTheLibraryAreMarked(t *testing.T) {
	m, importable := readMarks(t, root)
	for _, dir := range importable {
		isLibrary := slices.Contains(public, dir) || dir == "node/nodetest"
		if !isLibrary && !m[dir] {
			t.Errorf("move %s below internal, or end its package comment with %q", dir, ownMark)
		}
	}
}

func TestMarkedNamesAreNotPromised(t *testing.T) {
	code := strings.ReplaceAll(`package p
		type Library struct {
			Kept int
			Own int // MARK
		}
		func (Library) Get() {}
		// MARK
		func (Library) Begin() {}
		type Peer struct{ Library }
		// MARK
		type Lab struct{ Size int }
		func (Lab) Run() {}
		type Bench = Lab
		// MARK
		type Way int
		const Direct Way = 1
		// MARK
		const Limit = 1`, "MARK", ownMark)
	files := token.NewFileSet()
	f, err := parser.ParseFile(files, "p.go", code, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	p, err := new(types.Config).Check(path.Join(module, "p"), files, []*ast.File{f}, nil)
	if err != nil {
		t.Fatal(err)
	}
	m := marks{}
	m.addFile("p", f)
	d := describeAPI(map[string]*types.Package{p.Path(): p}, nil, m)
	got := map[string]bool{}
	for _, line := range d.listUnmarked() {
		got[strings.Fields(line)[0]] = true
	}
	want := strings.Fields("p.Library p.Library.Get p.Library.Kept p.Peer p.Peer.Get p.Peer.Library")
	if names := slices.Sorted(maps.Keys(got)); !slices.Equal(names, want) {
		t.Errorf("promised names = %q, want %q", names, want)
	}
}

package checks

import (
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

var (
	goFile    = regexp.MustCompile(`\b[\w/]+\.go\b`)
	ourFolder = regexp.MustCompile(`\b(?:node|share|coord|cli)/[a-z]+(?:/[a-z]+)*\b`)
	docLink   = regexp.MustCompile(`\[\*?([A-Za-z]\w*(?:\.[A-Z]\w*)*)\]`)
	dotted    = regexp.MustCompile(`\b(?:[a-z]+\.)?[A-Z]\w*(?:\.[A-Z]\w*)+\b|\b[a-z]+\.[A-Z]\w*\b`)
	quoted    = regexp.MustCompile(`"[^"\n]*"`)
	twoHumps  = regexp.MustCompile(`\b[A-Z][a-z]+[A-Z]\w*\b`)
)

// others lists words in mixed case that are not names in the code.
var others = strings.Fields(`GiB KiB MiB TiB PiB JavaScript WebDAV WebTransport BitTorrent GitHub PeerID AutoNAT`)

// public lists the packages that other programs may import.
var public = []string{"node", "share", "share/content", "share/names", "share/report", "coord", "coord/report"}

// goPackage is a package as "go doc" shows it.
type goPackage struct {
	dir   string
	fset  *token.FileSet
	files map[string]*ast.File // by path
	doc   *doc.Package
}

// parsePackage parses the package in a directory of the module.
func parsePackage(t *testing.T, dir string) goPackage {
	t.Helper()
	p := goPackage{dir: dir, fset: token.NewFileSet(), files: map[string]*ast.File{}}
	paths, err := filepath.Glob(filepath.Join(root, dir, "*.go"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("%s has no Go files: %v", dir, err)
	}
	var files []*ast.File
	for _, name := range paths {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(p.fset, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		p.files[name] = f
		files = append(files, f)
	}
	p.doc, err = doc.NewFromFiles(p.fset, files, module+"/"+dir, doc.PreserveAST)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestGoDocMentionsOnlyExistingNames(t *testing.T) {
	names := map[string]map[string]bool{}
	for _, dir := range public {
		own := parsePackage(t, dir).names(t)
		maps.Copy(own, names[path.Base(dir)]) // two packages are called report
		names[path.Base(dir)] = own
	}
	for _, dir := range public {
		p := parsePackage(t, dir)
		own := path.Base(dir)
		there := func(name string) bool {
			first, rest, _ := strings.Cut(name, ".")
			if of, ours := names[first]; ours && rest != "" {
				return of[rest]
			}
			if first[0] < 'a' && slices.ContainsFunc(public, func(dir string) bool { return names[path.Base(dir)][name] }) {
				return true
			}
			return names[own][name] || (first[0] >= 'a' && first[0] <= 'z' && !ownWord(first)) // a name of another module
		}
		for at, text := range p.comments() {
			for _, file := range goFile.FindAllString(text, -1) {
				if _, err := os.Stat(filepath.Join(root, dir, file)); err != nil {
					if _, err := os.Stat(filepath.Join(root, file)); err != nil {
						t.Errorf("%s: there is no %s", at, file)
					}
				}
			}
			for _, folder := range ourFolder.FindAllString(text, -1) {
				if found, _ := filepath.Glob(filepath.Join(root, folder+"*")); len(found) == 0 { // matches Go files, too
					t.Errorf("%s: there is no %s", at, folder)
				}
			}
			for _, l := range docLink.FindAllStringSubmatch(text, -1) {
				if !there(l[1]) && l[1][0] <= 'Z' {
					t.Errorf("%s: [%s] leads nowhere", at, l[1])
				}
			}
			text = quoted.ReplaceAllString(text, "")
			undotted := dotted.ReplaceAllString(text, "")
			for _, name := range slices.Concat(dotted.FindAllString(text, -1), twoHumps.FindAllString(undotted, -1)) {
				if !there(name) && !slices.Contains(others, name) {
					t.Errorf("%s: there is no %s", at, name)
				}
			}
		}
	}
}

// ownWord reports whether a lower-case word before a dot is the name of a public package.
func ownWord(s string) bool {
	return slices.ContainsFunc(public, func(dir string) bool { return path.Base(dir) == s })
}

// names returns the exported names of the package: functions and types, Type.Member, and members without
// their type.
func (p goPackage) names(t *testing.T) map[string]bool {
	all := map[string]bool{}
	add := func(of string, idents ...*ast.Ident) {
		for _, i := range idents {
			if i.IsExported() {
				all[i.Name] = true
				all[of+"."+i.Name] = true
			}
		}
	}
	for _, f := range p.files {
		for _, a := range aliases(f) {
			for name := range parsePackage(t, a.dir).names(t) {
				if member, of := strings.CutPrefix(name, a.name+"."); of {
					all[member] = true
					all[a.spec.Name.Name+"."+member] = true
				}
			}
		}
		for _, d := range f.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				of := ""
				if d.Recv != nil {
					of = strings.Trim(receiver(d), "*")
				}
				add(of, d.Name)
			case *ast.GenDecl:
				for _, s := range d.Specs {
					switch s := s.(type) {
					case *ast.ValueSpec:
						add("", s.Names...)
					case *ast.TypeSpec:
						add("", s.Name)
						if members, ok := s.Type.(*ast.StructType); ok {
							for _, m := range members.Fields.List {
								add(s.Name.Name, m.Names...)
							}
						}
						if members, ok := s.Type.(*ast.InterfaceType); ok {
							for _, m := range members.Methods.List {
								add(s.Name.Name, m.Names...)
							}
						}
					}
				}
			}
		}
	}
	return all
}

// alias is an alias for a type of another package.
type alias struct {
	spec      *ast.TypeSpec
	dir, name string
}

func aliases(f *ast.File) (all []alias) {
	ast.Inspect(f, func(n ast.Node) bool {
		spec, ok := n.(*ast.TypeSpec)
		if !ok || !spec.Assign.IsValid() || !spec.Name.IsExported() {
			return true
		}
		of, ok := spec.Type.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		for _, i := range f.Imports {
			imported, _ := strconv.Unquote(i.Path.Value)
			if dir, ours := strings.CutPrefix(imported, module+"/"); ours && path.Base(dir) == of.X.(*ast.Ident).Name {
				all = append(all, alias{spec, dir, of.Sel.Name})
			}
		}
		return true
	})
	return all
}

func receiver(d *ast.FuncDecl) string {
	of := d.Recv.List[0].Type
	if s, ok := of.(*ast.StarExpr); ok {
		of = s.X
	}
	if i, ok := of.(*ast.Ident); ok {
		return i.Name
	}
	return ""
}

// comments returns all comments that go doc shows, by position.
func (p goPackage) comments() map[string]string {
	all := map[string]string{p.dir: p.doc.Doc}
	add := func(at, text string) { all[p.dir+", "+at] += text + "\n" }
	for _, f := range p.doc.Funcs {
		add(f.Name, f.Doc)
	}
	for _, v := range slices.Concat(p.doc.Consts, p.doc.Vars) {
		add(v.Names[0], v.Doc+inner(v.Decl))
	}
	for _, of := range p.doc.Types {
		add(of.Name, of.Doc+inner(of.Decl))
		for _, f := range slices.Concat(of.Funcs, of.Methods) {
			add(of.Name+"."+f.Name, f.Doc)
		}
		for _, v := range slices.Concat(of.Consts, of.Vars) {
			add(v.Names[0], v.Doc+inner(v.Decl))
		}
	}
	return all
}

// inner returns the comments inside a declaration.
func inner(d *ast.GenDecl) (text string) {
	ast.Inspect(d, func(n ast.Node) bool {
		if c, ok := n.(*ast.CommentGroup); ok {
			text += "\n" + c.Text()
		}
		return true
	})
	return text
}

// All types in exported fields and function signatures must be exported by a public package, so that users
// can look them up.
func TestExportedAPIUsesExportedTypes(t *testing.T) {
	for _, dir := range public {
		p := parsePackage(t, dir)
		for name, f := range p.files {
			hidden := map[string]bool{}
			for _, i := range f.Imports {
				imported, _ := strconv.Unquote(i.Path.Value)
				hidden[path.Base(imported)] = strings.Contains(imported, "/internal/")
			}
			check := func(of string, n ast.Node) {
				ast.Inspect(n, func(n ast.Node) bool {
					switch n := n.(type) {
					case *ast.SelectorExpr:
						if x, ok := n.X.(*ast.Ident); ok && hidden[x.Name] {
							t.Errorf("%s: %s has a type %s.%s, which no user can look up", name, of, x.Name, n.Sel.Name)
						}
						return false
					case *ast.Ident:
						if !n.IsExported() && p.declares(n.Name) {
							t.Errorf("%s: %s has a type %s, which no user can look up", name, of, n.Name)
						}
					}
					return true
				})
			}
			for _, d := range f.Decls {
				switch d := d.(type) {
				case *ast.FuncDecl:
					if d.Name.IsExported() && (d.Recv == nil || token.IsExported(receiver(d))) {
						for _, list := range []*ast.FieldList{d.Type.Params, d.Type.Results} {
							for _, field := range fieldsOf(list) {
								check(d.Name.Name, field.Type)
							}
						}
					}
				case *ast.GenDecl:
					for _, s := range d.Specs {
						s, ok := s.(*ast.TypeSpec)
						if !ok || !s.Name.IsExported() {
							continue
						}
						if members, ok := s.Type.(*ast.StructType); ok {
							for _, field := range members.Fields.List {
								if len(field.Names) > 0 && field.Names[0].IsExported() {
									check(s.Name.Name+"."+field.Names[0].Name, field.Type)
								}
							}
						}
					}
				}
			}
		}
	}
}

func fieldsOf(l *ast.FieldList) []*ast.Field {
	if l == nil {
		return nil
	}
	return l.List
}

// declares reports whether the package declares a type with this name.
func (p goPackage) declares(name string) bool {
	for _, f := range p.files {
		for _, d := range f.Decls {
			if d, ok := d.(*ast.GenDecl); ok && d.Tok == token.TYPE {
				for _, s := range d.Specs {
					if s.(*ast.TypeSpec).Name.Name == name {
						return true
					}
				}
			}
		}
	}
	return false
}

// Option structs must have no unexported fields, so that go doc shows all of their fields.
func TestOptionsHaveNoHiddenFields(t *testing.T) {
	for _, dir := range public {
		for _, typ := range parsePackage(t, dir).doc.Types {
			fields, ok := typ.Decl.Specs[0].(*ast.TypeSpec).Type.(*ast.StructType)
			options := strings.HasSuffix(typ.Name, "Options") || strings.HasSuffix(typ.Name, "Config")
			if ok && options && fields.Incomplete { // "Has unexported fields."
				t.Errorf("%s.%s has fields that go doc does not show", dir, typ.Name)
			}
		}
	}
}

// go doc prints no fields for an alias. So a struct of options is defined in the package that takes it, and the comment
// of an alias names the public package that shows the fields. Only a type with behaviour may be an alias for an internal
// struct, and its comment must then describe the fields.
func TestGoDocShowsTheFieldsOfStructs(t *testing.T) {
	packages := map[string]goPackage{}
	findType := func(dir, name string) *doc.Type {
		if packages[dir].doc == nil {
			packages[dir] = parsePackage(t, dir)
		}
		types := packages[dir].doc.Types
		return types[slices.IndexFunc(types, func(typ *doc.Type) bool { return typ.Name == name })]
	}
	for _, dir := range public {
		for _, f := range parsePackage(t, dir).files {
			for _, a := range aliases(f) {
				target := findType(a.dir, a.name)
				name := a.spec.Name.Name
				fields, isStruct := target.Decl.Specs[0].(*ast.TypeSpec).Type.(*ast.StructType)
				if !isStruct {
					continue
				}
				comment := findType(dir, name).Doc
				switch {
				case slices.Contains(public, a.dir):
					if !strings.Contains(comment, a.dir) {
						t.Errorf("the comment of %s.%s does not say that %s shows its fields", dir, name, a.dir)
					}
				case len(target.Methods) == 0:
					t.Errorf("%s.%s is an alias for a plain struct of %s: define it in a public package", dir, name, a.dir)
				default:
					words := strings.FieldsFunc(comment, func(r rune) bool { return !unicode.IsLetter(r) })
					for _, field := range fields.Fields.List {
						for _, n := range field.Names {
							if n.IsExported() && !slices.Contains(words, n.Name) {
								t.Errorf("the comment of %s.%s does not describe the field %s", dir, name, n.Name)
							}
						}
					}
				}
			}
		}
	}
}

func TestGoDocShowsTheFieldsOfTheManualsTypes(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "cli", "manual", "embedding.md"))
	if err != nil {
		t.Fatal(err)
	}
	packages := map[string]goPackage{"node": parsePackage(t, "node"), "share": parsePackage(t, "share")}
	literals := regexp.MustCompile(`\b(node|share)\.([A-Z]\w*)(?:\{|\) \{ )`).FindAllStringSubmatch(string(page), -1)
	if len(literals) == 0 {
		t.Fatal("embedding.md uses no struct")
	}
	for _, found := range literals {
		showsFields := func(typ *doc.Type) bool {
			_, isStruct := typ.Decl.Specs[0].(*ast.TypeSpec).Type.(*ast.StructType)
			return typ.Name == found[2] && isStruct
		}
		if !slices.ContainsFunc(packages[found[1]].doc.Types, showsFields) {
			t.Errorf("go doc %s.%s shows no fields", found[1], found[2])
		}
	}
}

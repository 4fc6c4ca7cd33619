package checks

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var promise = flag.String("promise", "", "add the names in this `file`, one in each line, to "+promisedFile)

// promisedFile describes the names that the user docs of the last release show, and those that a program needs to use them.
const promisedFile = "testdata/exported.txt"

// TestExportedNamesStay checks that programs that follow these docs still compile, and that their JSON stays the same.
func TestExportedNamesStay(t *testing.T) {
	testset.Long(t, "reads the source of all dependencies")
	file, err := filepath.Abs(promisedFile)
	if err != nil {
		t.Fatal(err)
	}
	promised := readLines(t, file)
	breaks := readBreaks(t)
	var added []string
	if *promise != "" {
		added = readLines(t, *promise)
	}

	t.Chdir(root)
	packages, err := loadTypes("linux", "amd64", module+"/...")
	if err != nil {
		t.Fatal(err)
	}
	present := describeAPI(packages, slices.Concat(promised, added))
	for _, line := range promised {
		if !present[line] && breaks[line] == "" {
			t.Errorf("removed or changed: %s", line)
		}
	}
	if added == nil || t.Failed() {
		return
	}

	for line := range present {
		if slices.Contains(added, nameIn(line)) {
			promised = append(promised, line)
		}
	}
	slices.Sort(promised)
	if err := os.WriteFile(file, []byte(strings.Join(slices.Compact(promised), "\n")+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// nameIn returns the name that a line of promisedFile is about.
func nameIn(line string) string {
	name, _, _ := strings.Cut(line, " ")
	return name
}

func TestOnlyBreakingChangesRemoveLines(t *testing.T) {
	const before = "type T struct{ N int `json:\"n\"` }; func (T) M(a int) {}; func F() *T; type I interface{ A() }; const C = 1"
	describe := func(code string, promised []string) map[string]bool {
		files := token.NewFileSet()
		f, err := parser.ParseFile(files, "p.go", "package p; "+code, 0)
		if err != nil {
			t.Fatal(err)
		}
		p, err := new(types.Config).Check(module+"/share", files, []*ast.File{f}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return describeAPI(map[string]*types.Package{p.Path(): p}, promised)
	}
	promised := slices.Sorted(maps.Keys(describe(before, nil)))
	for _, c := range []struct {
		old, new string
		breaks   bool
	}{
		{"a int", "b int", false},
		{"struct{", "struct{ More bool;", false},
		{"type T", "type T = Moved; type Moved", false},
		{"a int", "a, b int", true},
		{"a int", "a ...int", true},
		{"(T) M", "(T) Renamed", true},
		{"(T) M", "(*T) M", true},
		{"N int", "N int64", true},
		{`"n"`, `"count"`, true},
		{"struct{", "struct{ more []int;", true},
		{"A()", "A(); B()", true},
		{"*T", "T", true},
		{"const C", "var C", true},
	} {
		present := describe(strings.Replace(before, c.old, c.new, 1), promised)
		if breaks := slices.ContainsFunc(promised, func(line string) bool { return !present[line] }); breaks != c.breaks {
			t.Errorf("%q instead of %q: breaks = %v, want %v", c.new, c.old, breaks, c.breaks)
		}
	}
}

// apiDescription collects the facts on which other programs may rely. It looks through aliases, so a type can move.
type apiDescription struct {
	names map[*types.TypeName]string // the one name by which each of our types is described
	lines map[string]bool

	// literals has the aliases for struct literals, which let go doc show the same fields in two packages. Each counts as a type.
	literals []*types.TypeName
}

// describeAPI returns a line for each fact. A type with several names is described by the one whose members are promised.
func describeAPI(packages map[string]*types.Package, promised []string) map[string]bool {
	exported := listExported(packages)
	d := apiDescription{names: map[*types.TypeName]string{}, lines: map[string]bool{}}
	sorted := slices.Sorted(maps.Keys(exported))
	for _, name := range sorted {
		if alias, isType := exported[name].(*types.TypeName); isType && isStructLiteral(alias.Type()) {
			d.literals = append(d.literals, alias)
		}
	}

	weights := map[string]int{}
	for _, line := range promised {
		if name := nameIn(line); exported[name] == nil {
			owner, _, _ := strings.CutLast(name, ".")
			weights[owner] += len(promised)
		} else if !strings.HasPrefix(line, name+" = ") {
			weights[name]++
		}
	}
	slices.SortStableFunc(sorted, func(a, b string) int { return weights[b] - weights[a] })
	for _, name := range sorted {
		if t := d.findOwnType(exported[name]); t != nil {
			d.names[t] = cmp.Or(d.names[t], name)
		}
	}

	for name, object := range exported {
		switch object.(type) {
		case *types.Const:
			d.add("%s const %s", name, d.format(object.Type()))
		case *types.Var:
			d.add("%s var %s", name, d.format(object.Type()))
		case *types.Func:
			d.add("%s %s", name, d.format(object.Type()))
		case *types.TypeName:
			if d.names[d.findOwnType(object)] == name {
				d.addType(name, object.Type())
			} else {
				d.add("%s = %s", name, d.format(object.Type()))
			}
		}
	}
	return d.lines
}

func isStructLiteral(t types.Type) bool {
	_, is := types.Unalias(t).(*types.Struct)
	return is
}

// findOwnType is like ownTypeOf, but also knows the aliases for struct literals.
func (d apiDescription) findOwnType(object types.Object) *types.TypeName {
	if _, isType := object.(*types.TypeName); isType && isStructLiteral(object.Type()) {
		return d.findLiteral(object.Type())
	}
	return ownTypeOf(object)
}

// findLiteral returns the first alias for a struct literal, or nil.
func (d apiDescription) findLiteral(t types.Type) *types.TypeName {
	for _, alias := range d.literals {
		if types.Identical(alias.Type(), t) {
			return alias
		}
	}
	return nil
}

// libraryPackages are those that embedding.md names.
var libraryPackages = []string{"node", "share", "share/content", "share/names", "share/report", "coord", "coord/report"}

// listExported returns the exported objects of the library, by names such as share/names.Path.
func listExported(packages map[string]*types.Package) map[string]types.Object {
	exported := map[string]types.Object{}
	for _, p := range packages {
		dir, ours := strings.CutPrefix(p.Path(), module+"/")
		if !ours || !slices.Contains(libraryPackages, dir) {
			continue
		}
		for _, name := range p.Scope().Names() {
			if token.IsExported(name) {
				exported[dir+"."+name] = p.Scope().Lookup(name)
			}
		}
	}
	return exported
}

// ownTypeOf returns the type of this module that object names, or nil.
func ownTypeOf(object types.Object) *types.TypeName {
	_, isType := object.(*types.TypeName)
	named, isNamed := types.Unalias(object.Type()).(*types.Named)
	if !isType || !isNamed {
		return nil
	}
	if p := named.Obj().Pkg(); p == nil || !within(p.Path(), module) {
		return nil
	}
	return named.Obj()
}

func (d apiDescription) add(format string, args ...any) {
	d.lines[fmt.Sprintf(format, args...)] = true
}

func (d apiDescription) addType(name string, t types.Type) {
	d.add("%s type", name)
	if _, isStruct := t.Underlying().(*types.Struct); !isStruct {
		d.add("%s is %s", name, d.format(t.Underlying()))
	} else if types.Comparable(t) {
		d.add("%s is comparable", name)
	}
	d.addFields(name, t)
	ofValue := types.NewMethodSet(t)
	for m := range types.NewMethodSet(types.NewPointer(t)).Methods() {
		method := m.Obj().(*types.Func)
		switch {
		case !method.Exported():
		case ofValue.Lookup(nil, method.Name()) == nil:
			d.add("%s.%s of a pointer %s", name, method.Name(), d.format(m.Type()))
		default:
			d.add("%s.%s %s", name, method.Name(), d.format(m.Type()))
		}
	}
}

func (d apiDescription) addFields(name string, t types.Type) {
	if pointer, ok := t.(*types.Pointer); ok {
		t = pointer.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok {
		return
	}
	for i := range s.NumFields() {
		if f := s.Field(i); f.Exported() {
			d.add("%s.%s", name, d.formatField(s, i))
		} else if f.Embedded() {
			d.addFields(name, f.Type())
		}
	}
}

func (d apiDescription) formatField(s *types.Struct, i int) string {
	f := s.Field(i)
	kind := "field"
	if f.Embedded() {
		kind = "embeds"
	}
	return strings.TrimSpace(fmt.Sprintln(f.Name(), kind, d.format(f.Type()), s.Tag(i)))
}

// format returns a type as text, without aliases and without the names of parameters.
func (d apiDescription) format(t types.Type) string {
	var parts []string
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		if t.TypeArgs().Len() == 0 {
			return d.nameOf(t.Obj())
		}
		for arg := range t.TypeArgs().Types() {
			parts = append(parts, d.format(arg))
		}
		return d.nameOf(t.Obj()) + "[" + strings.Join(parts, ", ") + "]"
	case *types.Pointer:
		return "*" + d.format(t.Elem())
	case *types.Slice:
		return "[]" + d.format(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), d.format(t.Elem()))
	case *types.Map:
		return "map[" + d.format(t.Key()) + "]" + d.format(t.Elem())
	case *types.Chan:
		return []string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + d.format(t.Elem())
	case *types.Tuple:
		for v := range t.Variables() {
			parts = append(parts, d.format(v.Type()))
		}
		return strings.Join(parts, ", ")
	case *types.Signature:
		params := d.format(t.Params())
		if t.Variadic() {
			params += "..."
		}
		return strings.TrimSuffix("func("+params+") ("+d.format(t.Results())+")", " ()")
	case *types.Struct:
		if alias := d.findLiteral(t); alias != nil {
			return d.names[alias]
		}
		for i := range t.NumFields() {
			parts = append(parts, d.formatField(t, i))
		}
		return "struct{" + strings.Join(parts, "; ") + "}"
	case *types.Interface:
		for m := range t.Methods() {
			parts = append(parts, m.Name()+" "+d.format(m.Type()))
		}
		return "interface{" + strings.Join(parts, "; ") + "}"
	default:
		return t.String()
	}
}

// nameOf also describes a type that programs can reach but not name.
func (d apiDescription) nameOf(t *types.TypeName) string {
	switch {
	case t.Pkg() == nil:
		return t.Name()
	case ownTypeOf(t) == nil:
		return t.Pkg().Name() + "." + t.Name()
	case d.names[t] == "":
		d.names[t] = "internal." + t.Name()
		d.addType(d.names[t], t.Type())
	}
	return d.names[t]
}

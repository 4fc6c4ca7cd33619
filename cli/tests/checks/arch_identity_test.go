package checks

import (
	"go/ast"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestIdentitiesComeFromPackageDisk checks that a function which takes the identity of a file has not got its information
// from package os, which leaves out the ctime and the number on Windows. It does not see information that is passed on.
func TestIdentitiesComeFromPackageDisk(t *testing.T) {
	otherSystem := regexp.MustCompile(`_(linux|unix|bsd|darwin|windows)\.go$`)
	for _, s := range parseModule(t) {
		if s.test || !strings.HasPrefix(s.pkg, "share") || otherSystem.MatchString(s.path) {
			continue
		}
		for _, decl := range s.file.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			fromOS := map[string]bool{} // by the last names of variables and fields
			ast.Inspect(fn, func(n ast.Node) bool {
				switch n := n.(type) {
				case *ast.AssignStmt:
					if call, ok := n.Rhs[0].(*ast.CallExpr); ok {
						sel, isMethod := call.Fun.(*ast.SelectorExpr)
						fromOS[lastName(n.Lhs[0])] = isMethod && slices.Contains([]string{"Stat", "Lstat", "Info"}, sel.Sel.Name) &&
							!slices.Contains([]string{"disk", "Silence"}, lastName(sel.X))
					}
				case *ast.CallExpr:
					if lastName(n.Fun) == "IdentityOf" && fromOS[lastName(n.Args[0])] {
						t.Errorf("%s: %s passes a result of package os to IdentityOf: use disk.Stat, Lstat, StatIn, LstatIn or StatOpen", s.path, fn.Name)
					}
				}
				return true
			})
		}
	}
}

// lastName returns c for the expressions c and a.b.c, and "" for others.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

package checks

import (
	"go/ast"
	"strings"
	"testing"
)

// oneWordPercentMax is the highest share of unexported functions whose name may be a single word. One word is
// enough for get or close on a collection or a resource. Comparable projects have 10 to 14 %.
const oneWordPercentMax = 15

// A function is named by a verb and its object, so that a stack trace or a search says what happens. If its
// comment needs parentheses after the name to read as a sentence, the name lacks the object.
func TestFunctionNamesSayWhatTheyDo(t *testing.T) {
	var documented, unexported, oneWord int
	for _, s := range parseModule(t) {
		for _, decl := range s.file.Decls {
			f, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			name := f.Name.Name
			if f.Doc != nil {
				documented++
			}
			if strings.HasPrefix(f.Doc.Text(), name+"()") {
				t.Errorf("%s: a comment begins with %s(): name the function by a verb and its object", s.path, name)
			}
			if s.test || f.Name.IsExported() || name == "main" || name == "init" {
				continue
			}
			unexported++
			if name == strings.ToLower(name) {
				oneWord++
			}
		}
	}
	if documented == 0 {
		t.Fatal("found no comments of functions: parseModule must keep them")
	}
	if 100*oneWord > oneWordPercentMax*unexported {
		t.Errorf("%d of %d unexported functions have a name of one word, want at most %d %%: add an object to the names of new ones",
			oneWord, unexported, oneWordPercentMax)
	}
}

package checks

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A check of a path that has moved would check nothing, and pass.
func TestPathsOfTheChecksExist(t *testing.T) {
	paths := slices.Concat(testHelpers, pure, changeFolders, opensItself, public, libraryPackages, []string{osfile, initException, librarytest})
	for _, e := range exclusiveImports {
		paths = append(paths, strings.Fields(e.only)...)
	}
	for _, layer := range layers {
		for name := range strings.FieldsSeq(layer.packages) {
			paths = append(paths, path.Join(layer.in, name))
		}
	}

	for _, p := range paths {
		mustExist(t, "a check", p)
	}
}

// The scripts leave out tests and choose packages by their paths, and the manual sends contributors there.
func TestPathsOfTheScriptsAndOfTheMapExist(t *testing.T) {
	ours := regexp.MustCompile(`(?:^|[\s\x60"'(]|\./)((?:cli|coord|share|node|…)/[\w/.*-]*\w)`)
	isNoSource := regexp.MustCompile(`node_modules|\.DS_Store|COMMAND`)
	scripts, _ := filepath.Glob(filepath.Join(root, ".ci", "*")) // the pattern is valid
	for _, file := range append(scripts, root+"/.gitattributes", root+"/cli/manual/developing.md", root+"/cli/manual/testing.md") {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}

		for _, m := range ours.FindAllStringSubmatch(string(text), -1) {
			if !isNoSource.MatchString(m[1]) {
				mustExist(t, filepath.Base(file), strings.Replace(m[1], "…", "share/internal", 1))
			}
		}
	}
}

func mustExist(t *testing.T, namedBy, p string) {
	t.Helper()
	if found, _ := filepath.Glob(filepath.Join(root, p)); len(found) == 0 { // an invalid pattern finds nothing
		t.Errorf("%s names %s, which does not exist", namedBy, p)
	}
}

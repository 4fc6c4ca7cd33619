package checks

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A renamed test would otherwise drop out of the landing check unnoticed.
func TestLandingCheckCoversEachSubject(t *testing.T) {
	e2e := os.DirFS(filepath.Join(root, "cli/tests/e2e"))
	findTests := func(file string) (tests []string) {
		text, err := fs.ReadFile(e2e, file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range regexp.MustCompile(`(?m)^(?:func )?(Test\w+)`).FindAllSubmatch(text, -1) {
			tests = append(tests, string(m[1]))
		}
		return tests
	}
	files, _ := fs.Glob(e2e, "*_test.go") // the pattern is valid
	subjectOf := map[string]string{}
	for _, file := range files {
		for _, test := range findTests(file) {
			subjectOf[test], _, _ = strings.Cut(file, "_")
		}
	}
	isCovered := map[string]bool{"main": true, "bench": true, "lab": true} // these test no part of the program
	for _, test := range findTests("testdata/landing.txt") {
		if subjectOf[test] == "" {
			t.Errorf("landing.txt has %s, which does not exist", test)
		}
		isCovered[subjectOf[test]] = true
	}
	for _, subject := range slices.Compact(slices.Sorted(maps.Values(subjectOf))) {
		if !isCovered[subject] {
			t.Errorf("landing.txt needs a test from the files %s_*", subject)
		}
	}
}

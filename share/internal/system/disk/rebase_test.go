package disk

import (
	"strings"
	"testing"
)

func TestRebaseKeepsTheMeaningInASubdirectory(t *testing.T) {
	for pattern, want := range map[string]string{
		"*.key":         "*.key",
		"!*.key":        "!*.key",
		"/key":          "",
		"a/b":           "",
		"a/c/key":       "",
		"a/b/key":       "/key",
		"!/*/[bc]/tmp/": "!/tmp/",
		"a/**":          "/**",
		"**/key":        "/**/key",
		"**/b/key":      "/**/b/key /key",
		"a/**/**/b/*":   "/**/**/b/* /**/b/* /*",
	} {
		list, err := ReadPattern(pattern)
		if got := strings.Join(Rebase(list, t.TempDir(), "a/b"), " "); got != want || err != nil {
			t.Errorf("%s becomes %q, %v; want %q", pattern, got, err, want)
		}
	}
}

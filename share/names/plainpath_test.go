package names

import (
	"strings"
	"testing"
)

func FuzzPlainPathsAreValid(f *testing.F) {
	for _, s := range []string{"", "a", "a b/c.d", "/a", "a/", "a//b", ".", "a/..", `a\b`, "a\x7f", "a\n", strings.Repeat("a", NameBytesMax+1)} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		if !isPlainPath(s) {
			return
		}
		for part := range strings.SplitSeq(s, "/") {
			if form, reason := displayForm(part); form != part || reason != "" {
				t.Errorf("%q counts as plain, but its part %q has the form %q, or %s", s, part, form, reason)
			}
		}
	})
}

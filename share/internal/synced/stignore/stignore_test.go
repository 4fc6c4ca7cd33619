package stignore

import (
	"strings"
	"testing"
)

func TestExcludes(t *testing.T) {
	for _, c := range []struct{ lines, excluded, included string }{
		{"private", "private a/private private/x a/private/x", "privateer Private"},
		{"/top", "top top/x", "a/top"},
		{"a/b", "a/b x/a/b a/b/c", "xa/b a"},
		{"dir/", "dir/x a/dir/x", "dir"},
		{"!keep.log *.log", "a.log d/a.log", "keep.log d/keep.log"},
		{"*.log !keep.log", "keep.log", "log"},
		{"(?d)(?i)*.JPG", "a.jpg A.Jpg", "a.jpeg"},
		{"*.{key,pem}", "a.key a.pem", "a.keypem"},
		{"te**st", "test te/x/st", "tes"},
		{"a/**/z", "a/z a/b/c/z", "az"},
		{"te?t [a-c]x [!a-c]y", "test bx dy", "te/t dx ay"},
		{`#notes \*`, "#notes *", "notes"},
		{"!/photos/2026 *", "a photos/2025 other/", "photos/ photos/2026 photos/2026/a"},
	} {
		rules, err := Parse(strings.Fields(c.lines), false)
		if err != nil {
			t.Fatal(err)
		}
		for want, paths := range map[bool]string{true: c.excluded, false: c.included} {
			for _, p := range strings.Fields(paths) {
				local, isDir := strings.CutSuffix(p, "/")
				ignored, entered := rules.Match(local)
				if got := ignored && !(isDir && entered); got != want {
					t.Errorf("%q excludes %q: %v, want %v", c.lines, p, got, want)
				}
			}
		}
	}
}

func TestUnclearPatternsAreRefused(t *testing.T) {
	for _, line := range []string{"!", "(?i)", "[a", "{a,b", `a\`, "[z-a]", "#escape=|"} {
		if _, err := Parse([]string{line}, false); err == nil {
			t.Errorf("Parse(%q) has no error", line)
		}
	}
}

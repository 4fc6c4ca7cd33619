package stignore

import (
	"strings"
	"testing"
)

func TestFindEnded(t *testing.T) {
	for _, c := range []struct{ before, after, want string }{
		{"a b", "b c a", ""},
		{"a b", "a", "b"},
		{"!x a", "a", ""},
		{"!x a b", "!x a", "!x b"},
		{"a b", "a (?i)!x b", "b"},
		{"a !x", "!x a", "a !x"},
	} {
		if got := strings.Join(FindEnded(strings.Fields(c.before), strings.Fields(c.after)), " "); got != c.want {
			t.Errorf("FindEnded(%q, %q) = %q, want %q", c.before, c.after, got, c.want)
		}
	}
}

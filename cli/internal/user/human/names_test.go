package human

import (
	"strings"
	"testing"
)

func TestNotesAreEscapedAndCut(t *testing.T) {
	for note, want := range map[string]string{
		"": "", " \t": "", "plain": `: "plain"`,
		"\x1b[31mred\u202e":       `: "\x1b[31mred\u202e"`,
		"two\nlines":              `: "two\x0alines"`,
		strings.Repeat("x", 1024): `: "` + strings.Repeat("x", noteColumnsMax-1) + `…"`,
		strings.Repeat("漢", 60):   `: "` + strings.Repeat("漢", 29) + `…"`,
	} {
		if got := NoteSuffix(note); got != want {
			t.Errorf("NoteSuffix(%q) = %s, want %s", note, got, want)
		}
	}
}

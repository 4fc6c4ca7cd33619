package help

import "testing"

func TestEscapeRoff(t *testing.T) {
	if got, want := escapeRoff(".x -y it's \\z\n'q"), "\\&.x \\-y it\\(aqs \\ez\n\\(aqq"; got != want {
		t.Errorf("escapeRoff = %q, want %q", got, want)
	}
}

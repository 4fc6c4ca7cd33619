package human

import (
	"strings"
	"testing"
)

func TestSignedJSONIsSafeForATerminal(t *testing.T) {
	for _, text := range []string{"{\"name\":\"a\u202eb\u009b\\u001b\"}\r", "no JSON \x1b[2J\u202e"} {
		if got := indentJSON(text); strings.ContainsAny(got, "\x1b\r\u202e\u009b") {
			t.Errorf("indentJSON(%q) = %q", text, got)
		}
	}
	if got, want := indentJSON(`{"name":"a\u0026b"}`), "  {\n    \"name\": \"a\\u0026b\"\n  }"; got != want {
		t.Errorf("indentJSON = %q, want %q", got, want)
	}
}

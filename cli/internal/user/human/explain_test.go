package human

import (
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/share"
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

func TestTerminalGetsPlainWordsForASource(t *testing.T) {
	for want, tried := range map[string]api.Tried{
		"tried: this device, 1 result":                          {Source: "this machine", Via: share.ViaLocal, Count: 1},
		"tried: group office, reached on the local network":     {Source: "group office", Via: "lan"},
		"tried: what this name has meant on this device before": {Source: "trust book", Count: 1},
	} {
		if got := TriedSource(&api.Source{Tried: tried}, true); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

package console

import (
	"bytes"
	"encoding/json"
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

func TestJSONEscapesInvisibleCharacters(t *testing.T) {
	text := "a\x1b\u009b[31m\u202e\u2028\U000E0001\ue000é日本"
	line, err := jsonLine(&api.Note{Message: text})
	if err != nil {
		t.Fatal(err)
	}
	shown := escapeInvisible(line)
	if i := bytes.IndexFunc(shown, func(r rune) bool { return r < ' ' || isInvisible(r) }); i >= 0 {
		t.Errorf("line %q has a character that does not print at %d", shown, i)
	}
	if !bytes.Contains(shown, []byte("é日本")) {
		t.Errorf("line %q escapes what prints", shown)
	}
	var back struct{ Message string }
	if err := json.Unmarshal(shown, &back); err != nil || back.Message != text {
		t.Errorf("read back %q, %v, want %q", back.Message, err, text)
	}
}

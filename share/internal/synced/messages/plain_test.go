package messages

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/synced/plainjson"
)

var plainLine = `{"path":"dir/a","version":{"stamp":"a1.2","id":"b3:` + strings.Repeat("1a", 32) + `","size":3,"mode":420,"time":1,"by":"ann"}}`

// checkPlainLine compares both directions with the strict decoder and with encoding/json.
func checkPlainLine(t *testing.T, text string) {
	want, err := decodeLine([]byte(text))
	if got, ok := decodePlainLine([]byte(text)); ok && (err != nil || !reflect.DeepEqual(got, want)) {
		t.Fatalf("%s is read as %+v, want %+v (%v)", text, got, want, err)
	}
	if want.Version != nil && plainjson.IsPlain(*want.Version) {
		encoded, _ := json.Marshal(Line{Path: want.Path, Version: want.Version})
		if got := appendPlainLine(nil, want.Path, *want.Version); string(got) != string(encoded)+"\n" {
			t.Fatalf("the line is written as %s, want %s", got, encoded)
		}
	}
}

func TestPlainLinesAreStrictJSON(t *testing.T) {
	if _, ok := decodePlainLine([]byte(plainLine)); !ok {
		t.Error("a usual line is not read quickly")
	}
	for i := range plainLine {
		checkPlainLine(t, plainLine[:i])
		for _, other := range []string{"", "0", "-", "A", ",", `"`, "{", "}", `\`, "\t", " ", "<", "é", "\ufffd", "\uffff", "\xff"} {
			checkPlainLine(t, plainLine[:i]+other+plainLine[i:])
			checkPlainLine(t, plainLine[:i]+other+plainLine[i+1:])
		}
	}
}

func FuzzPlainLine(f *testing.F) {
	f.Add(plainLine)
	f.Add(`{"path":"a","version":{"stamp":"1.1","time":0,"time":1}}`)
	f.Fuzz(checkPlainLine)
}

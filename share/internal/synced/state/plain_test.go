package state

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var plainLine = `{"path":"dir/a","version":{"stamp":"a1.2","id":"b3:` + strings.Repeat("1a", 32) + `","was":"b3:` + strings.Repeat("f", 64) +
	`","size":3,"mode":420,"time":1,"by":"ann"},"here":{"id":"b3:` + strings.Repeat("2b", 32) +
	`","identity":{"Dev":0,"Ino":18446744073709551615,"Size":3,"Mtime":-5,"Ctime":-9223372036854775808},"x":true,"disk_x":true,"mode":420,"disk_mode":384,"own":true,"arrived":1798761600}}`

// checkPlainLine compares both directions with encoding/json.
func checkPlainLine(t *testing.T, text string) {
	want, valid := decodeAnyLine([]byte(text))
	if got, ok := decodePlainLine([]byte(text)); ok && (!valid || !reflect.DeepEqual(got, want)) {
		t.Fatalf("%s is read as %+v, want %+v (valid: %t)", text, got, want, valid)
	}
	encoded, _ := json.Marshal(JournalLine{Path: want.Path, Version: want.Version, Here: want.Here})
	if got, ok := appendPlainLine(nil, want.Path, want.Version, want.Here); ok && string(got) != string(encoded)+"\n" {
		t.Fatalf("the line is written as %s, want %s", got, encoded)
	}
}

func TestPlainLinesAreJSON(t *testing.T) {
	testset.Slow(t)
	if l, ok := decodePlainLine([]byte(plainLine)); !ok {
		t.Error("a usual line is not read quickly")
	} else if _, ok := appendPlainLine(nil, l.Path, l.Version, l.Here); !ok {
		t.Error("a usual line is not written quickly")
	}
	for i := range plainLine {
		checkPlainLine(t, plainLine[:i])
		for _, other := range []string{"", "0", "9", "-", "A", ",", `"`, "{", "}", `\`, `\n`, "\t", " ", ".", "e", "<", "é", "\u2028", "\x7f", "\xff"} {
			checkPlainLine(t, plainLine[:i]+other+plainLine[i:])
			checkPlainLine(t, plainLine[:i]+other+plainLine[i+1:])
		}
	}
}

func FuzzPlainLine(f *testing.F) {
	f.Add(plainLine)
	f.Add(`{"path":"a"}`)
	f.Add(`{"path":"a","here":{"mode":4294967296}}`)
	f.Add(`{"path":"a","version":{"stamp":"1.1","time":0,"next":"b","later":1},"here":{"name":"b"}}`)
	f.Fuzz(checkPlainLine)
}

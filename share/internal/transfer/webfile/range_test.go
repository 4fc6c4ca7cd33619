package webfile

import (
	"fmt"
	"strings"
	"testing"
)

func TestParseContentRange(t *testing.T) {
	for s, want := range map[string]contentRange{
		"bytes 0-0/1":      {0, 0, 1},
		"bytes 0-99/100":   {0, 99, 100},
		"Bytes 0-99/100":   {0, 99, 100},
		"bytes 50-59/1000": {50, 59, 1000},
		"bytes 0-9/*":      {0, 9, -1},
		"bytes 9223372036854775805-9223372036854775806/9223372036854775807": {1<<63 - 3, 1<<63 - 2, 1<<63 - 1},
	} {
		if got, ok := parseContentRange(s); !ok || got != want {
			t.Errorf("parseContentRange(%q) = %v, %v, want %v", s, got, ok, want)
		}
	}
	for _, s := range []string{
		"", "bytes", "bytes ", "bytes */100", "bytes 0-9/**", "bytes 0-9", "bytes 0-9/", "bytes -9/10", "bytes 0-/10",
		"bytes 9-0/10", "bytes 0-10/10", "bytes 0-9/9", "bytes +0-9/10", "bytes 0-+9/10", "bytes -0-9/10", "bytes 0--9/10",
		"bytes=0-9/10", "octets 0-9/10", "bytes 0-9/10 ", "bytes  0-9/10", "bytes 0 - 9/10", "bytes 0-9/10, bytes 0-9/10",
		"bytes 0x0-9/10", "bytes 0-9_0/100", "bytes 0-9/9223372036854775808",
	} {
		if got, ok := parseContentRange(s); ok {
			t.Errorf("parseContentRange(%q) = %v, want it refused", s, got)
		}
	}
}

func FuzzParseContentRange(f *testing.F) {
	f.Add("bytes 0-99/100")
	f.Add("bytes */100")
	f.Fuzz(func(t *testing.T, s string) {
		r, ok := parseContentRange(s)
		if !ok {
			return
		}
		if r.first < 0 || r.first > r.last || (r.total >= 0 && r.last >= r.total) {
			t.Fatalf("%q reads as %+v", s, r)
		}
		back, ok := parseContentRange(strings.Replace(fmt.Sprintf("bytes %d-%d/%d", r.first, r.last, r.total), "/-1", "/*", 1))
		if !ok || back != r {
			t.Fatalf("%q reads as %+v, and that as %+v", s, r, back)
		}
	})
}

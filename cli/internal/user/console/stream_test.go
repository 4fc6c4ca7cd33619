package console

import (
	"bytes"
	"errors"
	"testing"
)

// Each byte must be written exactly once, although there are several attempts.
func TestResumingWriter(t *testing.T) {
	var out bytes.Buffer
	w := &ResumingWriter{w: &out}
	for _, attempt := range [][]string{{"abc", "de"}, {"a"}, {"ab", "cdef", "g"}, {"abcdefgh"}} {
		w.SkipWritten()
		for _, part := range attempt {
			if n, err := w.Write([]byte(part)); n != len(part) || err != nil {
				t.Errorf("Write(%q) = %d, %v", part, n, err)
			}
		}
	}
	if out.String() != "abcdefgh" {
		t.Errorf("out = %q, want abcdefgh", out.String())
	}
	full := errors.New("full")
	w = &ResumingWriter{w: failingWriter{full}, Written: 2}
	w.SkipWritten()
	if n, err := w.Write([]byte("abc")); n != 2 || err != full {
		t.Errorf("Write to a full disk = %d, %v, want 2, %v", n, err, full)
	}
}

type failingWriter struct{ err error }

func (f failingWriter) Write([]byte) (int, error) { return 0, f.err }

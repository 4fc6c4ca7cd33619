package jsonlog

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLogHasOnlyWholeLines(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	writing := func(text string, err error) func(io.Writer) error {
		return func(w io.Writer) error {
			io.WriteString(w, text)
			return err
		}
	}
	failing := writing(strings.Repeat("0\n", bufferBytes), io.ErrShortWrite)
	for _, log := range []File{{root, "in root"}, {nil, filepath.Join(root.Name(), "by path")}} {
		check := func(after, want string, wantErr error) {
			t.Helper()
			got := ""
			size, err := log.Read(16, func(line []byte) error {
				got += string(line)
				return nil
			})
			if got != want || size != int64(len(want)) || err != wantErr {
				t.Errorf("after %s, %s has %.40q in %d bytes (%v), want %q (%v)", after, log.Name, got, size, err, want, wantErr)
			}
		}
		log.Rewrite(writing("1\n[\"cut off", nil))
		check("a crash", "1\n", nil)
		size, _ := log.Append(2, writing("2\n", nil))
		check("an append", "1\n2\n", nil)
		size, _ = log.Append(size, failing)
		check("a failed append", "1\n2\n", nil)
		log.Rewrite(failing)
		check("a failed rewrite", "1\n2\n", nil)
		log.AppendUnsynced(size, writing(strings.Repeat("3", 16)+"\n", nil))
		check("a long line", "1\n2\n", ErrLineTooLong)
	}
}

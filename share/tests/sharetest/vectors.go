package sharetest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"
)

// Vectors encodes v as JSON and checks that it equals a file in cli/manual/vectors. With
// -update it first writes the file. Other implementations are tested with these files.
// They are plain ASCII, so that no editor changes a name.
func Vectors(t *testing.T, file string, v any) {
	t.Helper()
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	e.SetIndent("", " ")
	if err := e.Encode(v); err != nil {
		t.Fatal(err)
	}
	got := escapeNonASCII(text.String())
	path := filepath.Join(moduleRoot(t), "cli", "manual", "vectors", file)
	if *Update {
		if err := os.WriteFile(path, []byte(got), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	want := string(data)
	if got == want {
		return
	}
	for i, line := range strings.Split(got, "\n") {
		var before string
		before, want, _ = strings.Cut(want, "\n")
		if before != line {
			t.Fatalf("%s: line %d is\n%.500s\nand the code says now\n%.500s\nOther implementations go by the file: only -update it for what is new", path, i+1, before, line)
		}
	}
	t.Fatalf("%s has more lines than the code says", path)
}

func escapeNonASCII(text string) string {
	var b strings.Builder
	for _, r := range text {
		switch {
		case r < utf8.RuneSelf:
			b.WriteRune(r)
		case r <= 0xffff:
			fmt.Fprintf(&b, `\u%04x`, r)
		default:
			r -= 0x10000
			fmt.Fprintf(&b, `\u%04x\u%04x`, 0xd800+r>>10, 0xdc00+r&0x3ff)
		}
	}
	return b.String()
}

func moduleRoot(t *testing.T) string {
	t.Helper()
	dir, err := os.Getwd()
	for err == nil {
		if _, missing := os.Stat(filepath.Join(dir, "go.mod")); missing == nil {
			return dir
		}
		if filepath.Dir(dir) == dir {
			err = os.ErrNotExist
		}
		dir = filepath.Dir(dir)
	}
	t.Fatalf("the module's directory: %v", err)
	return ""
}

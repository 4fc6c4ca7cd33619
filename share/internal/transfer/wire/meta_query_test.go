package wire

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/names"
)

func FuzzParseQuery(f *testing.F) {
	for _, s := range []string{"report -draft ext:pdf size:>10M", `"a b" -"c`, "size:1..2 東京 ราคา", "-ext:x size:1.5GiB", "ext:\"", "a\u0345\u0301"} {
		f.Add(s, "Report 東京.pdf")
	}
	f.Fuzz(func(t *testing.T, text, name string) {
		q, err := names.ParseQuery(text)
		if err != nil {
			if !errors.Is(err, names.ErrBadQuery) {
				t.Fatal(err)
			}
			return
		}
		if err := q.Check(); err != nil {
			t.Fatalf("ParseQuery(%q) = %+v: %v", text, q, err)
		}
		line, err := json.Marshal(MetaRequest{Op: OpSearch, Query: &q})
		if err != nil {
			t.Fatal(err)
		}
		back, err := DecodeMetaRequest(line)
		if err != nil || back.Query == nil || back.Query.String() != q.String() {
			t.Fatalf("%s decodes to %+v, %v", line, back.Query, err)
		}
		n, err := names.ParseName(name)
		if err != nil || !q.Match(n, max(q.Min, 1)) {
			return
		}
		// Any matching name must also be found by its words.
		words := names.IndexWords(n.Lookup())
		if !slices.ContainsFunc(q.KeyWords(), func(all []string) bool {
			return !slices.ContainsFunc(all, func(w string) bool { return !slices.Contains(words, w) })
		}) {
			t.Fatalf("%q matches %q, and is not found by %q: it has %q", name, text, q.KeyWords(), words)
		}
	})
}

package wire_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/peertest"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func FuzzMetaAnswer(f *testing.F) {
	f.Add([]byte(`{"end":true}`))
	f.Add([]byte(`{"end":true,"error":"unknown op"}`))
	e, err := manifest.Sign(testManifest(f), sharetest.Key(f, 7))
	if err != nil {
		f.Fatal(err)
	}
	line, _ := json.Marshal(wire.MetaAnswer{Manifest: e.Encode()})
	f.Add(line)
	f.Add([]byte(`{"manifest":null,"end":false}`))
	f.Add([]byte(`{"end":true,"total":123,"next":"00112233445566778899aabbccddeeff"}`))
	f.Add([]byte(`{"end":true,"total":-1}`))
	f.Add([]byte(`{"end":true,"size":1073741824,"haves":[[0,12],[40,3]],"more":50,"peers":[{"id":"12D3","addrs":["/ip4/1.2.3.4/tcp/1"]}]}`))
	f.Add([]byte(`{"end":true,"size":-1,"all":true,"haves":[[1,2],[-1,-1]]}`))
	f.Add([]byte(`{"end":true,"total":1e9,"next":""}`))
	f.Add([]byte(`{"end":true,"total":10001,"next":"` + strings.Repeat("x", wire.CursorMax+1) + `"}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		line, err := wire.ReadLine(wire.NewLineReader(bytes.NewReader(append(data, '\n'))))
		if err != nil {
			return
		}
		a, err := wire.DecodeMetaAnswer(line)
		if err != nil {
			return
		}
		if a.ListFault(0) == "" && (a.Total < 0 || a.Total > wire.ListTotalMax || len(a.Next) > wire.CursorMax) {
			t.Fatalf("%q is taken for the end of a list", line)
		}
		// The manifest is not encoded again: a raw message keeps its exact bytes.
		e, err := node.DecodeEnvelope(a.Manifest)
		if err != nil {
			return
		}
		if m, err := manifest.Open(e, time.UnixMilli(1<<40)); err == nil && m.Publisher != e.Sender {
			t.Fatalf("%q opens as the manifest of %s", line, m.Publisher)
		}
	})
}

func TestWriteLineFitsReadLine(t *testing.T) {
	t.Parallel()
	var b bytes.Buffer
	large := testManifest(t)
	large.Note = strings.Repeat("\x01", 7000) // each takes six bytes in JSON
	e, err := manifest.Sign(large, sharetest.Key(t, 7))
	if err != nil {
		t.Fatal(err)
	}
	if n := len(e.Encode()); n < 50<<10 {
		t.Fatalf("an envelope of %d bytes is none of the largest", n)
	}
	if err := wire.WriteLine(&b, wire.MetaAnswer{Manifest: e.Encode()}); err != nil {
		t.Fatal(err)
	}
	line, err := wire.ReadLine(wire.NewLineReader(bufio.NewReader(&b)))
	if err != nil {
		t.Fatal(err)
	}
	a, err := wire.DecodeMetaAnswer(line)
	if err != nil {
		t.Fatal(err)
	}
	if back, err := node.DecodeEnvelope(a.Manifest); err != nil || !cmp.Equal(back, e) {
		t.Errorf("the envelope came back as %+v, %v", back, err)
	}
}

// TestSearchVectors ensures that the format of search requests and answers does not change.
func TestSearchVectors(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"Report 2024": `{"op":"search","query":{"words":["2024","report"]}}`,
		`"Final Report" -draft -"old one" ext:PDF -ext:tmp size:>=1K size:<=2K`: `{"op":"search","query":{"words":["final","report"],"texts":["final report"],"not":["draft"],"not_texts":["old one"],"ext":["pdf"],"not_ext":["tmp"],"min":1024,"max":2048}}`,
		"ext:jpg": `{"op":"search","query":{"ext":["jpg"]}}`,
	} {
		q := peertest.ParseQuery(t, text)
		line, err := json.Marshal(wire.MetaRequest{Op: wire.OpSearch, Query: &q})
		if err != nil || string(line) != want {
			t.Errorf("%s is asked as\n%s, want\n%s", text, line, want)
		}
	}
}

// testManifest returns a valid manifest that is signed with sharetest.Key(7).
func testManifest(t testing.TB) report.Manifest {
	t.Helper()
	s := report.Share{Name: "report.pdf", ID: content.Root([]byte("report")), Kind: names.KindFile, Size: 6}
	return manifest.New(s, sharetest.ID(t, sharetest.Key(t, 7)), 0, time.Date(2026, 1, 2, 3, 4, 5, 678e6, time.UTC))
}

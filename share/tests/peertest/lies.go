package peertest

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// ManifestLies are answers to a request for name. id is the ID of a content that no peer has.
var ManifestLies = []struct {
	Name   string
	Answer func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte
	NotNow bool // it may be honest, so its sender does not count as a liar
}{
	{Name: "bad signature", Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		e, err := node.DecodeEnvelope(p.Sign(t, p.Manifest(name, id, 10)))
		if err != nil {
			t.Fatal(err)
		}
		e.Content = bytes.Replace(e.Content, []byte(`"size":10`), []byte(`"size":11`), 1)
		return ManifestLine(e.Encode())
	}},
	{Name: "signed as another kind", Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		body, err := json.Marshal(p.Manifest(name, id, 10))
		if err != nil {
			t.Fatal(err)
		}
		e, err := node.Seal(p.Key, node.KindName, body)
		if err != nil {
			t.Fatal(err)
		}
		return ManifestLine(e.Encode())
	}},
	{Name: "another name", Answer: func(t *testing.T, p Publisher, _ names.Name, id content.ID) []byte {
		return ManifestLine(p.Sign(t, p.Manifest("another name", id, 10)))
	}},
	{Name: "expired", NotNow: true, Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		m := p.Manifest(name, id, 10)
		m.Issued = m.Issued.AddDate(-1, 0, 0)
		m.Expires = m.Expires.AddDate(-1, 0, 0)
		return ManifestLine(p.Sign(t, m))
	}},
	{Name: "sequence number from the far future", NotNow: true, Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		m := p.Manifest(name, id, 10)
		m.Seq = time.Now().AddDate(1, 0, 0).UnixMilli()
		return ManifestLine(p.Sign(t, m))
	}},
	{Name: "issued in the far future", NotNow: true, Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		m := p.Manifest(name, id, 10)
		m.Issued = m.Issued.AddDate(1, 0, 0)
		m.Expires = m.Expires.AddDate(1, 0, 0)
		return ManifestLine(p.Sign(t, m))
	}},
	{Name: "publisher is not the signer", Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		return ManifestLine(p.Sign(t, NewPublisher(t).Manifest(name, id, 10)))
	}},
	{Name: "name that drives a terminal", Answer: func(t *testing.T, p Publisher, _ names.Name, id content.ID) []byte {
		return ManifestLine(p.Sign(t, p.Manifest("\x1b]0;pwned\a", id, 10)))
	}},
	{Name: "name that climbs", Answer: func(t *testing.T, p Publisher, _ names.Name, id content.ID) []byte {
		return ManifestLine(p.Sign(t, p.Manifest("../../etc/passwd", id, 10)))
	}},
	{Name: "impossible size", Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		return ManifestLine(p.Sign(t, p.Manifest(name, id, -1)))
	}},
	{Name: "unknown version", NotNow: true, Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		m := p.Manifest(name, id, 10)
		m.V = 2
		return ManifestLine(p.Sign(t, m))
	}},
	{Name: "duplicate keys in the manifest", Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		body, err := json.Marshal(p.Manifest(name, id, 10))
		if err != nil {
			t.Fatal(err)
		}
		return ManifestLine(p.SignRaw(t, bytes.Replace(body, []byte(`"size":10`), []byte(`"size":10,"size":11`), 1)))
	}},
	{Name: "duplicate keys in the envelope", Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		e := p.Sign(t, p.Manifest(name, id, 10))
		return ManifestLine(slices.Concat([]byte(`{"sender":"`+NewPublisher(t).ID.String()+`",`), e[1:]))
	}},
	{Name: "duplicate keys in the answer", Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		e := p.Sign(t, p.Manifest(name, id, 10))
		return slices.Concat([]byte(`{"manifest":`), e, []byte(`,"manifest":`), e, []byte("}\n"))
	}},
	{Name: "manifest list without end", Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		return bytes.Repeat(ManifestLine(p.Sign(t, p.Manifest(name, id, 10))), 1000)
	}},
	{Name: "a manifest of tens of thousands of bytes", Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		body, err := json.Marshal(p.Manifest(name, id, 10))
		if err != nil {
			t.Fatal(err)
		}
		more := `{"padding":"` + strings.Repeat("x", 40_000) + `",`
		return ManifestLine(p.SignRaw(t, append([]byte(more), body[1:]...)))
	}},
	{Name: "line without end", Answer: func(*testing.T, Publisher, names.Name, content.ID) []byte {
		return bytes.Repeat([]byte("x"), 4<<20)
	}},
	{Name: "string without end", Answer: func(*testing.T, Publisher, names.Name, content.ID) []byte {
		return slices.Concat([]byte(`{"manifest":{"content":"`), bytes.Repeat([]byte("A"), 4<<20))
	}},
	{Name: "empty lines", Answer: func(*testing.T, Publisher, names.Name, content.ID) []byte { return []byte("\n\n\n\n") }},
	{Name: "null", Answer: func(*testing.T, Publisher, names.Name, content.ID) []byte {
		return []byte("null\n" + `{"manifest":null}` + "\n")
	}},
	{Name: "deep JSON", Answer: func(*testing.T, Publisher, names.Name, content.ID) []byte {
		return append(bytes.Repeat([]byte("["), 90_000), '\n')
	}},
	{Name: "noise", Answer: func(*testing.T, Publisher, names.Name, content.ID) []byte { return sharetest.Bytes(200_000, "noise") }},
	// The first manifest is valid, but one invalid manifest discredits the whole answer.
	{Name: "good manifest, then a bad one", Answer: func(t *testing.T, p Publisher, name names.Name, id content.ID) []byte {
		good := p.Sign(t, p.Manifest(name, id, 10))
		return slices.Concat(ManifestLine(good), ManifestLine([]byte(`{}`)))
	}},
}

// WantCorrupt checks that err names p as the liar, in a text that is safe for a terminal.
func WantCorrupt(t *testing.T, err error, p peer.ID) {
	t.Helper()
	var bad *report.CorruptError
	if !errors.Is(err, report.ErrCorrupt) || !errors.As(err, &bad) {
		t.Fatalf("Get = %v, want ErrCorrupt", err)
	}
	if bad.Peer != p {
		t.Errorf("%v blames %s, want %s", bad, bad.Peer, p)
	}
	if !strings.Contains(err.Error(), p.String()) {
		t.Errorf("%q does not name %s", err, p)
	}
	if strings.ContainsFunc(err.Error(), unicode.IsControl) {
		t.Errorf("%q is not fit for a terminal", err)
	}
}

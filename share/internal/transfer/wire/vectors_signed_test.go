package wire_test

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/internal/transfer/wire"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// signer is the key in the vectors, whose seed is 32 bytes of 7.
type signer struct {
	Seed   string `json:"seed"`
	Public string `json:"public"`
	Sender string `json:"sender"`
}

func newSigner(t *testing.T) signer {
	t.Helper()
	key := sharetest.Key(t, 7)
	public, err := key.GetPublic().Raw()
	if err != nil {
		t.Fatal(err)
	}
	return signer{strings.Repeat("07", 32), hex.EncodeToString(public), sharetest.ID(t, key).String()}
}

// written returns an envelope as text, also with values that node.Seal might refuse.
func written(sender string, content, signature []byte) string {
	return `{"sender":"` + sender + `","content":"` + base64.StdEncoding.EncodeToString(content) + `","signature":"` + base64.StdEncoding.EncodeToString(signature) + `"}`
}

// signed returns any content in a signed envelope.
func signed(t *testing.T, kind node.Kind, content string) string {
	t.Helper()
	key := sharetest.Key(t, 7)
	signature, err := key.Sign(slices.Concat([]byte("p2pshare/envelope/1\x00"), []byte(kind), []byte{0}, []byte(content)))
	if err != nil {
		t.Fatal(err)
	}
	return written(sharetest.ID(t, key).String(), []byte(content), signature)
}

func openEnvelope(text string, kind node.Kind) error {
	e, err := node.DecodeEnvelope([]byte(text))
	if err == nil {
		_, err = e.Open(kind)
	}
	return err
}

func TestVectorsOfEnvelopes(t *testing.T) {
	t.Parallel()
	type good struct {
		Kind     node.Kind `json:"kind"`
		Content  string    `json:"content"`
		Signed   string    `json:"signed"` // in hexadecimal
		Envelope string    `json:"envelope"`
	}
	type bad struct {
		Kind     node.Kind `json:"kind"`
		Envelope string    `json:"envelope"`
		Why      string    `json:"why"`
	}
	who := newSigner(t)
	const content = `{"v":1,"name":"talk.mp4"}`
	right := signed(t, node.KindManifest, content)
	change := func(old, new string) string {
		t.Helper()
		if !strings.Contains(right, old) {
			t.Fatalf("there is no %q in %s", old, right)
		}
		return strings.Replace(right, old, new, 1)
	}
	e, err := node.DecodeEnvelope([]byte(right))
	if err != nil {
		t.Fatal(err)
	}
	// A public key in protobuf with an unknown field after it gives another ID for the same key.
	padded := peer.ID(slices.Concat([]byte{0, 38}, []byte(e.Sender)[2:], []byte{0x18, 1}))
	vectors := struct {
		About string `json:"about"`
		signer
		Good []good `json:"good"`
		Bad  []bad  `json:"bad"`
	}{
		About:  "Envelopes as text, signed by the Ed25519 key with this seed. signed has the bytes that the signature is over, in hexadecimal.",
		signer: who,
		Bad: []bad{
			{node.KindName, right, "signed as another kind"},
			{node.KindManifest, written(who.Sender, []byte(`{"v":1,"name":"talk.mp3"}`), e.Signature), "the content was changed"},
			{node.KindManifest, written(sharetest.ID(t, sharetest.Key(t, 8)).String(), e.Content, e.Signature), "signed by another"},
			{node.KindManifest, written(who.Sender, e.Content, e.Signature[:63]), "a signature of 63 bytes"},
			{node.KindManifest, written(peer.ToCid(e.Sender).String(), e.Content, e.Signature), "the sender's ID in another spelling"},
			{node.KindManifest, written(padded.String(), e.Content, e.Signature), "another ID made of the sender's key"},
			{node.KindManifest, written("", e.Content, e.Signature), "no sender"},
			{node.KindManifest, change(`=","signature`, `","signature`), "base64 without its padding"},
			{node.KindManifest, change(`fQ==`, `fR==`), "base64 with bits that mean nothing"},
			{node.KindManifest, change(`"content":"eyJ`, `"content":"ey\nJ`), "base64 with a line break"},
			{node.KindManifest, change(`"sender"`, `"Sender"`), "a key in another case"},
			{node.KindManifest, change(`{`, `{"sender":"`+who.Sender+`",`), "a key twice"},
			{node.KindManifest, right + "x", "something follows"},
			{node.KindManifest, signed(t, node.KindManifest, `{"v":1,"v":2}`), "rightly signed, and the content is not strict JSON"},
			{node.KindManifest, signed(t, node.KindManifest, "talk.mp4"), "rightly signed, and the content is no JSON"},
		},
	}
	for _, kind := range []node.Kind{node.KindPresence, node.KindManifest, node.KindName, node.KindEpoch, node.KindBackup} {
		vectors.Good = append(vectors.Good, good{kind, content, hex.EncodeToString([]byte("p2pshare/envelope/1\x00" + string(kind) + "\x00" + content)), signed(t, kind, content)})
	}
	vectors.Good = append(vectors.Good, good{node.KindManifest, content, vectors.Good[1].Signed, change(`{`, `{ "later": 1, `)})
	sharetest.Vectors(t, "envelope.json", vectors)
	for _, v := range vectors.Good {
		if err := openEnvelope(v.Envelope, v.Kind); err != nil {
			t.Errorf("%s: %v", v.Envelope, err)
		}
	}
	for _, v := range vectors.Bad {
		if err := openEnvelope(v.Envelope, v.Kind); !errors.Is(err, node.ErrBadEnvelope) {
			t.Errorf("%s: %v, want it refused", v.Why, err)
		}
	}
}

// The manifests in the vectors are valid at this time.
var vectorsNow = time.Date(2026, 12, 20, 8, 0, 0, 0, time.UTC)

// vectorsManifest returns a valid manifest.
func vectorsManifest(t *testing.T) report.Manifest {
	t.Helper()
	id := outboardOf(counted(content.GroupSize + 5)).ID()
	return manifest.New(report.Share{Name: "talk.mp4", ID: id, Kind: names.KindFile, Size: content.GroupSize + 5},
		sharetest.ID(t, sharetest.Key(t, 7)), 0, vectorsNow.Add(-time.Hour))
}

// contentOf returns the signed content of a manifest.
func contentOf(t *testing.T, m report.Manifest) string {
	t.Helper()
	b, err := json.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestVectorsOfManifests(t *testing.T) {
	t.Parallel()
	type vector struct {
		Content  string `json:"content"`
		Envelope string `json:"envelope"`
		Why      string `json:"why,omitempty"`
	}
	now := vectorsNow
	with := func(why string, change func(*report.Manifest)) vector {
		m := vectorsManifest(t)
		change(&m)
		text := contentOf(t, m)
		return vector{text, signed(t, node.KindManifest, text), why}
	}
	text := func(why, old, new string) vector {
		t.Helper()
		whole := contentOf(t, vectorsManifest(t))
		changed := strings.Replace(whole, old, new, 1)
		if changed == whole {
			t.Fatalf("there is no %q in %s", old, whole)
		}
		return vector{changed, signed(t, node.KindManifest, changed), why}
	}
	dir := func(m *report.Manifest) {
		m.Kind = names.KindDir
		m.Media = ""
		m.Attrs = m.ID
	}
	vectors := struct {
		About string    `json:"about"`
		Now   time.Time `json:"now"`
		signer
		Good    []vector `json:"good"`
		Skipped []vector `json:"skipped"`
		Bad     []vector `json:"bad"`
	}{
		About:  "Manifests, signed by the Ed25519 key with this seed, as they are at the time now: those that count, those that a reader skips, and those that must not be taken.",
		Now:    now,
		signer: newSigner(t),
		Good: []vector{
			with("", func(*report.Manifest) {}),
			with("", dir),
			with("", func(m *report.Manifest) { m.Note, m.Mirrors = "a note", []string{"https://example.org/talk.mp4"} }),
			with("", func(m *report.Manifest) { m.Scope = report.Scope{LANOnly: true, Unlisted: true, To: m.Publisher} }),
			text("", `{"v":1`, `{"later":{"v":2},"v":1`),
			with("", func(m *report.Manifest) { m.Issued, m.Expires = now.Add(-48*time.Hour), now.Add(-23*time.Hour) }),
			with("", func(m *report.Manifest) { m.Issued, m.Expires = now.Add(23*time.Hour), now.Add(48*time.Hour) }),
		},
		Skipped: []vector{
			{`{"v":2,"name":["other","fields"]}`, signed(t, node.KindManifest, `{"v":2,"name":["other","fields"]}`), "a later version"},
			with("it has run out, a day and more ago", func(m *report.Manifest) { m.Issued, m.Expires = now.Add(-72*time.Hour), now.Add(-25*time.Hour) }),
			with("it begins in more than a day", func(m *report.Manifest) { m.Issued, m.Expires = now.Add(25*time.Hour), now.Add(72*time.Hour) }),
			with("a seq of more than a day ahead", func(m *report.Manifest) { m.Seq = now.Add(25 * time.Hour).UnixMilli() }),
		},
		Bad: []vector{
			text("a version that never was", `{"v":1`, `{"v":0`),
			with("the publisher is not who signed it", func(m *report.Manifest) { m.Publisher = sharetest.ID(t, sharetest.Key(t, 8)) }),
			with("no ID", func(m *report.Manifest) { m.ID = content.ID{} }),
			text("an ID without b3:", `"b3:`, `"`),
			with("an unknown kind", func(m *report.Manifest) { m.Kind = "link" }),
			with("more than 1 PiB", func(m *report.Manifest) { m.Size = content.SizeMax + 1 }),
			text("a size with a fraction", `"size":262149`, `"size":262149.0`),
			with("a name with a slash", func(m *report.Manifest) { m.Name = "../talk.mp4" }),
			with("a name that is not in NFC", func(m *report.Manifest) { m.Name = "re\u0301sume\u0301" }),
			with("no seq", func(m *report.Manifest) { m.Seq = 0 }),
			with("it expires before it is issued", func(m *report.Manifest) { m.Expires = m.Issued.Add(-time.Second) }),
			with("a note of 1,025 bytes", func(m *report.Manifest) { m.Note = strings.Repeat("n", 1025) }),
			with("attributes of a file", func(m *report.Manifest) { m.Attrs = m.ID }),
			with("a mirror of a directory", func(m *report.Manifest) { dir(m); m.Mirrors = []string{"https://example.org/"} }),
			with("a mirror that is no web server", func(m *report.Manifest) { m.Mirrors = []string{"ftp://example.org/talk.mp4"} }),
			text("a scope for what is no peer", `"v":1`, `"v":1,"scope":{"to":"bob"}`),
		},
	}
	sharetest.Vectors(t, "manifests.json", vectors)
	for _, v := range vectors.Good {
		e, err := node.DecodeEnvelope([]byte(v.Envelope))
		if err == nil {
			_, err = manifest.Open(e, now)
		}
		if err != nil {
			t.Errorf("%s: %v", v.Content, err)
		}
	}
	for i, v := range append(vectors.Skipped, vectors.Bad...) {
		e, err := node.DecodeEnvelope([]byte(v.Envelope))
		if err != nil {
			t.Fatal(err)
		}
		skipped := i < len(vectors.Skipped)
		if _, err := manifest.Open(e, now); !errors.Is(err, manifest.ErrBadManifest) || errors.Is(err, manifest.ErrNotNow) != skipped {
			t.Errorf("%s: %v, want it refused, and passed over: %t", v.Why, err, skipped)
		}
	}
}

func TestVectorsOfMeta(t *testing.T) {
	t.Parallel()
	m := vectorsManifest(t)
	line := `{"manifest":` + signed(t, node.KindManifest, contentOf(t, m)) + `,"scope":{}}`
	id := m.ID.String()
	vectors := struct {
		About    string     `json:"about"`
		Talks    [][]string `json:"talks"`
		Requests []refused  `json:"bad_requests"`
		Answers  []refused  `json:"bad_answers"`
	}{
		About: "Lines of /p2pshare/meta/1, without their line feeds: of each talk the first is the request, and the others are its answer. A bad request is answered with an error; a bad line spoils the whole answer.",
		Talks: [][]string{
			{`{"op":"name","key":"` + hex.EncodeToString(m.Name.Key()) + `"}`, line, `{"end":true}`},
			{`{"op":"name","key":"` + hex.EncodeToString(names.Name("nobody has this").Key()) + `"}`, `{"end":true}`},
			{`{"op":"id","id":"` + id + `"}`, `{"later":{}}`, line, `{"end":true,"scope":{},"later":{}}`},
			{`{"op":"list"}`, line, `{"end":true,"total":65,"next":"5f0c"}`},
			{`{"op":"list","after":"5f0c"}`, `{"end":true,"total":65}`},
			{`{"op":"haves","id":"` + id + `"}`, `{"end":true,"size":262149,"all":true}`},
			{`{"op":"haves","id":"` + id + `"}`, `{"end":true,"size":262149,"haves":[[0,1]],"peers":[{"id":"` + m.Publisher.String() + `","addrs":["/ip4/192.0.2.7/tcp/4001"]}]}`},
			{`{"op":"haves","id":"` + id + `"}`, `{"end":true,"error":"not held here"}`},
			{`{"op":"search","query":{"words":["talk"],"ext":["mp4"],"min":1000}}`, line, `{"end":true,"partial":true}`},
			{`{"op":"later","what":[]}`, `{"end":true,"error":"unknown op"}`},
			{`{"op":"list"}`, `{"end":true,"error":"busy: ask again in 4 s"}`},
		},
		Requests: []refused{
			{Text: `{"op":"list","op":"id"}`, Why: "a key twice"},
			{Text: `{"Op":"list"}`, Why: "a key in another case"},
			{Text: `{"op":1}`, Why: "not a text"},
			{Text: `list`, Why: "no JSON"},
		},
		Answers: []refused{
			{Text: `{"end":true,"End":false}`, Why: "two keys that differ only in case"},
			{Text: `{"end":"true"}`, Why: "a text for true"},
			{Text: `{"end":true,"scope":{"to":"bob"}}`, Why: "a scope for what is no peer"},
			{Text: `{"end":true,"size":1.5}`, Why: "an integer with a fraction"},
		},
	}
	sharetest.Vectors(t, "meta.json", vectors)
	answer := func(text string) error {
		a, err := wire.DecodeMetaAnswer([]byte(text))
		if err == nil {
			_, err = a.Scope.Parse()
		}
		return err
	}
	for _, talk := range vectors.Talks {
		q, err := wire.DecodeMetaRequest([]byte(talk[0]))
		if err != nil || q.Op == "" {
			t.Errorf("%s is read as %+v, %v", talk[0], q, err)
		}
		for _, l := range talk[1:] {
			if err := answer(l); err != nil {
				t.Errorf("%s: %v", l, err)
			}
		}
	}
	for _, bad := range vectors.Requests {
		if _, err := wire.DecodeMetaRequest([]byte(bad.Text)); err == nil {
			t.Errorf("%s is taken", bad.Text)
		}
	}
	for _, bad := range vectors.Answers {
		if err := answer(bad.Text); err == nil {
			t.Errorf("%s is taken", bad.Text)
		}
	}
}

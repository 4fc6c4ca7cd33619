package manifest

import (
	"bytes"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// publisher signs what it likes.
type publisher struct {
	key crypto.PrivKey
	id  peer.ID
}

func newPublisher(t *testing.T, seed byte) publisher {
	key := sharetest.Key(t, seed)
	return publisher{key, sharetest.ID(t, key)}
}

// manifest is a good manifest of a file.
func (p publisher) manifest(name names.Name, id content.ID, size int64) report.Manifest {
	return New(report.Share{Name: name, ID: id, Kind: names.KindFile, Size: size}, p.id, 0, time.Now())
}

// sign returns v in an envelope of kind "manifest" as it travels, also if Seal would refuse it.
func (p publisher) sign(t *testing.T, v any) []byte {
	t.Helper()
	body := mustJSON(t, v)
	signature, err := p.key.Sign(slices.Concat([]byte("p2pshare/envelope/1\x00manifest\x00"), body))
	if err != nil {
		t.Fatal(err)
	}
	return mustJSON(t, map[string]string{
		"sender": p.id.String(), "content": base64.StdEncoding.EncodeToString(body), "signature": base64.StdEncoding.EncodeToString(signature),
	})
}

func mustJSON(t *testing.T, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestValueRecordsThatAreRefused(t *testing.T) {
	ann, eve := newPublisher(t, 7), newPublisher(t, 8)
	id := content.Root([]byte("report"))
	good := ann.manifest("report.pdf", id, 6)
	key := Key(ann.id, names.Name("report.pdf").Digest())
	change := func(fn func(*report.Manifest)) []byte {
		m := good
		fn(&m)
		return ann.sign(t, m)
	}
	encode := func(b []byte) []byte {
		e, err := node.DecodeEnvelope(b)
		if err != nil {
			t.Fatal(err)
		}
		return e.Encode()
	}
	now := time.Now()
	byEve := eve.manifest("report.pdf", id, 6)
	named, err := node.Seal(ann.key, node.KindName, mustJSON(t, good))
	if err != nil {
		t.Fatal(err)
	}
	withdraw := func(by publisher, change func(*Withdrawal)) []byte {
		w := Withdrawal{V: 1, Name: "report.pdf", Publisher: by.id, Seq: good.Seq + 1, Issued: good.Issued, Expires: good.Expires, Withdrawn: true}
		change(&w)
		e, err := node.Seal(by.key, node.KindName, mustJSON(t, w))
		if err != nil {
			t.Fatal(err)
		}
		return e.Encode()
	}
	for _, test := range []struct {
		name  string
		key   string
		value []byte
		ok    bool
	}{
		{"good", key, encode(ann.sign(t, good)), true},
		{"one that expired within the skew of clocks", key, encode(change(func(m *report.Manifest) { m.Issued, m.Expires = now.Add(-48*time.Hour), now.Add(-23*time.Hour) })), true},
		{"another's", key, encode(eve.sign(t, byEve)), false},
		{"another's, that says it is ann's", key, encode(eve.sign(t, good)), false},
		{"ann's, under another's key", Key(eve.id, names.Name("report.pdf").Digest()), encode(ann.sign(t, good)), false},
		{"of another name", key, encode(change(func(m *report.Manifest) { m.Name = "other.pdf" })), false},
		{"of a name with the same lookup form", key, encode(change(func(m *report.Manifest) { m.Name = "REPORT.pdf" })), true},
		{"expired", key, encode(change(func(m *report.Manifest) { m.Issued, m.Expires = now.Add(-72*time.Hour), now.Add(-25*time.Hour) })), false},
		{"issued in the far future", key, encode(change(func(m *report.Manifest) { m.Issued, m.Expires = now.Add(25*time.Hour), now.Add(50*time.Hour) })), false},
		{"a seq of the far future", key, encode(change(func(m *report.Manifest) { m.Seq = now.Add(25 * time.Hour).UnixMilli() })), false},
		{"no seq", key, encode(change(func(m *report.Manifest) { m.Seq = 0 })), false},
		{"a manifest signed as a withdrawal", key, named.Encode(), false},
		{"a withdrawal", key, withdraw(ann, func(*Withdrawal) {}), true},
		{"another's withdrawal", key, withdraw(eve, func(*Withdrawal) {}), false},
		{"another's withdrawal, that says it is ann's", key, withdraw(eve, func(w *Withdrawal) { w.Publisher = ann.id }), false},
		{"a withdrawal of another name", key, withdraw(ann, func(w *Withdrawal) { w.Name = "other.pdf" }), false},
		{"a withdrawal that expired", key, withdraw(ann, func(w *Withdrawal) { w.Issued, w.Expires = now.Add(-72*time.Hour), now.Add(-25*time.Hour) }), false},
		{"a withdrawal with a seq of the far future", key, withdraw(ann, func(w *Withdrawal) { w.Seq = now.Add(25 * time.Hour).UnixMilli() }), false},
		{"a withdrawal of nothing", key, withdraw(ann, func(w *Withdrawal) { w.Withdrawn = false }), false},
		{"a withdrawal of an unknown version", key, withdraw(ann, func(w *Withdrawal) { w.V = 2 }), false},
		{"forged", key, bytes.Replace(encode(ann.sign(t, good)), []byte(`"signature":"`), []byte(`"signature":"A`), 1), false},
		{"with a space before it", key, append([]byte(" "), encode(ann.sign(t, good))...), false},
		{"too long", key, encode(change(func(m *report.Manifest) {
			m.Note = strings.Repeat("n", NoteMax)
			m.Media = strings.Repeat("m", RecordMax)
		})), false},
		{"too long, but otherwise valid", key, encode(ann.sign(t, struct {
			report.Manifest
			Unknown string `json:"unknown"`
		}{good, strings.Repeat("u", RecordMax)})), false},
		{"nothing", key, nil, false},
		{"no envelope", key, []byte("{}"), false},
		{"a key without a digest", "/p2pshare/" + ann.id.String(), encode(ann.sign(t, good)), false},
		{"a key in upper case", "/p2pshare/" + ann.id.String() + "/" + strings.ToUpper(key[len(key)-64:]), encode(ann.sign(t, good)), false},
		{"a key in another spelling", "/p2pshare/" + peer.ToCid(ann.id).String() + key[len(key)-65:], encode(ann.sign(t, good)), false},
		{"a key with more", key + "/", encode(ann.sign(t, good)), false},
		{"a key of another namespace", "/ipns" + strings.TrimPrefix(key, "/p2pshare"), encode(ann.sign(t, good)), false},
	} {
		if err := (Validator{}).Validate(test.key, test.value); (err == nil) != test.ok {
			t.Errorf("%s: Validate = %v, want it valid: %t", test.name, err, test.ok)
		}
	}
}

func TestTheHighestSeqIsSelected(t *testing.T) {
	ann := newPublisher(t, 7)
	key := Key(ann.id, names.Name("report.pdf").Digest())
	value := func(seq int64, what string) []byte {
		m := ann.manifest("report.pdf", content.Root([]byte(what)), 6)
		m.Seq = seq
		e, err := node.DecodeEnvelope(ann.sign(t, m))
		if err != nil {
			t.Fatal(err)
		}
		return e.Encode()
	}
	one := value(1, "a")
	two := value(2, "b")
	other := value(2, "c")
	top := 0
	if bytes.Compare(other, two) > 0 {
		top = 1
	}
	for _, test := range []struct {
		values [][]byte
		want   int
	}{
		{[][]byte{one}, 0}, {[][]byte{one, two}, 1}, {[][]byte{two, one}, 0}, {[][]byte{two, two}, 0},
		{[][]byte{two, other}, top}, {[][]byte{other, two}, 1 - top}, {[][]byte{[]byte("junk"), one}, 1},
	} {
		if got, err := (Validator{}).Select(key, test.values); err != nil || got != test.want {
			t.Errorf("Select = %d, %v, want %d", got, err, test.want)
		}
	}
	if _, err := (Validator{}).Select(key, [][]byte{[]byte("junk")}); err == nil {
		t.Error("junk was selected")
	}
}

func FuzzValueRecord(f *testing.F) {
	key := sharetest.Key(f, 7)
	id := sharetest.ID(f, key)
	m := New(report.Share{Name: "report.pdf", ID: content.Root(nil), Kind: names.KindFile}, id, 0, time.Now())
	e, err := Sign(m, key)
	if err != nil {
		f.Fatal(err)
	}
	f.Add(Key(id, names.Name("report.pdf").Digest()), e.Encode())
	f.Add("/p2pshare/x/"+hex.EncodeToString(make([]byte, 32)), []byte("{}"))
	f.Add("/p2pshare//", []byte(nil))
	f.Fuzz(func(t *testing.T, key string, value []byte) {
		if (Validator{}).Validate(key, value) != nil {
			return
		}
		publisher, digest, err := parseKey(key)
		if err != nil || Key(publisher, digest) != key {
			t.Fatalf("a value under %q is valid, and that is no key: %v", key, err)
		}
		w, err := OpenRecord(publisher, digest, value, time.Now())
		if m := w.Manifest; err != nil || m.Publisher != publisher || w.Envelope.Sender != publisher || m.Name.Digest() != digest {
			t.Fatalf("a value under %q is valid, and opens as %+v, %v", key, w, err)
		}
		if i, err := (Validator{}).Select(key, [][]byte{value}); i != 0 || err != nil {
			t.Fatalf("Select of one valid value = %d, %v", i, err)
		}
	})
}

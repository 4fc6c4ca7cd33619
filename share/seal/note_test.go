package seal

import (
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func TestNoteOpensWithItsCode(t *testing.T) {
	keys := KeysOfCode(names.NewLongCode())
	want := Note{Alias: "ann's laptop", Text: "look\nat <these>", Heads: []Head{testHead(), testHead()}}
	want.Heads[1].Name = "photos"
	text, err := want.Seal(keys.Note)
	if err != nil {
		t.Fatal(err)
	}
	got, err := OpenNote(keys.Note, text)
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("opened: %v %s", err, diff)
	}
	if again, err := want.Seal(keys.Note); err != nil || again == text {
		t.Errorf("the same note has the same text twice, %v", err)
	}
	short := Note{Text: "hi"}
	if text, err := short.Seal(keys.Note); err != nil || len(text) != base64.StdEncoding.EncodedLen(noteBlock+28) {
		t.Errorf("a short note has %d bytes, %v", len(text), err)
	}
	for reason, bad := range map[string]string{"another key": text, "cut": text[:len(text)-4], "too long": text + strings.Repeat("A", NoteTextMax), "empty": "", "no base64": "!" + text[1:]} {
		k := keys.Note
		if reason == "another key" {
			k = NewKey()
		}
		if _, err := OpenNote(k, bad); !errors.Is(err, ErrBadNote) || strings.Contains(err.Error(), "look") {
			t.Errorf("%s: %v", reason, err)
		}
	}
	if _, err := (Note{Text: strings.Repeat("x", noteMax)}).Seal(keys.Note); !errors.Is(err, ErrBadNote) {
		t.Errorf("a note that is too long: %v", err)
	}
}

// A peer that stores an offer has the verifier, so neither the words nor the other key can follow from it.
func TestKeysOfCodesDiffer(t *testing.T) {
	testset.Long(t, "derives keys from long codes, which is slow on purpose")
	c := names.Code{Number: "4821", Words: "guitar-river-lamp-ocean-pizza-wolf"}
	keys := KeysOfCode(c)
	if len(keys.Verifier) != VerifierLen || keys.Verifier == hex.EncodeToString(keys.Note[:]) || strings.Contains(fmt.Sprintf("%+v", keys), hex.EncodeToString(keys.Note[:])) {
		t.Errorf("the verifier is %q", keys.Verifier)
	}
	for _, other := range []names.Code{{Number: "4822", Words: c.Words}, {Number: c.Number, Words: "guitar-river-lamp-ocean-pizza-zoo"}} {
		if k := KeysOfCode(other); k.Verifier == keys.Verifier || k.Note == keys.Note {
			t.Errorf("%s and %s have the same keys", c, other)
		}
	}
}

func TestBadNotes(t *testing.T) {
	for _, bad := range []string{``, `{}`, `{"v":2}`, `{"v":1,"v":1}`, `{"v":1,"items":[{}]}`, `{"v":1,"items":[null]}`, `{"v":1,"text":5}`} {
		if _, err := decodeNote([]byte(bad)); !errors.Is(err, ErrBadNote) {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

func FuzzDecodeNote(f *testing.F) {
	f.Add([]byte(`{"v":1,"text":"look"}   `))
	f.Fuzz(func(t *testing.T, plain []byte) {
		n, err := decodeNote(plain)
		if err != nil {
			if !errors.Is(err, ErrBadNote) {
				t.Fatal(err)
			}
			return
		}
		for _, h := range n.Heads {
			if err := h.checkFields(); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// TestNoteVectors fails if the keys of a code or the form of a note change, because then the codes of earlier
// versions don't open what waits for them.
func TestNoteVectors(t *testing.T) {
	type code struct {
		Code     string `json:"code"`
		Verifier string `json:"verifier"`
		Key      string `json:"key"`
	}
	vectors := struct {
		About string `json:"about"`
		Codes []code `json:"codes"`
		Note  string `json:"note"`
		Plain string `json:"plain"`
	}{About: "The keys of long codes, and a note that the first code opens. The spaces at the end of plain are left out."}
	for _, words := range []string{"guitar-river-lamp-ocean-pizza-wolf", "abandon-abandon-abandon-abandon-abandon-zoo"} {
		c := names.Code{Number: "4821", Words: words}
		keys := KeysOfCode(c)
		vectors.Codes = append(vectors.Codes, code{c.String(), keys.Verifier, hex.EncodeToString(keys.Note[:])})
	}
	n := Note{Alias: "ann's laptop", Text: "look", Heads: []Head{testHead()}}
	head, err := n.Heads[0].encodeJSON()
	if err != nil {
		t.Fatal(err)
	}
	vectors.Plain = `{"v":1,"alias":"ann's laptop","text":"look","items":[` + string(head) + `]}`
	key, err := hex.DecodeString(vectors.Codes[0].Key)
	if err != nil {
		t.Fatal(err)
	}
	vectors.Note, err = n.sealWithNonce(Key(key), []byte("twelve bytes"))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := OpenNote(Key(key), vectors.Note); err != nil || cmp.Diff(n, got) != "" {
		t.Errorf("opened to %v, %v", got, err)
	}
	sharetest.Vectors(t, "left.json", vectors)
}

package seal

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// TestVectors fails if the format changes, because then other programs and later versions can't open what was
// sealed. cli/manual/protocols-offers.md describes it.
func TestVectors(t *testing.T) {
	type size struct {
		Plain  int64 `json:"plain"`
		Padded int64 `json:"padded"`
		Sealed int64 `json:"sealed"`
	}
	type data struct {
		Key   string     `json:"key"`
		Plain int        `json:"plain"`
		ID    content.ID `json:"id"`
	}
	type pin struct {
		Kind names.Kind `json:"kind"`
		Name names.Name `json:"name"`
		Pin  names.Name `json:"pin"`
	}
	type recovery struct {
		Words     string `json:"words"`
		Identity  string `json:"identity"`
		Recipient string `json:"recipient"`
		NameKey   string `json:"name_key"`
		Peer      string `json:"peer"`
		Pins      []pin  `json:"pins"`
	}
	type reader struct {
		Seed      string `json:"seed"`
		Peer      string `json:"peer"`
		Identity  string `json:"identity"`
		Recipient string `json:"recipient"`
	}
	type file struct {
		Path  names.Path `json:"path"`
		Plain string     `json:"plain"`
	}
	type directory struct {
		Keys  []byte `json:"keys"`
		Head  string `json:"head"`
		Data  []byte `json:"data"`
		Files []file `json:"files"`
		Attrs string `json:"attrs"`
	}
	type bad struct {
		Head string `json:"head"`
		Why  string `json:"why"`
	}
	vectors := struct {
		About     string    `json:"about"`
		Sizes     []size    `json:"sizes"`
		Data      []data    `json:"data"`
		Recovery  recovery  `json:"recovery"`
		Readers   []reader  `json:"readers"`
		Directory directory `json:"directory"`
		Bad       []bad     `json:"bad"`
	}{
		About: "Sealed contents. In data, byte i of the plain content is i modulo 251, and the ID is that of the sealed bytes. The recovery key and the readers open the directory's keys.",
	}
	for _, n := range []int64{0, 4096, 4097, 262128, 262144, 1 << 20, 1<<20 + 1, 700_000_000, 1 << 40} {
		vectors.Sizes = append(vectors.Sizes, size{n, PaddedSize(n), SealedSize(n)})
	}
	k := Key(bytes.Repeat([]byte{7}, 32))
	for _, n := range []int{0, 5000, SegmentLen, SegmentLen + 1, 1 << 20} {
		plain := make([]byte, n)
		for i := range plain {
			plain[i] = byte(i % 251)
		}
		r := bytes.NewReader(sealed(t, k, plain))
		id, err := copyHashed(new(bytes.Buffer), r, r.Size())
		if err != nil {
			t.Fatal(err)
		}
		vectors.Data = append(vectors.Data, data{hex.EncodeToString(k[:]), n, id})
	}

	owner, err := ParseRecovery("letter advice cage absurd amount doctor acoustic avoid letter advice cage above")
	if err != nil {
		t.Fatal(err)
	}
	nameKey := owner.NameKey()
	vectors.Recovery = recovery{owner.Words(), ageSecret(owner.deriveKey("x25519")), owner.Recipient().String(),
		hex.EncodeToString(nameKey[:]), sharetest.ID(t, owner.PeerKey()).String(), nil}
	for _, p := range []pin{{names.KindDir, "taxes", ""}, {names.KindFile, "taxes", ""}, {names.KindFile, "R\u00e9sum\u00e9.PDF", ""}} {
		p.Pin = PinName(nameKey, p.Kind, p.Name)
		vectors.Recovery.Pins = append(vectors.Recovery.Pins, p)
	}

	h := Head{Name: "taxes", Made: time.Date(2026, 12, 21, 16, 0, 0, 0, time.UTC)}
	to := []Recipient{owner.Recipient()}
	as := []Identity{owner.Identity()}
	for b := range byte(2) {
		key := sharetest.Key(t, b)
		raw, err := key.Raw()
		if err != nil {
			t.Fatal(err)
		}
		id := sharetest.ID(t, key)
		r, err := RecipientOf(id)
		if err != nil {
			t.Fatal(err)
		}
		i, err := IdentityOf(key)
		if err != nil {
			t.Fatal(err)
		}
		if i.Recipient().String() != r.String() {
			t.Errorf("the identity of %s belongs to %s, not to %s", id, i.Recipient(), r)
		}
		to = append(to, r)
		as = append(as, i)
		h.Readers = append(h.Readers, id)
		vectors.Readers = append(vectors.Readers, reader{hex.EncodeToString(raw[:32]), id.String(), i.age.String(), r.String()})
	}

	d := tree{"2025/report.txt": "marker\n", "photo": "\u00e9"}
	vectors.Directory.Attrs = `{"path":"photo","mtime":1767323045678000000,"mode":420}` + "\n"
	entries := []names.Entry{entry("2025/report.txt", 7), {Path: "empty", Kind: names.KindDir}, entry("photo", 2)}
	var out bytes.Buffer
	made, err := writeEncryptedDir(&out, k, entries, []byte(vectors.Directory.Attrs), d.open)
	if err != nil {
		t.Fatal(err)
	}
	made.Name = h.Name
	made.Made = h.Made
	made.Readers = h.Readers
	plain, err := made.encodeJSON()
	if err != nil {
		t.Fatal(err)
	}
	vectors.Directory.Head, vectors.Directory.Data = string(bytes.TrimSpace(plain)), out.Bytes()
	for _, e := range entries {
		if e.Kind == names.KindFile {
			vectors.Directory.Files = append(vectors.Directory.Files, file{e.Path, d[e.Path]})
		}
	}
	for _, tt := range badHeads {
		vectors.Bad = append(vectors.Bad, bad{edited(t, tt.old, tt.new), tt.why})
	}

	// age files contain random numbers, so this one is written only once.
	var stored struct{ Directory directory }
	text, err := os.ReadFile("../../cli/manual/vectors/sealed.json")
	if err == nil {
		err = json.Unmarshal(text, &stored)
	}
	if err != nil && !*sharetest.Update {
		t.Fatal(err)
	}
	vectors.Directory.Keys = stored.Directory.Keys
	if len(vectors.Directory.Keys) == 0 {
		var keys bytes.Buffer
		if err := made.Seal(&keys, nameKey, to); err != nil {
			t.Fatal(err)
		}
		vectors.Directory.Keys = keys.Bytes()
	}
	for i := range as {
		got, err := OpenHead(bytes.NewReader(vectors.Directory.Keys), as[i])
		if !got.SealedBy(nameKey, vectors.Recovery.Pins[0].Pin) {
			t.Errorf("the keys opened by identity %d are not signed by the owner", i)
		}
		got.Proof = Proof{}
		if diff := cmp.Diff(made, got); err != nil || diff != "" {
			t.Errorf("the keys opened by identity %d: %v %s", i, err, diff)
		}
	}
	sharetest.Vectors(t, "sealed.json", vectors)
}

package seal

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"filippo.io/age"
	"github.com/google/go-cmp/cmp"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

func testHead(readers ...peer.ID) Head {
	return Head{Name: "taxes", Kind: names.KindDir, Size: 1000, ID: content.Root([]byte("listing")), Key: Key{1, 2, 3},
		Index: [2]int64{1000, 200}, Attrs: [2]int64{1200, 0}, Made: time.Date(2026, 12, 21, 16, 0, 0, 0, time.UTC), Readers: readers}
}

func sealHead(t testing.TB, h Head, to ...Recipient) []byte {
	t.Helper()
	var keys bytes.Buffer
	if err := h.Seal(&keys, Key{9}, to); err != nil {
		t.Fatal(err)
	}
	return keys.Bytes()
}

// reader returns a peer's ID and both forms of its key.
func reader(t testing.TB, b byte) (peer.ID, Recipient, Identity) {
	t.Helper()
	key := sharetest.Key(t, b)
	id := sharetest.ID(t, key)
	r, err := RecipientOf(id)
	if err != nil {
		t.Fatal(err)
	}
	i, err := IdentityOf(key)
	if err != nil {
		t.Fatal(err)
	}
	return id, r, i
}

func TestReadersOpenTheHead(t *testing.T) {
	ann, toAnn, asAnn := reader(t, 1)
	bob, toBob, asBob := reader(t, 2)
	_, _, asEve := reader(t, 3)
	owner := NewRecovery()
	want := testHead(ann, bob)
	keys := sealHead(t, want, owner.Recipient(), toAnn, toBob, toAnn)
	for who, as := range map[string][]Identity{"ann": {asAnn}, "bob": {asBob}, "owner": {owner.Identity()}, "eve with ann's key": {asEve, asAnn}} {
		got, err := OpenHead(bytes.NewReader(keys), as...)
		got.Proof = Proof{}
		if diff := cmp.Diff(want, got); err != nil || diff != "" {
			t.Errorf("%s: %v %s", who, err, diff)
		}
	}
	for who, as := range map[string][]Identity{"eve": {asEve}, "nobody": nil, "another owner": {NewRecovery().Identity()}} {
		if _, err := OpenHead(bytes.NewReader(keys), as...); !errors.Is(err, ErrNotReader) {
			t.Errorf("%s: %v", who, err)
		}
	}
	if bytes.Contains(keys, []byte("taxes")) || bytes.Contains(keys, []byte(ann.String())) {
		t.Error("the sealed head contains a name")
	}
}

// A reader can seal a changed head for the recipients of the original, but can't sign it.
func TestOnlyTheOwnerSignsHeads(t *testing.T) {
	owner := NewRecovery()
	bob, toBob, asBob := reader(t, 1)
	key := owner.NameKey()
	pin := PinName(owner.NameKey(), names.KindDir, "taxes")
	seal := func(h Head, nameKey Key) Head {
		var keys bytes.Buffer
		if err := h.Seal(&keys, nameKey, []Recipient{owner.Recipient(), toBob}); err != nil {
			t.Fatal(err)
		}
		h, err := OpenHead(&keys, asBob)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	good := seal(testHead(bob), key)
	other := seal(testHead(), key)
	if !good.SealedBy(key, pin) || !other.SealedBy(key, pin) {
		t.Error("a head of the owner is not accepted")
	}
	if good.SealedBy(key, PinName(key, names.KindFile, "taxes")) {
		t.Error("a head is accepted under another name")
	}
	if good.SealedBy(NewRecovery().NameKey(), pin) || seal(testHead(bob), Key{9}).SealedBy(key, pin) {
		t.Error("a head of another owner is accepted")
	}
	good.Proof.Sum = other.Proof.Sum
	if good.SealedBy(key, pin) {
		t.Error("a head with the MAC of another one is accepted")
	}
}

func TestHeadsWithoutMACAreRefused(t *testing.T) {
	plain, err := testHead().encodeWithMAC(Key{9})
	if err != nil {
		t.Fatal(err)
	}
	if len(plain)%headBlock != 0 {
		t.Errorf("the plain keys have %d bytes", len(plain))
	}
	text, mac, _ := bytes.Cut(plain, []byte("\n"))
	for _, bad := range []string{"", "\n", "\n" + string(mac[:62]), "\nx" + string(mac[1:]), "\n" + string(mac) + "0"} {
		if _, err := decodeHeadAndMAC([]byte(string(text) + bad)); !errors.Is(err, ErrBadHead) {
			t.Errorf("a head followed by %q: %v", bad, err)
		}
	}
}

func TestNumberOfReadersIsHidden(t *testing.T) {
	var to []Recipient
	sizes := map[int]bool{}
	for range 4 {
		to = append(to, NewRecovery().Recipient())
		sizes[len(sealHead(t, testHead(), to...))] = true
	}
	if len(sizes) != 1 {
		t.Errorf("the size for 1 to 4 readers differs: %v", sizes)
	}
	if err := testHead().Seal(io.Discard, Key{9}, nil); err == nil {
		t.Error("a head without readers was sealed")
	}
}

func TestDamagedKeysAreRefused(t *testing.T) {
	_, to, as := reader(t, 1)
	keys := sealHead(t, testHead(), to)
	for i := 0; i < len(keys); i += 5 {
		damaged := bytes.Clone(keys)
		damaged[i] ^= 1
		if _, err := OpenHead(bytes.NewReader(damaged), as); !errors.Is(err, ErrBadHead) && !errors.Is(err, ErrNotReader) {
			t.Fatalf("byte %d: %v", i, err)
		}
	}
	for n := 0; n < len(keys); n += 97 {
		if _, err := OpenHead(bytes.NewReader(keys[:n]), as); !errors.Is(err, ErrBadHead) {
			t.Fatalf("%d bytes: %v", n, err)
		}
	}
	endless := io.MultiReader(bytes.NewReader(keys), strings.NewReader(strings.Repeat("x", KeysMax)))
	if _, err := OpenHead(endless, as); !errors.Is(err, ErrBadHead) {
		t.Errorf("keys that are too long: %v", err)
	}
	if _, err := OpenHead(iotest.ErrReader(errBroken), as); !errors.Is(err, errBroken) {
		t.Errorf("a read error: %v", err)
	}
}

// edited returns the JSON of testHead with one text replaced.
func edited(t testing.TB, old, new string) string {
	t.Helper()
	ann, _, _ := reader(t, 1)
	plain, err := testHead(ann).encodeJSON()
	if err != nil {
		t.Fatal(err)
	}
	text := strings.TrimSpace(string(plain))
	if strings.Count(text, old) != 1 {
		t.Fatalf("%q is not once in %s", old, text)
	}
	return strings.Replace(text, old, new, 1)
}

// badHeads are replacements in the JSON of testHead that make it invalid.
var badHeads = []struct{ old, new, why string }{
	{`"v":1`, `"v":3`, "a later version"},
	{`"v":1`, `"v":2`, "format 2 without a table"},
	{`"v":1`, `"v":1,"v":1`, "a key twice"},
	{`"v":1,`, ``, "no version"},
	{`"taxes"`, `"../taxes"`, "a path as its name"},
	{`"taxes"`, `""`, "an empty name"},
	{`"taxes"`, `"re\u0301sume"`, "a name that is not in NFC"},
	{`"dir"`, `"link"`, "an unknown kind"},
	{`"size":1000`, `"size":-1`, "a negative size"},
	{`"size":1000`, `"size":1125899906842625`, "a size above 2^50"},
	{`"size":1000`, `"size":999`, "an index that does not follow the files"},
	{`"size":1000`, `"size":1e3`, "a number with an exponent"},
	{`[1000,200]`, `[1000,-200]`, "a negative length"},
	{`[1000,200]`, `[1000]`, "an index without a length"},
	{`[1000,200]`, `[1000,200,1]`, "an index with three numbers"},
	{`[1000,200]`, `[1000,1073741825]`, "an index above 1 GiB"},
	{`[1200,0]`, `[1200,9223372036854775807]`, "attributes above 1 GiB"},
	{`[1200,0]`, `[1100,0]`, "attributes inside the index"},
	{`"b3:`, `"b4:`, "an invalid content ID"},
	{`"key":"AQID`, `"key":"AQI`, "a key that is too short"},
	{`AAA="`, `AAB="`, "base64 in another spelling"},
	{`"2026-12-21T16:00:00Z"`, `"yesterday"`, "an invalid time"},
	{`"12D3`, `"13D3`, "an invalid reader"},
}

func TestBadHeadsAreRefused(t *testing.T) {
	ann, _, _ := reader(t, 1)
	if h, err := decodeHead([]byte(edited(t, `"v":1`, `"later":[{}],"v":1`))); err != nil || !cmp.Equal(h, testHead(ann)) {
		t.Errorf("with an unknown key: %+v, %v", h, err)
	}
	if _, err := decodeHead([]byte(edited(t, `"v":1`, `"v":3`))); !errors.Is(err, ErrNewVersion) {
		t.Errorf("a later version: %v", err)
	}
	for _, tt := range badHeads {
		_, err := decodeHead([]byte(edited(t, tt.old, tt.new)))
		if !errors.Is(err, ErrBadHead) {
			t.Errorf("%s: %v", tt.why, err)
		} else if strings.Contains(err.Error(), "AQI") {
			t.Errorf("%s: the error contains the key: %v", tt.why, err)
		}
	}
	for why, change := range map[string]func(*Head){
		"no key":           func(h *Head) { h.Key = Key{} },
		"no ID":            func(h *Head) { h.ID = content.ID{} },
		"no time":          func(h *Head) { h.Made = time.Time{} },
		"too many readers": func(h *Head) { h.Readers = make([]peer.ID, ReadersMax+1) },
	} {
		h := testHead()
		change(&h)
		if err := h.Seal(io.Discard, Key{9}, []Recipient{NewRecovery().Recipient()}); !errors.Is(err, ErrBadHead) {
			t.Errorf("Seal with %s: %v", why, err)
		}
	}
}

func TestMostReadersFit(t *testing.T) {
	testset.Long(t, "takes much processor time")
	owner := NewRecovery()
	h := testHead()
	to := []Recipient{owner.Recipient()}
	for len(to) < ReadersMax {
		key := NewRecovery().PeerKey()
		id := sharetest.ID(t, key)
		r, err := RecipientOf(id)
		if err != nil {
			t.Fatal(err)
		}
		h.Readers = append(h.Readers, id)
		to = append(to, r)
	}
	h.Name = names.Name(strings.Repeat("\u00e9", 127))
	got, err := OpenHead(bytes.NewReader(sealHead(t, h, to...)), owner.Identity())
	if err != nil || len(got.Readers) != len(h.Readers) {
		t.Errorf("%d readers, %v", len(got.Readers), err)
	}
	if err := h.Seal(io.Discard, Key{9}, append(to, NewRecovery().Recipient())); err == nil {
		t.Errorf("%d recipients are accepted", len(to)+1)
	}
}

func TestOnlyEd25519PeersCanRead(t *testing.T) {
	key, _, err := crypto.GenerateSecp256k1Key(nil)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := IdentityOf(key); err == nil {
		t.Error("IdentityOf accepts a secp256k1 key")
	}
	neutral, err := crypto.UnmarshalEd25519PublicKey(append([]byte{1}, make([]byte, 31)...))
	if err != nil {
		t.Fatal(err)
	}
	noPoint, err := peer.IDFromPublicKey(neutral)
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range []peer.ID{"", "x", sharetest.ID(t, key), noPoint} {
		if _, err := RecipientOf(id); err == nil {
			t.Errorf("RecipientOf(%s) has no error", id)
		}
	}
}

func FuzzDecodeHead(f *testing.F) {
	for _, tt := range badHeads {
		f.Add([]byte(edited(f, tt.old, tt.new)))
	}
	f.Add([]byte(edited(f, `"v":1`, `"v":1`)))
	f.Fuzz(checkDecodeHead)
}

// checkDecodeHead checks that a Head from data that decodeHead accepts is safe to use.
func checkDecodeHead(t *testing.T, data []byte) {
	h, err := decodeHead(data)
	if err != nil {
		if !errors.Is(err, ErrBadHead) {
			t.Fatalf("%q: %v, want ErrBadHead", data, err)
		}
		return
	}
	if plain := h.plainSize(); plain < 0 || SealedSize(plain) < plain {
		t.Fatalf("%q: %d plain bytes", data, plain)
	}
	again, err := h.encodeJSON()
	if err != nil {
		t.Fatalf("%q was accepted, and can't be encoded: %v", data, err)
	}
	if h2, err := decodeHead(again); err != nil || !cmp.Equal(h, h2) {
		t.Fatalf("%q is %+v, and encoded again %+v, %v", data, h, h2, err)
	}
}

const jsonBytes = "0123456789-.,:{}[]\"\\ "

// mutated returns data with a few random changes.
func mutated(random *rand.Rand, data []byte) []byte {
	data = bytes.Clone(data)
	for range 1 + random.IntN(3) {
		if len(data) == 0 {
			break
		}
		i := random.IntN(len(data))
		j := min(len(data), i+random.IntN(20))
		switch random.IntN(4) {
		case 0:
			data[i] = byte(random.Uint32())
		case 1:
			data = slices.Delete(data, i, j)
		case 2:
			data = slices.Insert(data, i, data[i:j]...)
		case 3:
			data[i] = jsonBytes[random.IntN(len(jsonBytes))]
		}
	}
	return data
}

func TestDecodersAcceptOnlyValidData(t *testing.T) {
	testset.Long(t, "takes much processor time")
	_, to, as := reader(t, 1)
	keys := sealHead(t, testHead(), to)
	head := []byte(edited(t, `"v":1`, `"v":1`))
	listing := encodeListing([]names.Entry{entry("a", 3), entry("b/c", 3), {Path: "d", Kind: names.KindDir}})
	random := rand.New(rand.NewPCG(1, 1))
	for range 5000 {
		checkDecodeHead(t, mutated(random, head))
		checkFiles(t, 6, string(mutated(random, listing)))
	}
	for range 300 {
		checkOpenHead(t, as, mutated(random, keys))
		checkOpenHead(t, as, mutated(random, keys[:400]))
	}
}

func FuzzOpenHead(f *testing.F) {
	_, to, as := reader(f, 1)
	keys := sealHead(f, testHead(), to)
	f.Add(keys)
	f.Add(keys[:len(keys)/2])
	f.Add([]byte("age-encryption.org/v1\n-> X25519 \n\n---"))
	f.Fuzz(func(t *testing.T, data []byte) { checkOpenHead(t, as, data) })
}

func checkOpenHead(t *testing.T, as Identity, data []byte) {
	if _, err := OpenHead(bytes.NewReader(data), as); err != nil && !errors.Is(err, ErrBadHead) && !errors.Is(err, ErrNotReader) {
		t.Fatalf("%q: %v", data, err)
	}
}

// The age program opens keys with the recovery identity.
func TestAgeReadsTheIdentity(t *testing.T) {
	r := NewRecovery()
	identities, err := age.ParseIdentities(strings.NewReader(ageSecret(r.deriveKey("x25519"))))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := age.Decrypt(bytes.NewReader(sealHead(t, testHead(), r.Recipient())), identities...); err != nil {
		t.Error(err)
	}
}

package packs

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/seal"
	"github.com/p2pshare/p2pshare/share/tests/sharetest"
)

// storedVersion is written only once, because it has random numbers.
type storedVersion struct {
	Phrase string                `json:"phrase"`
	Keys   []byte                `json:"keys"`
	Packs  map[names.Path][]byte `json:"packs"`
}

var vectorFiles = func() folder {
	files := folder{"empty": nil, "private/zeros": make([]byte, partMax+1)}
	for _, letter := range "abcdefghijklmnop" {
		files[names.Path(letter)] = []byte{byte(letter)}
	}
	return files
}()

// TestVectors fails if the format changes. cli/manual/protocols-packs.md describes it.
func TestVectors(t *testing.T) {
	type part struct {
		Secret  string `json:"secret"`
		Body    string `json:"body"`
		Key     string `json:"key"`
		Sealed  string `json:"sealed"`
		Padding string `json:"padding_at_100"`
	}
	vectors := struct {
		About   string        `json:"about"`
		Secrets string        `json:"secrets"`
		Cuts    []int         `json:"cuts"`
		Sizes   [][2]int      `json:"sizes"`
		Part    part          `json:"part"`
		Version storedVersion `json:"version"`
	}{
		About: "Encrypted versions. Cuts has the lengths of the parts of 4 MiB that consist of the SHA-256 of 0, 1, 2 and so on, each as 4 bytes. " +
			"Sizes has the lengths of last packs before and after padding. The version has the files a to p with their own letter, " +
			"an empty file, and 1,048,577 zeros in private/zeros.",
		Secrets: hex.EncodeToString(testSecrets.Encode()),
		Version: loadOrMakeVersion(t),
	}

	var data []byte
	for i := range uint32(4 << 20 / sha256.Size) {
		sum := sha256.Sum256(binary.BigEndian.AppendUint32(nil, i))
		data = append(data, sum[:]...)
	}
	vectors.Cuts = listCuts(testSecrets, data)

	for _, used := range []int{1, 4096, 4097, 131073, 3_000_000, PackSize - 1} {
		vectors.Sizes = append(vectors.Sizes, [2]int{used, paddedSize(used)})
	}

	secret := seal.Key{5}
	body := newPlainBody([]byte("hello"))
	sealed, key := appendSealed(nil, body, secret)
	padding := make([]byte, 16)
	fillPadding(padding, secret, 100)
	text := hex.EncodeToString
	vectors.Part = part{text(secret[:]), text(body), text(key[:]), text(sealed), text(padding)}

	checkStoredVersion(t, vectors.Version)
	sharetest.Vectors(t, "packs.json", vectors)
}

func loadOrMakeVersion(t *testing.T) storedVersion {
	var stored struct{ Version storedVersion }
	text, err := os.ReadFile("../../../../cli/manual/vectors/packs.json")
	if err == nil && json.Unmarshal(text, &stored) == nil {
		return stored.Version
	}

	h := newHistory(t)
	v := h.seal(vectorFiles, nil, disk.DirAttrs("private", 0o700))
	phrase := seal.NewRecovery()
	var lines []byte
	for _, e := range h.ledger.Entries() {
		lines = names.AppendEntry(lines, e)
	}

	head := v.head
	head.Name = "taxes"
	head.ID = content.Root(readAll(t, v.open(t).Listing()))
	head.Packs = content.Root(lines)
	head.Made = time.Date(2027, 1, 9, 12, 0, 0, 0, time.UTC)
	head.Secrets, err = seal.WrapSecrets(testSecrets.Encode(), seal.NewRecovery().Recipient(), phrase.Recipient())
	var keys bytes.Buffer
	if err != nil || head.Seal(&keys, phrase.NameKey(), []seal.Recipient{phrase.Recipient()}) != nil {
		t.Fatal("the head can't be sealed")
	}

	made := storedVersion{Phrase: phrase.Words(), Keys: keys.Bytes(), Packs: map[names.Path][]byte{}}
	for name, data := range v.packs {
		made.Packs[name.Path()] = data
	}
	return made
}

func checkStoredVersion(t *testing.T, stored storedVersion) {
	phrase, err := seal.ParseRecovery(stored.Phrase)
	if err != nil {
		t.Fatal(err)
	}
	head, err := seal.OpenHead(bytes.NewReader(stored.Keys), phrase.Identity())
	if err != nil || !head.SealedBy(phrase.NameKey(), seal.PinName(phrase.NameKey(), names.KindDir, "taxes")) {
		t.Fatalf("the keys are not those of the owner: %v", err)
	}
	if secrets, ok := DecodeSecrets(head.OpenSecrets(phrase.Identity())); !ok || secrets != testSecrets {
		t.Error("the phrase does not open the secrets")
	}
	if head.OpenSecrets(seal.NewRecovery().Identity()) != nil {
		t.Error("another reader opens the secrets")
	}

	v := &version{head: head, files: vectorFiles, packs: map[Name][]byte{}, attrs: []disk.Attrs{disk.DirAttrs("private", 0o700)}}
	for path, data := range stored.Packs {
		name, _ := hex.DecodeString(string(path))
		v.packs[Name(name)] = data
	}
	for p := range vectorFiles {
		v.attrs = append(v.attrs, disk.Attrs{Path: p, Mtime: 1e18, Mode: 0o644})
	}
	slices.SortFunc(v.attrs, func(a, b disk.Attrs) int { return bytes.Compare([]byte(a.Path), []byte(b.Path)) })
	v.mustBeWhole(t)
}

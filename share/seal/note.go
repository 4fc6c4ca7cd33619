package seal

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/names"
	"golang.org/x/crypto/chacha20poly1305"
	"golang.org/x/crypto/scrypt"
)

// Note describes a sealed offer: files that one peer stores for the receivers of a long code. The peer has the
// note and the sealed files, but can open neither. Each file has the format of the file data; the keys of all
// files are in the note.
type Note struct {
	Alias string // name that the sender gives itself; may be empty
	Text  string // message from the sender; may be empty
	Heads []Head // in the order of the offered files
	Files int64  // number of files that the sender meant to send, including those that it has left out; 0: unknown
}

// CodeKeys are the keys that belong to a long code. The package fmt prints Note as "(secret)".
type CodeKeys struct {
	// Note seals and opens the Note.
	Note Key
	// Verifier takes the place of the words when a receiver proves that it knows the code. The peer that stores
	// the offer has it, and can't compute the words or Note from it. Unlike the keys, it is a text.
	Verifier string
}

// Parameters of scrypt. One guess of the words takes about 80 ms and 32 MiB of memory. The words have 66 random
// bits.
const (
	codeCost      = 1 << 15
	codeBlocks    = 8
	codeSecretLen = 16
	codeSalt      = "p2pshare/left/1\x00"
)

// VerifierLen is the length of CodeKeys.Verifier. It consists of hexadecimal digits.
const VerifierLen = 64

// KeysOfCode computes the keys of a long code. This takes a moment.
func KeysOfCode(c names.Code) CodeKeys {
	secret, err := scrypt.Key([]byte(c.Words), []byte(codeSalt+c.Number), codeCost, codeBlocks, 1, codeSecretLen)
	if err != nil {
		panic("seal: scrypt: " + err.Error()) // can't happen: the parameters are valid
	}
	return CodeKeys{
		Note:     Key(deriveKey(secret, "p2pshare/left/1/note")),
		Verifier: hex.EncodeToString(deriveKey(secret, "p2pshare/left/1/verifier")),
	}
}

const (
	noteVersion = 1
	noteBlock   = 1 << 10  // the JSON is padded to a multiple of this
	noteMax     = 60 << 10 // bytes of the padded JSON

	// NoteTextMax is the maximum length of a sealed note as a text.
	NoteTextMax = (noteMax + chacha20poly1305.NonceSize + chacha20poly1305.Overhead + 2) / 3 * 4
)

// ErrBadNote is returned for a note that is damaged, or sealed with another key.
var ErrBadNote = errors.New("invalid description of a sealed offer")

// noteJSON is the form of a Note before it is sealed.
type noteJSON struct {
	V     int               `json:"v"`
	Alias string            `json:"alias,omitempty"`
	Text  string            `json:"text,omitempty"`
	Items []json.RawMessage `json:"items,omitempty"` // heads, as in the file keys
	Files int64             `json:"files,omitempty"`
}

// Seal returns n as a text that only k opens.
func (n Note) Seal(k Key) (string, error) {
	nonce := make([]byte, chacha20poly1305.NonceSize)
	rand.Read(nonce)
	return n.sealWithNonce(k, nonce)
}

func (n Note) sealWithNonce(k Key, nonce []byte) (string, error) {
	j := noteJSON{V: noteVersion, Alias: n.Alias, Text: n.Text, Files: n.Files}
	for _, h := range n.Heads {
		text, err := h.encodeJSON()
		if err != nil {
			return "", err
		}
		j.Items = append(j.Items, text)
	}
	var plain bytes.Buffer
	e := json.NewEncoder(&plain)
	e.SetEscapeHTML(false)
	if err := e.Encode(j); err != nil {
		return "", err
	}
	for plain.Len()%noteBlock != 0 {
		plain.WriteByte(' ')
	}
	if plain.Len() > noteMax {
		return "", fmt.Errorf("%w: the text and the names have %d bytes, more than %d", ErrBadNote, plain.Len(), noteMax)
	}
	aead, err := chacha20poly1305.New(k[:])
	if err != nil {
		return "", err
	}
	return base64.StdEncoding.EncodeToString(append(nonce, aead.Seal(nil, nonce, plain.Bytes(), nil)...)), nil
}

// OpenNote reads the output of [Note.Seal]. Errors match ErrBadNote, and do not quote the note.
func OpenNote(k Key, text string) (Note, error) {
	if len(text) > NoteTextMax {
		return Note{}, fmt.Errorf("%w: it is too long", ErrBadNote)
	}
	sealed, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil || len(sealed) < chacha20poly1305.NonceSize {
		return Note{}, fmt.Errorf("%w: it is not in base64", ErrBadNote)
	}
	aead, err := chacha20poly1305.New(k[:])
	if err != nil {
		return Note{}, err
	}
	plain, err := aead.Open(nil, sealed[:aead.NonceSize()], sealed[aead.NonceSize():], nil)
	if err != nil {
		return Note{}, fmt.Errorf("%w: it was changed, or belongs to another code", ErrBadNote)
	}
	return decodeNote(plain)
}

func decodeNote(plain []byte) (Note, error) {
	var j noteJSON
	if strictjson.Decode(bytes.TrimRight(plain, " \n"), &j) != nil {
		return Note{}, fmt.Errorf("%w: it is not strict JSON", ErrBadNote)
	}
	if j.V != noteVersion {
		return Note{}, fmt.Errorf("%w: it has version %d, and this program reads version %d: update p2pshare", ErrBadNote, j.V, noteVersion)
	}
	n := Note{Alias: j.Alias, Text: j.Text, Files: j.Files}
	for _, item := range j.Items {
		h, err := decodeHead(item)
		if err != nil {
			return Note{}, fmt.Errorf("%w: %w", ErrBadNote, err)
		}
		if h.HasPacks() {
			return Note{}, fmt.Errorf("%w: an item is not a single encrypted file", ErrBadNote)
		}
		n.Heads = append(n.Heads, h)
	}
	return n, nil
}

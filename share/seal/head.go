package seal

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"filippo.io/age"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// Head describes a sealed content and has its key. The file keys contains it, encrypted for the readers.
type Head struct {
	Name names.Name
	Kind names.Kind
	// Size is the number of bytes of the file, or of all files of the directory. They are the first plain
	// bytes.
	Size int64
	// ID is the content ID of the plain file, or of the directory's listing. b3sum and p2pshare id print it.
	ID content.ID

	// Only format 1 has the next three fields. Key decrypts the file data.
	Key Key
	// Index is the range of a directory's listing in the plain bytes: offset and length.
	Index [2]int64
	// Attrs is the range of the directory's times and modes, which follow the listing. Its length may be 0.
	Attrs [2]int64

	// Only format 2 has the next three fields. Table is the encoded link to the table of a directory, or to the bytes of a file.
	Table []byte
	// Packs is the content ID of the lines that the packs have in the listing of the sealed directory.
	Packs content.ID
	// Secrets is a result of WrapSecrets.
	Secrets []byte

	// Original has the mode and time of a file. For a directory, it shows whether those of its files have changed.
	Original names.Original
	// Made is when the version was sealed, in whole seconds.
	Made time.Time
	// Readers are the peers that can open the content, besides the owner of the recovery key.
	Readers []peer.ID
	// Proof is set by OpenHead. Seal ignores it.
	Proof Proof
}

// HasPacks reports whether h has format 2, in which versions share their parts.
func (h Head) HasPacks() bool { return len(h.Table) > 0 }

// Proof is the evidence that an owner has sealed a head. Everybody who knows the ID of a reader can seal
// something for that reader, and a reader can change what it has opened. But only peers that have the owner's
// name key can create a valid Proof.
type Proof struct {
	Sum [sha256.Size]byte // SHA-256 of the head's JSON
	MAC [sha256.Size]byte // Sum, authenticated with the name key
}

// headMAC authenticates the SHA-256 of a head's JSON. PinName uses the same key, but its input begins with a
// names.Kind.
func headMAC(nameKey Key, sum [sha256.Size]byte) []byte {
	mac := hmac.New(sha256.New, nameKey[:])
	io.WriteString(mac, "head\x00")
	mac.Write(sum[:])
	return mac.Sum(nil)
}

// SealedBy reports whether an owner has sealed h for this name in a group.
func (h Head) SealedBy(nameKey Key, pin names.Name) bool {
	return hmac.Equal(headMAC(nameKey, h.Proof.Sum), h.Proof.MAC[:]) && PinName(nameKey, h.Kind, h.Name) == pin
}

// Limits of the file keys. Larger ones are refused.
const (
	KeysMax    = 256 << 10 // bytes of the file
	ReadersMax = 1000      // recipients of a head

	headMax   = 128 << 10 // bytes of the padded JSON
	headBlock = 4 << 10   // the JSON is padded to a multiple of this
	indexMax  = 1 << 30   // bytes of a listing, and of times and modes; as for plain directories
	// Seal pads the number of recipients to a multiple of recipientBlock.
	recipientBlock = 4
)

var (
	// ErrNotReader is returned by OpenHead if the head was not sealed for any of the identities.
	ErrNotReader = errors.New("this device can't open the encrypted content: it is not one of its readers")
	// ErrBadHead is returned for a file keys that is damaged or was not written by this format.
	ErrBadHead = errors.New("invalid keys of an encrypted content")
	// ErrNewVersion is returned for a file keys that a later version of the program has written. It also
	// matches ErrBadHead.
	ErrNewVersion = fmt.Errorf("%w: update p2pshare", ErrBadHead)
)

// headJSON is the form of a Head in the file keys.
type headJSON struct {
	V       int        `json:"v"`
	Name    string     `json:"name"`
	Kind    names.Kind `json:"kind"`
	Size    int64      `json:"size"`
	ID      content.ID `json:"id"`
	Key     string     `json:"key,omitempty"` // base64
	Index   []int64    `json:"index,omitempty"`
	Attrs   []int64    `json:"attrs,omitempty"`
	Table   []byte     `json:"table,omitempty"`
	Packs   content.ID `json:"packs,omitzero"`
	Secrets []byte     `json:"secrets,omitempty"`
	Made    time.Time  `json:"made"`
	Readers []string   `json:"readers,omitempty"`

	Original string `json:"original,omitempty"`
}

// The versions of a head.
const (
	withData  = 1
	withPacks = 2
)

// encodeJSON returns the JSON of h in one line.
func (h Head) encodeJSON() ([]byte, error) {
	if err := h.checkFields(); err != nil {
		return nil, err
	}
	j := headJSON{V: withPacks, Name: string(h.Name), Kind: h.Kind, Size: h.Size, ID: h.ID,
		Table: h.Table, Packs: h.Packs, Secrets: h.Secrets, Made: h.Made.UTC().Truncate(time.Second), Original: h.Original.String()}
	if !h.HasPacks() {
		j.V = withData
		j.Key = base64.StdEncoding.EncodeToString(h.Key[:])
	}
	if !h.HasPacks() && h.Kind == names.KindDir {
		j.Index = h.Index[:]
		j.Attrs = h.Attrs[:]
	}
	for _, id := range h.Readers {
		j.Readers = append(j.Readers, id.String())
	}
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(j); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// encodeWithMAC returns the plain bytes of the file keys: a line with the JSON, the MAC in hexadecimal, and spaces.
func (h Head) encodeWithMAC(nameKey Key) ([]byte, error) {
	text, err := h.encodeJSON()
	if err != nil {
		return nil, err
	}
	text = fmt.Appendf(text, "\n%x", headMAC(nameKey, sha256.Sum256(text)))
	for len(text)%headBlock != 0 {
		text = append(text, ' ')
	}
	if len(text) > headMax {
		return nil, fmt.Errorf("%w: %d bytes, more than %d", ErrBadHead, len(text), headMax)
	}
	return text, nil
}

// decodeHeadAndMAC reads the output of encodeWithMAC. It does not know the name key, so it does not check the MAC.
func decodeHeadAndMAC(plain []byte) (Head, error) {
	text, mac, _ := bytes.Cut(plain, []byte("\n"))
	h, err := decodeHead(text)
	if err != nil {
		return Head{}, err
	}
	h.Proof.Sum = sha256.Sum256(text)
	mac = bytes.TrimRight(mac, " ")
	if len(mac) != hex.EncodedLen(len(h.Proof.MAC)) {
		return Head{}, fmt.Errorf("%w: its MAC has the wrong length", ErrBadHead)
	}
	if _, err := hex.Decode(h.Proof.MAC[:], mac); err != nil {
		return Head{}, fmt.Errorf("%w: its MAC is not hexadecimal", ErrBadHead)
	}
	return h, nil
}

// decodeHead parses and checks the JSON of a head. Its errors leave out those of the JSON decoder, which may quote the key.
func decodeHead(data []byte) (Head, error) {
	var version struct {
		V int `json:"v"`
	}
	if strictjson.Decode(data, &version) != nil {
		return Head{}, fmt.Errorf("%w: it is not strict JSON", ErrBadHead)
	}
	if version.V > withPacks {
		return Head{}, fmt.Errorf("%w: it has version %d, and this program reads version %d", ErrNewVersion, version.V, withPacks)
	}
	if version.V < withData {
		return Head{}, fmt.Errorf("%w: it has version %d", ErrBadHead, version.V)
	}
	var j headJSON
	if strictjson.Decode(data, &j) != nil {
		return Head{}, fmt.Errorf("%w: a field has the wrong type", ErrBadHead)
	}
	h := Head{Name: names.Name(j.Name), Kind: j.Kind, Size: j.Size, ID: j.ID, Made: j.Made, Original: names.ParseOriginal(j.Original)}
	if j.V == withPacks {
		h.Table = j.Table
		h.Packs = j.Packs
		h.Secrets = j.Secrets
	} else if err := h.decodeDataFields(j); err != nil {
		return Head{}, err
	}
	for _, text := range j.Readers {
		id, err := peer.Decode(text)
		if err != nil || id.String() != text {
			return Head{}, fmt.Errorf("%w: a reader is not a device ID", ErrBadHead)
		}
		h.Readers = append(h.Readers, id)
	}
	if err := h.checkFields(); err != nil {
		return Head{}, err
	}
	return h, nil
}

func (h *Head) decodeDataFields(j headJSON) error {
	key, err := base64.StdEncoding.Strict().DecodeString(j.Key)
	if err != nil || len(key) != len(h.Key) {
		return fmt.Errorf("%w: it has no key", ErrBadHead)
	}
	h.Key = Key(key)
	if j.Kind == names.KindDir {
		if len(j.Index) != 2 || len(j.Attrs) != 2 {
			return fmt.Errorf("%w: a folder without an index", ErrBadHead)
		}
		h.Index = [2]int64(j.Index)
		h.Attrs = [2]int64(j.Attrs)
	}
	return nil
}

// checkFields returns an error for a head that Seal must not write and OpenHead must not return.
func (h Head) checkFields() error {
	bad := func(reason string) error { return fmt.Errorf("%w: %s", ErrBadHead, reason) }
	if n, err := names.ParseName(string(h.Name)); err != nil || n != h.Name {
		return bad("its name is invalid")
	}
	if h.ID.IsZero() || (h.Key == (Key{}) && !h.HasPacks()) {
		return bad("it has no content ID or no key")
	}
	if content.CheckSize(h.Size) != nil {
		return bad("its size is impossible")
	}
	if len(h.Readers) > ReadersMax {
		return bad(fmt.Sprintf("it has more than %d readers", ReadersMax))
	}
	if y := h.Made.Year(); y < 1970 || y > 9999 {
		return bad("its time is impossible")
	}
	switch h.Kind {
	case names.KindFile:
		if h.Index != [2]int64{} || h.Attrs != [2]int64{} {
			return bad("a file has an index")
		}
	case names.KindDir:
		if h.HasPacks() {
			break
		}
		validLengths := h.Index[1] >= 0 && h.Index[1] <= indexMax && h.Attrs[1] >= 0 && h.Attrs[1] <= indexMax
		if !validLengths || h.Index[0] != h.Size || h.Attrs[0] != h.Size+h.Index[1] {
			return bad("its index is in the wrong place")
		}
	default:
		return bad("it is neither a file nor a folder")
	}
	return nil
}

// plainSize returns the number of plain bytes without the padding.
func (h Head) plainSize() int64 { return h.Size + h.Index[1] + h.Attrs[1] }

// Seal writes the file keys, which each of the recipients can open. The name key of the owner authenticates it; see
// Recovery.NameKey. Seal adds random recipients up to a multiple of four, so that the file does not reveal the exact number of
// readers. To add a reader, seal the same Head again. To remove one, seal the content again with a new key.
func (h Head) Seal(w io.Writer, nameKey Key, to []Recipient) error {
	plain, err := h.encodeWithMAC(nameKey)
	if err != nil {
		return err
	}
	var recipients []age.Recipient
	var seen []string
	for _, r := range to {
		if text := r.String(); !slices.Contains(seen, text) {
			seen = append(seen, text)
			recipients = append(recipients, r.age)
		}
	}
	if n := len(recipients); n == 0 || n > ReadersMax {
		return fmt.Errorf("seal the keys for %d readers: 1 to %d are allowed", n, ReadersMax)
	}
	for len(recipients)%recipientBlock != 0 {
		//lint:ignore SA1019 these must look like the readers, whose keys are X25519
		other, err := age.GenerateX25519Identity()
		if err != nil {
			return err
		}
		recipients = append(recipients, other.Recipient())
	}
	out, err := age.Encrypt(w, recipients...)
	if err != nil {
		return fmt.Errorf("seal the keys: %w", err)
	}
	if _, err := out.Write(plain); err != nil {
		return err
	}
	return out.Close()
}

// OpenHead decrypts the file keys with one of the identities. Anybody who knows their public keys can make such
// a file, so check the result with SealedBy. Errors match ErrNotReader or ErrBadHead, or are those of r.
func OpenHead(r io.Reader, as ...Identity) (Head, error) {
	if len(as) == 0 {
		return Head{}, ErrNotReader
	}
	file, err := io.ReadAll(io.LimitReader(r, KeysMax+1))
	if err != nil {
		return Head{}, err
	}
	if len(file) > KeysMax {
		return Head{}, fmt.Errorf("%w: more than %d bytes", ErrBadHead, KeysMax)
	}
	var identities []age.Identity
	for _, i := range as {
		identities = append(identities, i.age)
	}
	opened, err := age.Decrypt(bytes.NewReader(file), identities...)
	if none := (*age.NoIdentityMatchError)(nil); errors.As(err, &none) {
		return Head{}, ErrNotReader
	}
	if err != nil {
		return Head{}, fmt.Errorf("%w: it is not an age file, or it is damaged", ErrBadHead)
	}
	plain, err := io.ReadAll(opened)
	if err != nil {
		return Head{}, fmt.Errorf("%w: it is damaged", ErrBadHead)
	}
	return decodeHeadAndMAC(plain)
}

// Segments returns the cipher for the segments of the file data.
func (h Head) Segments() Segments {
	padded := PaddedSize(h.plainSize())
	return Segments{h.Key.dataCipher(), padded, segmentCount(padded)}
}

// DataSize returns the size of the file data.
func (h Head) DataSize() int64 { return SealedSize(h.plainSize()) }

// Open returns the plain bytes of the file data, followed by the padding. It returns ErrDamaged if data does
// not have the size that belongs to h.
func (h Head) Open(data io.ReaderAt, size int64) (*ReaderAt, error) {
	if want := h.DataSize(); size != want {
		return nil, fmt.Errorf("%w: it has %d bytes instead of %d", ErrDamaged, size, want)
	}
	return NewReaderAt(data, size, h.Key)
}

package pinset

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"unique"
)

// codec writes or reads the fields of records: integers as varints, strings after their length, IDs and keys
// unchanged. Its methods get a pointer to a field, and only change the field when they read. So one list of
// fields for each type of record defines both directions: see the methods named fields in recordcodec.go.
type codec struct {
	b       []byte // the bytes that were written, or that are still to be read
	reading bool
	slots   *slots // the numbers (slots) of the state's members; while reading, only of the members that were read so far

	// numbers maps each shared string to its number, from 1, in the order of first use. The first time, a
	// string is written as 0 and its text, later as its number. If numbers is nil, strings are always written
	// in full. This form is used for hashes.
	numbers map[shared]uint64

	// Only for reading:
	err     error // the first error; fields that are read after it stay zero
	version byte
	known   []shared // the shared strings in the order of their numbers: string n is at index n-1
}

func (c *codec) writeRecord(r record) {
	c.b = append(c.b, byte(r.recordTag()))
	r.readOrWriteFields(c)
}

var (
	errEnd       = errors.New("ends within a record")
	errCanonical = errors.New("a record is not in canonical form")
)

func (c *codec) fail(err error) {
	if c.err == nil {
		c.err = err
	}
	c.b = nil
}

// failOnReason makes reading fail with the first reason that is not empty. It does nothing while writing.
func (c *codec) failOnReason(reasons ...string) {
	if reason := cmp.Or(reasons...); reason != "" && c.reading {
		c.fail(errors.New(reason))
	}
}

// hasVersion2Fields reports whether the record has the fields that were added in version 2. These fields are
// only written if filled is true, which means that one of them is not empty.
func (c *codec) hasVersion2Fields(filled bool) bool {
	if c.reading {
		return c.version > 1 && c.err == nil && len(c.b) > 0
	}
	return filled
}

func (c *codec) readOrWriteUint(v *uint64) {
	if !c.reading {
		c.b = binary.AppendUvarint(c.b, *v)
		return
	}
	x, n := binary.Uvarint(c.b)
	if n <= 0 || (n > 1 && c.b[n-1] == 0) { // the number is cut off, too long, or not in its shortest form
		c.fail(errCanonical)
		return
	}
	c.b = c.b[n:]
	*v = x
}

func (c *codec) readOrWriteInt(v *int64) {
	x := uint64(*v) // v is never negative
	c.readOrWriteUint(&x)
	if c.reading {
		c.failOnReason(checkRange("a number", x, 0, IntMax))
		*v = int64(x)
	}
}

// readOrWriteLength writes or reads the length of a list, and returns it.
func (c *codec) readOrWriteLength(length, most int) int {
	n := uint64(length)
	c.readOrWriteUint(&n)
	if c.reading && n > uint64(most) {
		c.fail(errCanonical)
		return 0
	}
	return int(n)
}

// readBytes reads n bytes.
func (c *codec) readBytes(n uint64) []byte {
	if n > uint64(len(c.b)) {
		c.fail(errEnd)
		return nil
	}
	v := c.b[:n]
	c.b = c.b[n:]
	return v
}

func (c *codec) readOrWriteFixed(v []byte) {
	if c.reading {
		copy(v, c.readBytes(uint64(len(v))))
	} else {
		c.b = append(c.b, v...)
	}
}

func (c *codec) readOrWriteByte(v *byte) {
	if !c.reading {
		c.b = append(c.b, *v)
	} else if b := c.readBytes(1); b != nil {
		*v = b[0]
	}
}

func (c *codec) readOrWriteBool(v *bool) {
	b := boolToByte(*v)
	c.readOrWriteByte(&b)
	if b > 1 {
		c.fail(errCanonical)
	}
	if c.reading {
		*v = b == 1
	}
}

func boolToByte(v bool) byte {
	if v {
		return 1
	}
	return 0
}

func (c *codec) readOrWriteString(v *string) {
	n := uint64(len(*v))
	c.readOrWriteUint(&n)
	if c.reading {
		*v = string(c.readBytes(n))
	} else {
		c.b = append(c.b, *v...)
	}
}

func (c *codec) readOrWriteText(field string, v *string, least, most int) {
	c.readOrWriteString(v)
	if c.reading {
		c.failOnReason(checkText(field, *v, least, most))
	}
}

func (c *codec) readOrWritePeer(field string, p *Peer) {
	c.readOrWriteString((*string)(p))
	if c.reading {
		c.failOnReason(checkPeer(field, *p))
	}
}

func (c *codec) readOrWriteAddrs(v *[]string) {
	n := c.readOrWriteLength(len(*v), AddrsMax)
	if c.reading && n > 0 {
		*v = make([]string, n)
	}
	for i := range *v {
		c.readOrWriteText("an address", &(*v)[i], 1, AddrBytesMax)
	}
}

// readOrWriteDisplayName writes the display form of a name, or an empty string if it equals the lookup form, which is
// common.
func (c *codec) readOrWriteDisplayName(v *string, lookup string, most int) {
	display := *v
	if display == lookup {
		display = ""
	}
	c.readOrWriteString(&display)
	switch {
	case !c.reading:
		return
	case display == lookup:
		c.fail(errCanonical)
	case display == "":
		display = lookup
	}
	*v = display
	c.failOnReason(checkText("name", display, 1, most))
}

func (c *codec) readOrWriteInternedPeer(v *shared) {
	c.readOrWriteInterned(v)
	if c.reading {
		c.failOnReason(checkPeer("by", Peer(v.Value())))
	}
}

func (c *codec) readOrWriteInterned(v *shared) {
	if c.reading {
		*v = c.readInterned()
		return
	}
	if c.numbers != nil {
		n, known := c.numbers[*v]
		c.readOrWriteUint(&n)
		if known {
			return
		}
		c.numbers[*v] = uint64(len(c.numbers)) + 1
	}
	text := v.Value()
	c.readOrWriteString(&text)
}

func (c *codec) readInterned() (v shared) {
	if n := c.readOrWriteLength(0, len(c.known)); n > 0 {
		return c.known[n-1]
	}
	var text string
	c.readOrWriteString(&text)
	v = unique.Make(text)
	if c.numbers[v] > 0 {
		c.fail(errCanonical)
	}
	c.failOnReason(checkSource(decodeSharedSource(v))) // peer IDs pass this check too, because they look like a source without addresses
	c.known = append(c.known, v)
	c.numbers[v] = uint64(len(c.known))
	return v
}

// readOrWriteEnum writes or reads an enumeration value. When reading, it refuses an unknown value.
func readOrWriteEnum[T interface {
	~uint8
	IsKnown() bool
}](c *codec, field string, v *T) {
	b := byte(*v)
	c.readOrWriteByte(&b)
	if c.reading {
		*v = T(b)
		c.failOnReason(reasonUnless((*v).IsKnown(), field+" is unknown"))
	}
}

// readOrWritePresence writes or reads whether *v is set. If *v is set, the caller then writes or reads the
// fields of *v.
func readOrWritePresence[T any](c *codec, v **T) bool {
	set := *v != nil
	c.readOrWriteBool(&set)
	if c.reading && set {
		*v = new(T)
	}
	return set
}

// digitsMax is the number of digits of IntMax.
const digitsMax = 16

var errSpelling = errors.New("it is not in canonical spelling")

// appendPayload appends the canonical JSON of v, which is a command or its signed part, to b.
func appendPayload(b []byte, v any) ([]byte, error) {
	buffer := bytes.NewBuffer(b)
	e := json.NewEncoder(buffer)
	e.SetEscapeHTML(false)
	err := e.Encode(v)
	return bytes.TrimSuffix(buffer.Bytes(), []byte("\n")), err
}

// decodePayload reads the fields of c. It accepts only what appendPayload writes.
func decodePayload(b []byte, c Command) error {
	if err := json.Unmarshal(b, c); err != nil {
		return err
	}
	again, err := appendPayload(make([]byte, 0, len(b)+1), c)
	if err != nil {
		return err
	}
	if !bytes.Equal(again, b) || !hasValuesInRange(b) {
		return errSpelling
	}
	return nil
}

// hasValuesInRange returns false if canonical JSON has a null, a number with more digits than IntMax, or a
// negative number except ExpectAny. No version writes such values.
func hasValuesInRange(b []byte) bool {
	for i := 0; i < len(b); i++ {
		switch c := b[i]; {
		case c == '"': // skip the text
			for i++; b[i] != '"'; i++ {
				if b[i] == '\\' {
					i++
				}
			}
		case c == 'n':
			return false
		case c == '-' || ('0' <= c && c <= '9'):
			start := i
			for i+1 < len(b) && '0' <= b[i+1] && b[i+1] <= '9' {
				i++
			}
			if n := b[start : i+1]; len(n) > digitsMax || (c == '-' && string(n) != "-1") {
				return false
			}
		}
	}
	return true
}

// Everyone stands for all peers. If it has RoleReader, every peer may read. It can have no other role, and is
// never a member.
const Everyone Peer = "everyone"

// Client is a random ID of the sender of a command, see Header. It must not be zero.
type Client [16]byte

// Key is an Ed25519 public key.
type Key [32]byte

// Digest is the Hash of a state or the ID of a group.
type Digest [32]byte

// Signature is an Ed25519 signature.
type Signature [64]byte

func (c Client) MarshalText() ([]byte, error)     { return hexText(c[:]) }
func (c *Client) UnmarshalText(b []byte) error    { return decodeHex(c[:], b) }
func (k Key) MarshalText() ([]byte, error)        { return hexText(k[:]) }
func (k *Key) UnmarshalText(b []byte) error       { return decodeHex(k[:], b) }
func (k Key) String() string                      { return hex.EncodeToString(k[:]) }
func (d Digest) MarshalText() ([]byte, error)     { return hexText(d[:]) }
func (d *Digest) UnmarshalText(b []byte) error    { return decodeHex(d[:], b) }
func (d Digest) String() string                   { return hex.EncodeToString(d[:]) }
func (s Signature) MarshalText() ([]byte, error)  { return hexText(s[:]) }
func (s *Signature) UnmarshalText(b []byte) error { return decodeHex(s[:], b) }

func hexText(b []byte) ([]byte, error) { return hex.AppendEncode(nil, b), nil }

func decodeHex(to, text []byte) error {
	if len(text) != hex.EncodedLen(len(to)) || slices.ContainsFunc(text, func(c byte) bool { return 'A' <= c && c <= 'F' }) {
		return fmt.Errorf("%.80q: want %d lower-case hex digits", text, hex.EncodedLen(len(to)))
	}
	_, err := hex.Decode(to, text)
	return err
}

package seal

import (
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/bits"

	"github.com/p2pshare/p2pshare/share/content"
	"golang.org/x/crypto/chacha20poly1305"
)

// Key is a secret. The package fmt prints it as "(secret)", so that it does not get into a log by accident.
type Key [32]byte

// NewKey returns a random key.
func NewKey() (k Key) {
	rand.Read(k[:])
	return k
}

const hidden = "(secret)"

func (Key) Format(s fmt.State, _ rune) { io.WriteString(s, hidden) }

// MarshalText returns an error, because a key must not become part of a JSON document.
func (Key) MarshalText() ([]byte, error) {
	return nil, errors.New("seal: a key can't be encoded as text")
}

// dataCipher returns the cipher for the segments of data.
func (k Key) dataCipher() cipher.AEAD {
	aead, err := chacha20poly1305.New(deriveKey(k[:], "p2pshare/seal/1"))
	if err != nil {
		panic("seal: " + err.Error()) // can't happen: the key has the right length
	}
	return aead
}

// deriveKey returns the 32-byte key that belongs to secret and purpose.
func deriveKey(secret []byte, purpose string) []byte {
	key, err := hkdf.Key(sha256.New, secret, nil, purpose, 32)
	if err != nil {
		panic("seal: " + err.Error()) // can't happen: the length is valid
	}
	return key
}

// SegmentLen is the number of plain bytes in each segment of the file data, except the last one.
const SegmentLen = sealedLen - chacha20poly1305.Overhead

const (
	sealedLen = content.GroupSize // bytes of a sealed segment, except the last one
	paddedMin = 4 << 10
)

// PaddedSize returns the length to which plain bytes are padded. It is a multiple of 4 KiB, and for more than
// 256 KiB a multiple of the highest power of two that adds less than 1.6 %.
func PaddedSize(plain int64) int64 {
	unit := int64(paddedMin)
	if shift := bits.Len64(uint64(plain)) - 7; shift > 12 {
		unit = 1 << shift
	}
	return max(unit, (plain+unit-1)/unit*unit)
}

// SealedSize returns the length of the file data for this number of plain bytes.
func SealedSize(plain int64) int64 {
	padded := PaddedSize(plain)
	return padded + segmentCount(padded)*chacha20poly1305.Overhead
}

func segmentCount(padded int64) int64 { return (padded + SegmentLen - 1) / SegmentLen }

// nonce is the segment's number and, in the last byte, whether it is the last segment.
type nonce [chacha20poly1305.NonceSize]byte

func (n *nonce) setSegment(segment int64, last bool) {
	binary.BigEndian.PutUint64(n[3:11], uint64(segment))
	n[11] = 0
	if last {
		n[11] = 1
	}
}

// Segments decrypts and encrypts single segments of the file data. It is safe for concurrent use.
type Segments struct {
	aead  cipher.AEAD
	plain int64 // plain bytes, including the padding
	count int64
}

// plainLen returns the number of plain bytes in a segment.
func (s Segments) plainLen(index int64) int { return int(min(SegmentLen, s.plain-index*SegmentLen)) }

// Open decrypts a segment, and appends its plain bytes to dst. The last segments also have the padding.
func (s Segments) Open(dst, sealed []byte, index int64) ([]byte, error) {
	var n nonce
	n.setSegment(index, index == s.count-1)
	plain, err := s.aead.Open(dst, n[:], sealed, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: segment %d", ErrDamaged, index)
	}
	return plain, nil
}

// Seal encrypts a segment again, and appends it to dst. The result has the same bytes as the file data if the
// plain bytes are the same. They may lack the padding.
func (s Segments) Seal(dst, plain []byte, index int64) []byte {
	from := len(dst)
	dst = append(dst, plain...)
	dst = append(dst, make([]byte, s.plainLen(index)-len(plain))...)
	var n nonce
	n.setSegment(index, index == s.count-1)
	return s.aead.Seal(dst[:from], n[:], dst[from:], nil)
}

// Writer encrypts plain bytes into the file data. It is used by one goroutine.
type Writer struct {
	w       io.Writer
	aead    cipher.AEAD
	missing int64  // plain bytes that must still be written
	padding int64  // zeros that Close adds
	segment int64  // number of the current segment
	last    int64  // number of the last segment
	buf     []byte // plain bytes of the current segment, with capacity for the sealed segment
	nonce   nonce
	err     error // first error of w
}

// NewWriter returns a Writer for exactly this number of plain bytes. A key must not be used for two different
// contents, because then both can be decrypted without it. Use WriteFile or WriteDir, which create the key,
// if possible. If w is io.Discard, nothing is encrypted: this is for callers that need only the content IDs.
func NewWriter(w io.Writer, k Key, plain int64) (*Writer, error) {
	if plain < 0 || plain > content.SizeMax || SealedSize(plain) > content.SizeMax {
		return nil, fmt.Errorf("seal %d bytes: %w", plain, content.ErrInvalidSize)
	}
	padded := PaddedSize(plain)
	return &Writer{w: w, aead: k.dataCipher(), missing: plain, padding: padded - plain, last: segmentCount(padded) - 1, buf: make([]byte, 0, min(sealedLen, SealedSize(plain)))}, nil
}

// errTooLong is returned by Write for more bytes than were passed to NewWriter.
var errTooLong = errors.New("seal: more bytes than announced")

func (w *Writer) Write(p []byte) (int, error) {
	if int64(len(p)) > w.missing {
		return 0, errTooLong
	}
	n, err := w.encryptAndWrite(p)
	w.missing -= int64(n)
	return n, err
}

func (w *Writer) encryptAndWrite(p []byte) (n int, err error) {
	if w.w == io.Discard {
		return len(p), nil
	}
	for n < len(p) && w.err == nil {
		part := p[n:min(len(p), n+SegmentLen-len(w.buf))]
		w.buf = append(w.buf, part...)
		n += len(part)
		if len(w.buf) == SegmentLen {
			w.flushSegment()
		}
	}
	return n, w.err
}

func (w *Writer) flushSegment() {
	w.nonce.setSegment(w.segment, w.segment == w.last)
	_, w.err = w.w.Write(w.aead.Seal(w.buf[:0], w.nonce[:], w.buf, nil))
	w.buf = w.buf[:0]
	w.segment++
}

// Close writes the padding and the last segment. It returns an error if fewer bytes were written than
// announced. It does not close the underlying writer.
func (w *Writer) Close() error {
	if w.missing > 0 && w.err == nil {
		return fmt.Errorf("seal: %d bytes less than announced: %w", w.missing, io.ErrUnexpectedEOF)
	}
	var zeros [paddedMin]byte
	for w.padding > 0 && w.err == nil {
		n, _ := w.encryptAndWrite(zeros[:min(w.padding, paddedMin)])
		w.padding -= int64(n)
	}
	if len(w.buf) > 0 && w.err == nil {
		w.flushSegment()
	}
	return w.err
}

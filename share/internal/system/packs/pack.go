package packs

import (
	"crypto/cipher"
	"encoding/hex"
	"fmt"
	"math/bits"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/seal"
	"golang.org/x/crypto/chacha20"
	"golang.org/x/crypto/chacha20poly1305"
)

// PackSize is the size of a full pack, and the maximum for all others.
const PackSize = 8 << 20

const (
	packBlock = 4 << 10
	tagLen    = chacha20poly1305.Overhead
	sealedMax = 1 + partMax + tagLen
)

// The first byte of the body of a part.
const (
	bodyPlain = iota
	bodyZstd
)

// Name is the random name of a pack.
type Name [8]byte

// Path returns the path of the pack in the directory of a version.
func (n Name) Path() names.Path { return names.Path(hex.EncodeToString(n[:])) }

// paddedSize returns the size of a last pack whose parts have this many bytes.
func paddedSize(used int) int {
	unit := max(packBlock, 1<<bits.Len(uint(used))>>5)
	return (used + unit - 1) / unit * unit
}

// fillPadding sets b to the bytes that a pack has as padding at this offset.
func fillPadding(b []byte, secret seal.Key, offset int) {
	const blockLen = 64
	key := newKeyedHash(secret).sum([]byte("padding"))
	stream, _ := chacha20.NewUnauthenticatedCipher(key[:], zeroNonce[:]) // the lengths are right
	stream.SetCounter(uint32(offset / blockLen))

	skipped := make([]byte, offset%blockLen)
	stream.XORKeyStream(skipped, skipped)
	clear(b)
	stream.XORKeyStream(b, b)
}

var zeroNonce [chacha20poly1305.NonceSize]byte

func newCipher(k seal.Key) cipher.AEAD {
	aead, _ := chacha20poly1305.New(k[:]) // the key has the right length
	return aead
}

// appendSealed encrypts the body of a part for the pack with this secret.
func appendSealed(pack, body []byte, secret seal.Key) (_ []byte, key seal.Key) {
	id := content.Root(body)
	key = newKeyedHash(secret).sum([]byte("part"), id[:])
	return newCipher(key).Seal(pack, zeroNonce[:], body, nil), key
}

// openSealed returns the plain bytes of the part that l leads to. It overwrites sealed.
func openSealed(sealed []byte, l Link) ([]byte, error) {
	body, err := newCipher(l.Key).Open(sealed[:0], zeroNonce[:], sealed, nil)
	if err != nil {
		return nil, fmt.Errorf("%w: a part of pack %s does not match its key", seal.ErrDamaged, l.Pack.Path())
	}

	plain, ok := expand(body)
	if !ok || content.Root(plain) != l.ID {
		return nil, fmt.Errorf("%w: a part of pack %s does not match its ID", seal.ErrDamaged, l.Pack.Path())
	}
	return plain, nil
}

// The garbage collector frees the encoders and decoders while nothing is sealed or opened. Their options are valid.
var (
	encoders = sync.Pool{New: func() any {
		z, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(partMax), zstd.WithSingleSegment(true), zstd.WithEncoderCRC(false))
		return &encoder{zstd: z}
	}}
	decoders = sync.Pool{New: func() any {
		z, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(partMax), zstd.WithDecoderMaxWindow(partMax))
		return z
	}}
)

type encoder struct {
	zstd *zstd.Encoder
	out  []byte
}

// compress takes a body of the kind bodyPlain, and returns it or a shorter one.
func compress(body []byte) []byte {
	e := encoders.Get().(*encoder)
	defer encoders.Put(e)

	e.out = e.zstd.EncodeAll(body[1:], append(e.out[:0], bodyZstd))
	if len(e.out) >= len(body) {
		return body
	}
	return append([]byte(nil), e.out...) // a part may wait for long, and must not hold on to its plain size
}

func newPlainBody(plain []byte) []byte {
	return append(append(make([]byte, 0, 1+len(plain)), bodyPlain), plain...)
}

func expand(body []byte) (plain []byte, ok bool) {
	if len(body) == 0 || body[0] > bodyZstd {
		return nil, false
	}
	if body[0] == bodyPlain {
		return body[1:], true
	}

	d := decoders.Get().(*zstd.Decoder)
	defer decoders.Put(d)
	plain, err := d.DecodeAll(body[1:], nil)
	return plain, err == nil
}

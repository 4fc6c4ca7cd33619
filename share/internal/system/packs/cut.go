package packs

import (
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"hash"

	"github.com/p2pshare/p2pshare/share/seal"
)

// Secrets keep members from predicting how a pin is cut and stored. They open nothing.
type Secrets struct{ Gear, Cut, Hash, Table seal.Key }

// NewSecrets returns random secrets.
func NewSecrets() Secrets {
	return Secrets{seal.NewKey(), seal.NewKey(), seal.NewKey(), seal.NewKey()}
}

// Encode returns the form that DecodeSecrets reads.
func (s Secrets) Encode() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, s) // it has a fixed size
	return b
}

// DecodeSecrets returns false if b has the wrong length.
func DecodeSecrets(b []byte) (s Secrets, ok bool) {
	n, err := binary.Decode(b, binary.BigEndian, &s)
	return s, err == nil && n == len(b)
}

// keyedHash is HMAC-SHA-256 with one key. It is used by one goroutine.
type keyedHash struct {
	mac hash.Hash
	out []byte
}

func newKeyedHash(k seal.Key) *keyedHash { return &keyedHash{mac: hmac.New(sha256.New, k[:])} }

func (h *keyedHash) sum(pieces ...[]byte) [sha256.Size]byte {
	h.mac.Reset()
	for _, p := range pieces {
		h.mac.Write(p)
	}
	h.out = h.mac.Sum(h.out[:0])
	return [sha256.Size]byte(h.out)
}

const (
	partMin = 128 << 10
	partMax = 1 << 20

	windowLen     = 64
	candidateBits = 10       // the keyed hash sees one position in 2^10, and accepts one of 256
	shiftMax      = 32 << 10 // distance between the accepted position and the cut
)

// cutter finds the ends of parts. It is used by one goroutine.
type cutter struct {
	gear    [256]uint64
	decider *keyedHash
}

func newCutter(s Secrets) *cutter {
	c := &cutter{decider: newKeyedHash(s.Cut)}
	table, _ := hkdf.Expand(sha256.New, s.Gear[:], "", 8*len(c.gear)) // the length is valid
	for i := range c.gear {
		c.gear[i] = binary.BigEndian.Uint64(table[8*i:])
	}
	return c
}

// findEnd returns the length of the part with which data begins. data has at least partMax bytes, or the rest of the file.
func (c *cutter) findEnd(data []byte) int {
	data = data[:min(len(data), partMax)]
	if len(data) <= partMin {
		return len(data)
	}

	var h uint64
	for _, b := range data[partMin-windowLen : partMin-1] {
		h = h<<1 + c.gear[b]
	}

	var refused []byte // a run of equal bytes would have the same window hashed at each position
	for end := partMin - 1; end < len(data); {
		var length int
		h, length = c.skipToCandidate(h, data[end:])
		end += length

		window := data[end-windowLen : end]
		if !isCandidate(h) || string(window) == string(refused) {
			continue
		}
		if m := c.decider.sum(window); m[0] == 0 {
			return min(len(data), end+int(binary.BigEndian.Uint16(m[1:]))%shiftMax)
		}
		refused = window
	}
	return len(data)
}

func isCandidate(h uint64) bool { return h < 1<<(64-candidateBits) }

// skipToCandidate rolls h over data, up to and including the first byte that makes it a candidate.
func (c *cutter) skipToCandidate(h uint64, data []byte) (_ uint64, length int) {
	gear := &c.gear
	for i, b := range data {
		h = h<<1 + gear[b]
		if isCandidate(h) {
			return h, i + 1
		}
	}
	return h, len(data)
}

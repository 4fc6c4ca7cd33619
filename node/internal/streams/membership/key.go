package membership

import (
	"bytes"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"encoding/hex"
	"errors"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/crypto/chacha20poly1305"
)

// KeyPrefix begins the text of every key, so that a key is recognized where it does not belong.
const KeyPrefix = "p2pshare-key-"

const (
	secretLen = 16
	checkLen  = 4 // bytes of SHA-256 after the secret, which detect typos and home-made keys
	proofLen  = sha256.Size
)

// Key is the secret of a closed network. It is always random, because a stranger can test guesses against a proof or a
// datagram without contacting anyone. The zero Key stands for an open network.
type Key struct {
	secret *[secretLen]byte // a pointer, so that package fmt prints no secret even for an unexported field of this type
}

// ErrBadKey is returned by ParseKey. It does not contain the text, which may be nearly right.
var ErrBadKey = errors.New("not a network key, or one with a typo")

// NewKey returns a random key.
func NewKey() Key {
	k := Key{new([secretLen]byte)}
	rand.Read(k.secret[:]) // it never fails
	return k
}

// ParseKey parses the result of Key.Reveal.
func ParseKey(text string) (Key, error) {
	digits, ok := strings.CutPrefix(strings.ToLower(text), KeyPrefix)
	raw, err := base32.StdEncoding.DecodeString(strings.ToUpper(digits))
	if !ok || err != nil || len(raw) != secretLen+checkLen || !bytes.Equal(raw, appendCheck(raw[:secretLen])) {
		return Key{}, ErrBadKey
	}
	return Key{(*[secretLen]byte)(raw)}, nil
}

func appendCheck(secret []byte) []byte {
	sum := sha256.Sum256(secret)
	return slices.Concat(secret, sum[:checkLen])
}

// IsZero reports whether k stands for an open network.
func (k Key) IsZero() bool { return k.secret == nil }

// Reveal returns the secret as text, or "" for the zero Key.
func (k Key) Reveal() string {
	if k.IsZero() {
		return ""
	}
	return KeyPrefix + strings.ToLower(base32.StdEncoding.EncodeToString(appendCheck(k.secret[:])))
}

// String returns eight digits that tell keys apart without revealing them, or "" for the zero Key.
func (k Key) String() string {
	if k.IsZero() {
		return ""
	}
	return hex.EncodeToString(k.deriveKey("fingerprint")[:4])
}

func (k Key) deriveKey(purpose string) []byte {
	derived, err := hkdf.Key(sha256.New, k.secret[:], nil, "p2pshare network 1 "+purpose, 32)
	if err != nil { // only for lengths that HKDF does not support
		panic(err)
	}
	return derived
}

// computeProof returns what the peer from sends to the peer to. It needs no nonce, because the connection has proved both
// IDs, so no other peer can present it.
func (k Key) computeProof(from, to peer.ID) []byte {
	mac := hmac.New(sha256.New, k.deriveKey("proof"))
	mac.Write([]byte(from))
	mac.Write([]byte(to))
	return mac.Sum(nil)
}

// Overhead returns how many bytes Seal adds to a datagram.
func (k Key) Overhead() int {
	if k.IsZero() {
		return 0
	}
	return chacha20poly1305.NonceSizeX + chacha20poly1305.Overhead
}

// Seal encrypts a datagram for the local network. The zero Key returns it unchanged.
func (k Key) Seal(datagram []byte) []byte {
	if k.IsZero() {
		return datagram
	}
	cipher, _ := chacha20poly1305.NewX(k.deriveKey("presence")) // the key has the right length
	nonce := make([]byte, cipher.NonceSize(), k.Overhead()+len(datagram))
	rand.Read(nonce)
	return cipher.Seal(nonce, nonce, datagram, nil)
}

// Open reverses Seal. It returns false for a datagram that was not sealed with this key.
func (k Key) Open(sealed []byte) (datagram []byte, ok bool) {
	if k.IsZero() {
		return sealed, true
	}
	if len(sealed) < k.Overhead() {
		return nil, false
	}
	cipher, _ := chacha20poly1305.NewX(k.deriveKey("presence"))
	datagram, err := cipher.Open(nil, sealed[:cipher.NonceSize()], sealed[cipher.NonceSize():], nil)
	return datagram, err == nil
}

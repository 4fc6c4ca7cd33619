package seal

import (
	"crypto/sha512"
	"encoding/base32"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"

	"filippo.io/age"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Recipient is a public key for which a Head can be sealed.
type Recipient struct{ age *age.X25519Recipient }

// Identity is a private key that opens the heads sealed for its Recipient.
type Identity struct{ age *age.X25519Identity }

// Recipient returns the public key of i.
func (i Identity) Recipient() Recipient { return Recipient{i.age.Recipient()} }

// String returns r in the form of age: age1 and 58 more characters. ParseRecipient reads it.
func (r Recipient) String() string { return r.age.String() }

// ParseRecipient reads the output of [Recipient.String].
func ParseRecipient(s string) (Recipient, error) {
	//lint:ignore SA1019 stored keys and the identities of peers give X25519 recipients
	r, err := age.ParseX25519Recipient(s)
	return Recipient{r}, err
}

// RecipientOf returns the recipient for a peer's public key, converted from Ed25519 to X25519.
func RecipientOf(id peer.ID) (Recipient, error) {
	bad := fmt.Errorf("device %s has no Ed25519 key", id)
	public, err := id.ExtractPublicKey()
	if err != nil || public.Type() != crypto.Ed25519 {
		return Recipient{}, bad
	}
	raw, err := public.Raw()
	if err != nil {
		return Recipient{}, bad
	}
	u, ok := edwardsToMontgomery(raw)
	if !ok {
		return Recipient{}, bad
	}
	return ParseRecipient(encodeBech32("age", u))
}

var fieldPrime = new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), 255), big.NewInt(19))

// edwardsToMontgomery converts the encoded point of an Ed25519 key to the u-coordinate of the same point on
// Curve25519: u = (1 + y) / (1 - y). ok is false for the neutral element.
//
// Source: RFC 7748, section 4.1.
func edwardsToMontgomery(point []byte) (u []byte, ok bool) {
	b := slices.Clone(point)
	b[len(b)-1] &= 0x7f // the highest bit is the sign of x
	slices.Reverse(b)
	y := new(big.Int).SetBytes(b)
	one := big.NewInt(1)
	inverse := new(big.Int).ModInverse(new(big.Int).Sub(one, y), fieldPrime)
	if inverse == nil {
		return nil, false
	}
	n := y.Add(y, one)
	n.Mul(n, inverse).Mod(n, fieldPrime)
	u = n.FillBytes(make([]byte, len(b)))
	slices.Reverse(u)
	return u, true
}

// IdentityOf returns the identity for a peer's private key. It opens what was sealed for RecipientOf the peer.
func IdentityOf(key crypto.PrivKey) (Identity, error) {
	raw, err := key.Raw()
	if err != nil || key.Type() != crypto.Ed25519 {
		return Identity{}, errors.New("the device's key is not an Ed25519 key")
	}
	scalar := sha512.Sum512(raw[:32]) // RFC 8032, section 5.1.5; X25519 sets and clears the same bits
	return identityOfScalar(scalar[:32]), nil
}

func identityOfScalar(scalar []byte) Identity {
	i, err := age.ParseX25519Identity(ageSecret(scalar))
	if err != nil {
		panic("seal: X25519 identity: " + err.Error()) // can't happen: any 32 bytes are valid
	}
	return Identity{i}
}

// ageSecret returns an X25519 private key in the form of age's identity files.
func ageSecret(scalar []byte) string { return strings.ToUpper(encodeBech32("age-secret-key-", scalar)) }

const bech32Letters = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"

var bech32Encoding = base32.NewEncoding(bech32Letters).WithPadding(base32.NoPadding)

// encodeBech32 encodes data as BIP-173 does. Package age accepts keys only in this form.
func encodeBech32(prefix string, data []byte) string {
	sum := uint32(1)
	add := func(v byte) {
		top := sum >> 25
		sum = sum&0x1ffffff<<5 ^ uint32(v)
		for i, generator := range []uint32{0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3} {
			if top>>i&1 == 1 {
				sum ^= generator
			}
		}
	}
	for i := range len(prefix) {
		add(prefix[i] >> 5)
	}
	add(0)
	for i := range len(prefix) {
		add(prefix[i] & 31)
	}
	text := bech32Encoding.EncodeToString(data)
	for i := range len(text) {
		add(byte(strings.IndexByte(bech32Letters, text[i])))
	}
	for range 6 {
		add(0)
	}
	sum ^= 1
	var check [6]byte
	for i := range check {
		check[i] = bech32Letters[sum>>(5*(5-i))&31]
	}
	return prefix + "1" + text + string(check[:])
}

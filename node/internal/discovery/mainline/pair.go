package mainline

import (
	"crypto/ecdh"
	"crypto/sha512"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
)

// ListDays returns the days, in UTC, on whose boards two known devices meet. Around midnight these are two, because
// their clocks may differ by up to an hour.
func ListDays(now time.Time) []string {
	now = now.UTC()
	return slices.Compact([]string{now.Add(-time.Hour).Format(time.DateOnly), now.Add(time.Hour).Format(time.DateOnly)})
}

// PairSecret returns the secret that only the owner of a key and another peer can compute. It changes each day, so that
// the nodes of the DHT can't follow a pair.
func PairSecret(own crypto.PrivKey, other peer.ID, day string) ([]byte, error) {
	theirs, err := other.ExtractPublicKey()
	if err != nil || theirs.Type() != crypto.Ed25519 {
		return nil, fmt.Errorf("%s has no Ed25519 key", other)
	}
	seed, _ := own.Raw() // never fails for Ed25519
	point, _ := theirs.Raw()
	scalar := sha512.Sum512(seed[:32])
	private, _ := ecdh.X25519().NewPrivateKey(scalar[:32]) // these two fail only for other lengths
	public, _ := ecdh.X25519().NewPublicKey(toMontgomery(point))
	shared, err := private.ECDH(public)
	return append(shared, day...), err
}

// toMontgomery turns a public key of Ed25519 into one of X25519: u = (1 + y) / (1 - y). The key is public, so the time
// that this takes reveals nothing.
//
// Source: RFC 7748, section 4.1.
func toMontgomery(edwards []byte) []byte {
	b := slices.Clone(edwards)
	one := big.NewInt(1)
	slices.Reverse(b)
	b[0] &= 0x7f // the sign of x
	y := new(big.Int).SetBytes(b)
	p := new(big.Int).Sub(new(big.Int).Lsh(one, 255), big.NewInt(19))
	u := new(big.Int) // stays 0 if there is no inverse, and ECDH refuses that
	u.ModInverse(new(big.Int).Sub(one, y), p)
	u.Mul(u, new(big.Int).Add(one, y)).Mod(u, p).FillBytes(b)
	slices.Reverse(b)
	return b
}

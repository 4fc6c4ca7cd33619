package names

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
	"golang.org/x/crypto/scrypt"
)

// Rendezvous is how a receiver finds the sender of a code in the public IPFS DHT. The number alone is a poor key in that DHT,
// because anybody could search for the keys of all numbers.
type Rendezvous struct {
	// Key is the DHT key under which the sender announces itself. The servers of the DHT see it, and can find out the
	// number and the first word by trying all of them.
	Key multihash.Multihash

	secret []byte
}

const (
	rendezvousSalt = "p2pshare/code/2\x00"
	// Parameters of scrypt, as in package seal. One guess of a number and a word takes about 80 ms and 32 MiB of memory.
	rendezvousCost   = 1 << 15
	rendezvousBlocks = 8

	rendezvousKeyLen    = 32
	rendezvousSecretLen = 32

	// TokenLen is the length of a token, which consists of hexadecimal digits.
	TokenLen = 2 * sha256.Size
)

// Rendezvous computes the rendezvous of c from the first four digits of the number and the first word. This takes a
// moment. For a long code, the verifier of package seal takes the place of the words, because the peer that stores the
// files does not know them.
func (c Code) Rendezvous() Rendezvous {
	first, _, _ := strings.Cut(c.Words, "-")
	b, err := scrypt.Key([]byte(first), []byte(rendezvousSalt+c.ShortNumber()), rendezvousCost, rendezvousBlocks, 1, rendezvousKeyLen+rendezvousSecretLen)
	if err != nil {
		panic("names: scrypt: " + err.Error()) // can't happen: the parameters are valid
	}
	return Rendezvous{KeyOf([rendezvousKeyLen]byte(b)), b[rendezvousKeyLen:]}
}

// Token returns the text that a receiver sends to a sender in place of the number, to prove that it knows the number
// and the first word. A false sender can't use the token at the real one.
func (r Rendezvous) Token(receiver, sender peer.ID) string {
	mac := hmac.New(sha256.New, r.secret)
	mac.Write([]byte(receiver.String() + "\n" + sender.String()))
	return hex.EncodeToString(mac.Sum(nil))
}

// ShortNumber returns the first four digits of the number.
func (c Code) ShortNumber() string { return c.Number[:min(len(c.Number), codeDigitsMin)] }

// MainlineSecret returns the secret with which sender and receiver meet in the Mainline DHT. Key does not reveal it.
func (r Rendezvous) MainlineSecret() []byte {
	sum := sha256.Sum256(append([]byte("p2pshare/mainline/code/1"), r.secret...))
	return sum[:]
}

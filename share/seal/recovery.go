package seal

import (
	"crypto/ed25519"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"io"
	"math/big"
	"strings"
	"unicode"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/p2pshare/p2pshare/share/names"
)

// Recovery is the secret with which an owner gets all sealed contents back without any of the old machines.
// The user writes it down as 12 words. The package fmt prints it as "(secret)".
type Recovery struct{ secret [16]byte }

// NewRecovery returns a random recovery key.
func NewRecovery() (r Recovery) {
	rand.Read(r.secret[:])
	return r
}

func (Recovery) Format(s fmt.State, _ rune) { io.WriteString(s, hidden) }

// RecoveryWords is the number of words of a recovery key.
const RecoveryWords = 12

// Words returns r as 12 words of BIP-39 with spaces between them.
func (r Recovery) Words() string {
	n := new(big.Int).SetBytes(r.secret[:])
	n.Lsh(n, 4).Or(n, big.NewInt(int64(r.checksumBits())))
	var words [RecoveryWords]string
	for i := range words {
		word := new(big.Int).Rsh(n, uint(11*(RecoveryWords-1-i)))
		words[i] = names.CodeWord(int(word.Uint64() % 2048))
	}
	return strings.Join(words[:], " ")
}

// checksumBits returns the last 4 bits of the last word.
func (r Recovery) checksumBits() byte {
	sum := sha256.Sum256(r.secret[:])
	return sum[0] >> 4
}

// ErrBadRecovery matches the errors of ParseRecovery. They do not contain any of the words.
var ErrBadRecovery = errors.New("invalid recovery phrase")

// ParseRecovery reads 12 words as people write them: in any case, with numbers, commas or line breaks between
// them. The first four letters of a word are enough.
func ParseRecovery(text string) (Recovery, error) {
	words := SplitWords(strings.ToLower(text))
	if len(words) != RecoveryWords {
		return Recovery{}, fmt.Errorf("%w: it has %d words, and %d are needed", ErrBadRecovery, len(words), RecoveryWords)
	}
	n := new(big.Int)
	for i, typed := range words {
		word, ok := names.CodeWordNumber(typed)
		if !ok {
			return Recovery{}, fmt.Errorf("%w: word %d is not in the list of words: check its spelling", ErrBadRecovery, i+1)
		}
		n.Lsh(n, 11).Or(n, big.NewInt(int64(word)))
	}
	checksum := byte(n.Uint64() & 15)
	var r Recovery
	n.Rsh(n, 4).FillBytes(r.secret[:])
	if r.checksumBits() != checksum {
		return Recovery{}, fmt.Errorf("%w: a word is wrong, or two are in the wrong order", ErrBadRecovery)
	}
	return r, nil
}

// SplitWords returns the words of a recovery key in a text, without numbers and commas. It does not check them.
func SplitWords(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) })
}

// Identity returns the private key that opens the heads of all sealed contents of the owner.
func (r Recovery) Identity() Identity { return identityOfScalar(r.deriveKey("x25519")) }

// Recipient returns the public key of [Recovery.Identity].
func (r Recovery) Recipient() Recipient { return r.Identity().Recipient() }

// NameKey returns the key for [PinName].
func (r Recovery) NameKey() Key { return Key(r.deriveKey("name")) }

// PeerKey returns the key of the peer that restores files. Its ID needs the role of a reader in the group.
func (r Recovery) PeerKey() crypto.PrivKey {
	key, err := crypto.UnmarshalEd25519PrivateKey(ed25519.NewKeyFromSeed(r.deriveKey("peer")))
	if err != nil {
		panic("seal: peer key: " + err.Error()) // can't happen: the key has the right length
	}
	return key
}

func (r Recovery) deriveKey(purpose string) []byte {
	return deriveKey(r.secret[:], "p2pshare/recovery/1/"+purpose)
}

// PinPrefix is the beginning of every PinName.
const PinPrefix = "sealed-"

// IsPinName reports whether a name begins with a PinName.
func IsPinName(name string) bool {
	rest, ok := strings.CutPrefix(name, PinPrefix)
	return ok && len(rest) >= pinNameLen && strings.Trim(rest[:pinNameLen], "abcdefghijklmnopqrstuvwxyz234567") == ""
}

const pinNameLen = 26 // without PinPrefix

// PinName returns the name of a sealed content in its group: PinPrefix and 26 characters that reveal nothing.
// All versions of a content have the same name, which does not depend on upper and lower case.
func PinName(nameKey Key, kind names.Kind, name names.Name) names.Name {
	mac := hmac.New(sha256.New, nameKey[:])
	io.WriteString(mac, string(kind)+"\x00"+name.Lookup())
	return names.Name(PinPrefix + strings.ToLower(base32.StdEncoding.EncodeToString(mac.Sum(nil)))[:pinNameLen])
}

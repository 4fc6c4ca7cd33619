// Package cpace implements a password-authenticated key exchange. Two parties that know the same few words
// agree on a strong key. An attacker who impersonates one of them can test only one guess of the words in
// each run, and can't test guesses offline on recorded messages.
//
// It is CPace as in draft-irtf-cfrg-cpace (April 2026) with the suite CPACE-RISTR255-SHA512, an initiator and
// a responder, and the explicit key confirmation described in the draft. Both parties do this:
//
//	x, _ := cpace.Initiate(inputs, rand.Reader)  // or Respond
//	send(x.Share())
//	keys, err := x.Finish(receive())
//	send(keys.Confirmation())
//	keys.Confirms(receive())                     // false: the other party used different words
//
// A party that sends its confirmation first lets the other party test one guess. The caller must limit the
// number of attempts.
package cpace

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha512"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/gtank/ristretto255"
)

// Lengths in bytes of the two messages that each party sends: its share, which is an encoded point, and its
// confirmation.
const (
	ShareLen        = 32
	ConfirmationLen = sha512.Size
)

const (
	suite    = "CPaceRistretto255" // G.DSI in the draft
	suiteKey = suite + "_ISK"
	suiteMAC = "CPaceMac"
)

// ErrBadShare is returned for a key exchange message that no honest party would send.
var ErrBadShare = errors.New("invalid key exchange message")

// Inputs must be equal on both sides to get the same key. This package does not send any of them.
type Inputs struct {
	Password  []byte // PRS in the draft: the secret words of an offer's code
	Channel   []byte // CI in the draft: identities of both parties, the initiator's first, and the purpose
	Session   []byte // sid in the draft: unique for each run, from random bytes of the initiator or of both parties
	Initiator []byte // ADa in the draft: additional data in the initiator's message
	Responder []byte // ADb in the draft: additional data in the responder's message
}

// Exchange is one party's state in a single run. Do not reuse it.
type Exchange struct {
	in        Inputs
	initiator bool
	secret    *ristretto255.Scalar
	share     []byte
}

// Initiate starts a run for the party that sends its share first. The party's secret is a little-endian
// number of 32 bytes, which are read from the parameter random. The highest 4 bits are cleared.
func Initiate(in Inputs, random io.Reader) (*Exchange, error) { return beginExchange(in, random, true) }

// Respond starts a run for the party that waits for the initiator's share.
func Respond(in Inputs, random io.Reader) (*Exchange, error) { return beginExchange(in, random, false) }

func beginExchange(in Inputs, random io.Reader, initiator bool) (*Exchange, error) {
	var b [32]byte
	if _, err := io.ReadFull(random, b[:]); err != nil {
		return nil, fmt.Errorf("random numbers for a key exchange: %w", err)
	}
	b[31] &= 0x0f // makes the secret less than 2^252, and therefore less than the order of the group
	secret := ristretto255.NewScalar()
	if err := secret.Decode(b[:]); err != nil {
		return nil, err
	}
	share := ristretto255.NewElement().ScalarMult(secret, calculateGenerator(in)).Encode(nil)
	return &Exchange{in: in, initiator: initiator, secret: secret, share: share}, nil
}

// calculateGenerator maps the inputs to a point with an unknown discrete logarithm, in constant time.
func calculateGenerator(in Inputs) *ristretto255.Element {
	hash := sha512.Sum512(generatorString(in))
	return ristretto255.NewElement().FromUniformBytes(hash[:])
}

// generatorString returns the data that calculateGenerator hashes. Zeros fill up the first hash block, so that it
// has only the suite and the password.
func generatorString(in Inputs) []byte {
	begun := appendLengthValue(nil, []byte(suite), in.Password)
	padding := max(0, sha512.BlockSize-1-len(begun))
	return appendLengthValue(begun, make([]byte, padding), in.Channel, in.Session)
}

// appendLengthValue appends each part to b, preceded by its length in LEB128. It is lv_cat in the draft.
func appendLengthValue(b []byte, parts ...[]byte) []byte {
	for _, part := range parts {
		b = append(binary.AppendUvarint(b, uint64(len(part))), part...)
	}
	return b
}

// Share returns the message for the other party: ShareLen bytes that reveal nothing about the words.
func (x *Exchange) Share() []byte { return bytes.Clone(x.share) }

// Finish processes the message of the other party. It returns ErrBadShare if the message is not a valid
// point, leads to a key that anyone could compute, or is this party's own message.
func (x *Exchange) Finish(remote []byte) (*Keys, error) {
	point := ristretto255.NewElement()
	if bytes.Equal(remote, x.share) || point.Decode(remote) != nil {
		return nil, ErrBadShare
	}
	k := point.ScalarMult(x.secret, point).Encode(nil)
	if bytes.Equal(k, make([]byte, ShareLen)) { // k is the neutral element, so anyone could compute the key
		return nil, ErrBadShare
	}
	a, b := x.share, remote
	if !x.initiator {
		a, b = b, a
	}
	toldA := appendLengthValue(nil, a, x.in.Initiator)
	toldB := appendLengthValue(nil, b, x.in.Responder)
	keys := &Keys{Session: sha512.Sum512(bytes.Join([][]byte{
		appendLengthValue(nil, []byte(suiteKey), x.in.Session, k), toldA, toldB}, nil))}
	macKey := sha512.Sum512(bytes.Join([][]byte{[]byte(suiteMAC), x.in.Session, keys.Session[:]}, nil))
	keys.own, keys.remote = confirmationTag(macKey[:], toldA), confirmationTag(macKey[:], toldB)
	if !x.initiator {
		keys.own, keys.remote = keys.remote, keys.own
	}
	return keys, nil
}

func confirmationTag(macKey, told []byte) []byte {
	mac := hmac.New(sha512.New, macKey)
	mac.Write(told)
	return mac.Sum(nil)
}

// Keys are the result of one key exchange.
type Keys struct {
	// Session is the shared key, equal on both sides if the Inputs were equal. The draft calls it ISK, and
	// requires that a key is derived from it before encryption.
	Session     [sha512.Size]byte
	own, remote []byte
}

// Confirmation returns ConfirmationLen bytes that prove to the other party that this one has the key.
func (k *Keys) Confirmation() []byte { return bytes.Clone(k.own) }

// Confirms reports whether the other party's confirmation is correct. It takes the same time for every wrong
// confirmation.
func (k *Keys) Confirms(confirmation []byte) bool { return hmac.Equal(confirmation, k.remote) }

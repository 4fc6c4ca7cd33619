// Package envelope signs JSON messages and verifies them. It does not know what the messages mean, or whether their
// sender may send them.
//
// Start with Seal and Envelope.Open.
package envelope

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
)

// Max is the length of the longest encoded envelope, in bytes. Base64 adds a third, so the content may have
// about 48 KiB.
const Max = 64 << 10

// envelopePrefix begins the signed bytes, and includes the version of the envelope format.
const envelopePrefix = "p2pshare/envelope/1\x00"

// senderMax limits the length of a peer ID, because the time to decode base58 grows with the square of the
// length. The ID of an Ed25519 key has 52 characters.
const senderMax = 64

// ErrBad is matched by the errors of Decode and Open. Drop the message: the sender did not sign these bytes
// as a message of this kind.
var ErrBad = errors.New("bad envelope")

// Kind is the type of a signed message. The signature covers it, so that a message of one kind does not pass
// as another.
type Kind string

// The kinds. Their values must not change, because they are part of the signed bytes.
const (
	KindPresence Kind = "presence" // a datagram on the local network
	KindManifest Kind = "manifest" // a publisher's statement about its content
	KindName     Kind = "name"     // the withdrawal of a published name, as a DHT value
	KindEpoch    Kind = "epoch"    // a group's membership, for peers outside the group
	KindBackup   Kind = "backup"   // a group's exported state
	KindMember   Kind = "member"   // a change of the devices of a synced folder
)

func (k Kind) isKnown() bool {
	return slices.Contains([]Kind{KindPresence, KindManifest, KindName, KindEpoch, KindBackup, KindMember}, k)
}

// Envelope is one signed JSON message, described in cli/manual/protocols.md. The signature covers the kind,
// but the JSON does not contain it, because the reader knows which kind it expects.
//
// The content is unverified until Open has returned it.
type Envelope struct {
	Sender    peer.ID `json:"sender"`    // an Ed25519 identity, which contains the public key
	Content   []byte  `json:"content"`   // JSON; the signature covers exactly these bytes
	Signature []byte  `json:"signature"` // 64 bytes
}

// envelopeJSON is Envelope with encoded fields. Decode checks their encoding itself, because encoding/json
// accepts several encodings of the same []byte (line breaks, unused bits, an array of numbers), and several
// spellings of the same peer.ID.
type envelopeJSON struct {
	Sender    string `json:"sender"`
	Content   string `json:"content"`
	Signature string `json:"signature"`
}

// Seal signs content as a message of the given kind. The key must be Ed25519, and content must satisfy
// strictjson.Decode. Seal copies content, and does not change its bytes.
//
// The error matches strictjson.ErrBad if content is not strict JSON. Other errors mean a wrong key or kind, or an
// envelope longer than Max.
func Seal(key crypto.PrivKey, kind Kind, content []byte) (Envelope, error) {
	if !kind.isKnown() {
		return Envelope{}, fmt.Errorf("seal envelope: unknown kind %q", kind)
	}
	if key == nil || key.Type() != crypto.Ed25519 {
		return Envelope{}, fmt.Errorf("seal %s: the key is not Ed25519", kind)
	}
	if err := strictjson.Check(content); err != nil {
		return Envelope{}, fmt.Errorf("seal %s: %w", kind, err)
	}
	sender, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return Envelope{}, fmt.Errorf("seal %s: %w", kind, err)
	}
	signature, err := key.Sign(bytesToSign(kind, content))
	if err != nil {
		return Envelope{}, fmt.Errorf("seal %s: %w", kind, err)
	}
	e := Envelope{Sender: sender, Content: bytes.Clone(content), Signature: signature}
	if n := len(e.Encode()); n > Max {
		return Envelope{}, fmt.Errorf("seal %s: %d bytes as an envelope, more than %d", kind, n, Max)
	}
	return e, nil
}

// Open returns the content if it is strict JSON, and Sender signed it as a message of the given kind. Decode
// it with strictjson.Decode, and do not modify it. The caller checks whether Sender may send such a message.
//
// Errors match ErrBad.
func (e Envelope) Open(kind Kind) ([]byte, error) {
	if !kind.isKnown() {
		return nil, fmt.Errorf("%w: unknown kind %q", ErrBad, kind)
	}
	public, err := PublicKey(e.Sender)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBad, err)
	}
	if ok, err := public.Verify(bytesToSign(kind, e.Content), e.Signature); err != nil || !ok {
		return nil, fmt.Errorf("%w: not signed by %s as %s", ErrBad, e.Sender, kind)
	}
	if err := strictjson.Check(e.Content); err != nil {
		return nil, fmt.Errorf("%w: content signed by %s: %w", ErrBad, e.Sender, err)
	}
	return e.Content, nil
}

// Decode decodes the output of Encode, of at most Max bytes. It does not verify the signature; Open does.
//
// The signature only covers the content. Other peers may have changed white space, the order of the keys, and
// unknown keys in data. So compare and store the output of Encode, which is unique for each Envelope. Errors
// match ErrBad. If the JSON is invalid, they also match strictjson.ErrBad.
func Decode(data []byte) (Envelope, error) {
	if len(data) > Max {
		return Envelope{}, fmt.Errorf("%w: %d bytes, more than %d", ErrBad, len(data), Max)
	}
	if j, ok := splitCanonicalJSON(data); ok {
		if e, err := j.decode(); err == nil {
			return e, nil
		}
	}
	var j envelopeJSON
	if err := strictjson.Decode(data, &j); err != nil {
		return Envelope{}, fmt.Errorf("%w: %w", ErrBad, err)
	}
	return j.decode()
}

// splitCanonicalJSON returns the fields of an envelope in the form that Encode returns. It is much faster than
// a JSON parser, which matters because the catalog decodes an envelope whenever it reads a share. If data has
// another form, either ok is false or envelopeJSON.decode refuses the fields. That method accepts no character
// that JSON would escape.
func splitCanonicalJSON(data []byte) (j envelopeJSON, ok bool) {
	rest, ok := strings.CutPrefix(string(data), `{"sender":"`)
	if ok {
		j.Sender, rest, ok = strings.Cut(rest, `","content":"`)
	}
	if ok {
		j.Content, rest, ok = strings.Cut(rest, `","signature":"`)
	}
	if ok {
		j.Signature, ok = strings.CutSuffix(rest, `"}`)
	}
	return j, ok
}

// decode returns the envelope with these fields. Errors match ErrBad.
func (j envelopeJSON) decode() (e Envelope, err error) {
	e.Sender, err = decodeSender(j.Sender)
	if err != nil {
		return Envelope{}, fmt.Errorf("%w: %w", ErrBad, err)
	}
	e.Content, err = decodeBase64(j.Content)
	if err != nil {
		return Envelope{}, fmt.Errorf("%w: content: %w", ErrBad, err)
	}
	e.Signature, err = decodeBase64(j.Signature)
	if err != nil {
		return Envelope{}, fmt.Errorf("%w: signature: %w", ErrBad, err)
	}
	if len(e.Signature) != ed25519.SignatureSize {
		return Envelope{}, fmt.Errorf("%w: signature of %d bytes, not %d", ErrBad, len(e.Signature), ed25519.SignatureSize)
	}
	return e, nil
}

// Encode returns e as one line of JSON without white space. The order of the keys is sender, content,
// signature.
func (e Envelope) Encode() []byte {
	const plain = `{"sender":"","content":"","signature":""}`
	sender := e.Sender.String() // neither the sender nor Base64 needs escaping
	b := make([]byte, 0, len(plain)+len(sender)+base64.StdEncoding.EncodedLen(len(e.Content))+base64.StdEncoding.EncodedLen(len(e.Signature)))
	b = append(append(b, `{"sender":"`...), sender...)
	b = base64.StdEncoding.AppendEncode(append(b, `","content":"`...), e.Content)
	b = base64.StdEncoding.AppendEncode(append(b, `","signature":"`...), e.Signature)
	return append(b, `"}`...)
}

// MarshalJSON returns the output of Encode, so that an envelope inside another message has the same form.
func (e Envelope) MarshalJSON() ([]byte, error) { return e.Encode(), nil }

// UnmarshalJSON decodes an envelope inside another message, like Decode. It refuses null.
func (e *Envelope) UnmarshalJSON(data []byte) error {
	decoded, err := Decode(data)
	if err != nil {
		return err
	}
	*e = decoded
	return nil
}

func bytesToSign(kind Kind, content []byte) []byte {
	return slices.Concat([]byte(envelopePrefix), []byte(kind), []byte{0}, content)
}

// PublicKey returns the Ed25519 public key in id. It refuses IDs with additional data, because otherwise one
// key would have many IDs.
func PublicKey(id peer.ID) (crypto.PubKey, error) {
	public, err := id.ExtractPublicKey()
	if err != nil || public.Type() != crypto.Ed25519 || !id.MatchesPublicKey(public) {
		return nil, errors.New("sender is not an Ed25519 identity")
	}
	return public, nil
}

// lastSender is the last sender that decodeSender has accepted. Most envelopes that a peer decodes are its own,
// from its catalog, and decoding the same sender again would take most of the time.
var lastSender atomic.Pointer[decodedSender]

type decodedSender struct {
	text string
	id   peer.ID
}

func decodeSender(s string) (peer.ID, error) {
	if last := lastSender.Load(); last != nil && last.text == s {
		return last.id, nil
	}
	if s == "" {
		return "", errors.New("no sender")
	}
	if len(s) > senderMax {
		return "", fmt.Errorf("sender of %d characters, more than %d", len(s), senderMax)
	}
	id, err := peer.Decode(s)
	if err != nil || id.String() != s {
		return "", fmt.Errorf("sender %q is not a device ID in base58", s)
	}
	if _, err := PublicKey(id); err != nil {
		return "", err
	}
	lastSender.Store(&decodedSender{strings.Clone(s), id}) // a clone, because s is a part of the whole message
	return id, nil
}

func decodeBase64(s string) ([]byte, error) {
	b, err := base64.StdEncoding.Strict().DecodeString(s)
	if err != nil || base64.StdEncoding.EncodedLen(len(b)) != len(s) { // the length differs if s contains line breaks
		return nil, errors.New("not canonical base64 with padding")
	}
	return b, nil
}

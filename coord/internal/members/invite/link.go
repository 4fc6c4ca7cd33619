// Package invite encodes links and tokens of groups as text that people can copy and paste. With a link, a
// peer can follow a group. With a token, it can join the group once.
//
// coord.Client.Invite and coord.Coord.Join contact the group.
//
// Start reading with Link in this file, then Token.
package invite

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/coord/internal/wire"
	"github.com/p2pshare/p2pshare/node/kit/strictjson"
	"github.com/p2pshare/p2pshare/share"
)

const (
	linkPrefix = "p2pshare-group-"
	linkFormat = 1
	LinkPeers  = 5       // maximum number of members in a link
	wordMax    = 8 << 10 // maximum length of a link or token in bytes
)

// Link has the addresses of a group. It is not secret, and does not admit anyone.
type Link struct {
	Group   record.GroupID
	Epoch   uint64
	Name    string // the group's name, for people; untrusted
	Members []peer.AddrInfo
}

// An encoded Link is linkPrefix, followed by this JSON in unpadded URL-safe base64.
type linkJSON struct {
	V       int                  `json:"v"`
	Group   record.GroupID       `json:"group"`
	Epoch   uint64               `json:"epoch"`
	Name    string               `json:"name"`
	Members []record.KnownMember `json:"members"`
}

// String returns the link as text without spaces.
func (l Link) String() string { return encodeLinkOrToken(linkPrefix, l.toJSON()) }

// ParseLink reads what Link.String returns.
func ParseLink(s string) (Link, error) {
	var w linkJSON
	if err := parseLinkOrToken(s, linkPrefix, "link of a group", &w, &w); err != nil {
		return Link{}, err
	}
	return w.toLink("link of a group")
}

func (l Link) toJSON() linkJSON {
	w := linkJSON{V: linkFormat, Group: l.Group, Epoch: l.Epoch, Name: l.Name}
	for _, m := range l.Members {
		w.Members = append(w.Members, record.NewKnownMember(m))
	}
	return w
}

// toLink checks the fields, which are untrusted, and returns the Link.
func (w linkJSON) toLink(what string) (Link, error) {
	l := Link{Group: w.Group, Epoch: w.Epoch, Name: w.Name}
	if len(w.Name) > pinset.NameBytesMax || !utf8.ValidString(w.Name) || len(w.Members) > LinkPeers ||
		w.Epoch < 1 || w.Epoch > pinset.IntMax {
		return Link{}, fmt.Errorf("the %s is cut or changed: a field is beyond its limit", what)
	}
	for _, k := range w.Members {
		info, err := k.Info()
		if err != nil || len(k.Addrs) > pinset.AddrsMax {
			return Link{}, fmt.Errorf("the %s is cut or changed: a member in it is no device", what)
		}
		l.Members = append(l.Members, info)
	}
	return l, nil
}

func encodeLinkOrToken(prefix string, v any) string {
	data, err := json.Marshal(v)
	if err != nil {
		panic(err) // can't happen with these types
	}
	return prefix + base64.RawURLEncoding.EncodeToString(data)
}

// greetingWordsMax is how many words may follow a pasted link or token.
const greetingWordsMax = 50

// findPastedWord returns the link or token in s. Since white space may be inside it, only its content shows where it ends.
func findPastedWord(s, prefix string) string {
	rest := s
	for range greetingWordsMax + 1 {
		word := share.PastedWord(rest, prefix)
		data, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(word, prefix))
		if err == nil && json.Valid(data) {
			return word
		}
		rest = strings.TrimSpace(rest[:max(0, strings.LastIndexFunc(rest, unicode.IsSpace))])
	}
	return share.PastedWord(s, prefix)
}

// parseLinkOrToken decodes a link or token into v, and checks its format version. s may contain line breaks and a greeting from
// an email. head must point to the linkJSON inside v, which has the version.
func parseLinkOrToken(s, prefix, what string, v any, head *linkJSON) error {
	if len(s) <= 2*wordMax {
		s = findPastedWord(s, prefix)
	}
	text, ok := strings.CutPrefix(s, prefix)
	if !ok || len(s) > wordMax {
		return fmt.Errorf("%.40q is no %s: one begins with %s and has at most %d bytes", s, what, prefix, wordMax)
	}
	data, err := base64.RawURLEncoding.DecodeString(text)
	if err == nil {
		err = strictjson.Decode(data, v)
	}
	switch {
	case err != nil:
		return fmt.Errorf("the %s is cut or changed: copy all of it, from %s to its end", what, prefix)
	case head.V != linkFormat:
		return fmt.Errorf("the %s is of version %d, this program reads %d: use a newer p2pshare", what, head.V, linkFormat)
	}
	return nil
}

const tokenPrefix = "p2pshare-invite-"

// Token is an invitation that admits one peer to a group, once. The group stores only the public key of the
// seed, so that neither its state nor a backup admits anyone.
type Token struct {
	Link
	seed [ed25519.SeedSize]byte
}

func NewToken(l Link, seed [ed25519.SeedSize]byte) Token { return Token{l, seed} }

// tokenJSON is the encoded form of a Token: tokenPrefix, followed by this JSON in unpadded URL-safe base64.
type tokenJSON struct {
	linkJSON
	Seed string `json:"seed"` // hex
}

// String returns the token as text without spaces. It is a secret.
func (t Token) String() string {
	return encodeLinkOrToken(tokenPrefix, tokenJSON{t.Link.toJSON(), hex.EncodeToString(t.seed[:])})
}

// ParseToken reads what Token.String returns.
func ParseToken(s string) (t Token, err error) {
	var w tokenJSON
	if err = parseLinkOrToken(s, tokenPrefix, "invitation to a group", &w, &w.linkJSON); err != nil {
		return t, err
	}
	seed, err := hex.DecodeString(w.Seed)
	if err != nil || len(seed) != len(t.seed) {
		return t, errors.New("the invitation to a group is cut or changed: its seed is not 64 hexadecimal digits")
	}
	t.seed = [ed25519.SeedSize]byte(seed)
	t.Link, err = w.toLink("invitation to a group")
	return t, err
}

func (t Token) Key() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(t.seed[:]) }

func (t Token) PublicKey() pinset.Key { return pinset.Key(t.Key().Public().(ed25519.PublicKey)) }

// JoinStatement returns the bytes that a joining peer signs with the token's key:
//
//	"p2pshare/join/1\x00" | group, 32 bytes | epoch, 8 bytes, big endian |
//	joiner, member: 2 bytes of length and the peer ID's text each |
//	the joiner's nonce, the member's nonce, 16 bytes each
//
// The member sends its nonce when the stream is opened, so the signature is valid only on that stream and for
// this joiner.
func JoinStatement(g record.GroupID, epoch uint64, joiner, member pinset.Peer, theirs, ours wire.Nonce) []byte {
	b := append([]byte("p2pshare/join/1\x00"), g[:]...)
	b = binary.BigEndian.AppendUint64(b, epoch)
	for _, p := range []pinset.Peer{joiner, member} {
		b = binary.BigEndian.AppendUint16(b, uint16(len(p)))
		b = append(b, p...)
	}
	return append(append(b, theirs[:]...), ours[:]...)
}

// Joiner returns the Client ID for the join request. It is the same each time a peer joins with this token,
// so a peer that missed the answer can repeat the request. It is computed from the secret seed, because other
// peers could otherwise repeat the request and receive the list of members in the answer.
func (t Token) Joiner(self pinset.Peer) (id pinset.Client) {
	sum := sha256.Sum256(append(append([]byte("p2pshare/joiner/1\x00"), t.seed[:]...), self...))
	copy(id[:], sum[:])
	return id
}

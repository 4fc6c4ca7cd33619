package mainline

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/ed25519"
	"crypto/hkdf"
	"crypto/sha1"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

const (
	boardVersion = int64(1)
	// cardsMax cards with addrBytesMax bytes of addresses fit into the 1,000 bytes of an item, and its answer into one packet.
	cardsMax     = 4
	addrBytesMax = 90
	addrsMax     = 4
	nonceLen     = 4
)

// Card is how a peer can be reached. Everybody who knows the secret can write any card.
type Card struct {
	peer.AddrInfo
	IsStrict bool // see Status
	CanGuess bool // the peer takes part in guessing ports, which earlier releases do not

	nonce string // changes when the peer wants another attempt
	echo  string // the nonce of the host's card that a guest has read; empty: this is the host
}

func (c Card) isHost() bool { return c.echo == "" }

// board has the keys of one item.
type board struct {
	signer ed25519.PrivateKey
	public ed25519.PublicKey
	cipher cipher.AEAD
}

func newBoard(secret []byte) board {
	keys, _ := hkdf.Key(sha256.New, secret, nil, "p2pshare/mainline/board/1", 64) // these three fail only for other lengths
	block, _ := aes.NewCipher(keys[32:])
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	signer := ed25519.NewKeyFromSeed(keys[:32])
	return board{signer, signer.Public().(ed25519.PublicKey), aead}
}

func (b board) target() string {
	sum := sha1.Sum(b.public)
	return string(sum[:])
}

func (i item) signedBytes() []byte { return encode(fmt.Appendf(nil, "3:seqi%de1:v", i.seq), i.value) }

func (b board) seal(cards []Card, seq int64) item {
	var list []any
	for _, c := range cards {
		list = append(list, c.encode())
	}
	i := item{seq: seq, value: string(b.cipher.Seal(nil, nil, encode(nil, dict{"v": boardVersion, "c": list}), nil))}
	i.signature = string(ed25519.Sign(b.signer, i.signedBytes()))
	return i
}

func (b board) open(i item) (cards []Card, ok bool) {
	if !ed25519.Verify(b.public, i.signedBytes(), []byte(i.signature)) {
		return nil, false
	}
	plain, _ := b.cipher.Open(nil, nil, []byte(i.value), nil) // a signed item without cards is still the newest
	return parseCards(decodeDict(plain)), true
}

func (c Card) encode() dict {
	var addrs []any
	for _, a := range selectAddrs(c.Addrs) {
		addrs = append(addrs, string(a.Bytes()))
	}
	d := dict{"p": string(c.ID), "a": addrs, "n": c.nonce, "e": c.echo}
	if c.IsStrict {
		d["s"] = int64(1)
	}
	if c.CanGuess {
		d["g"] = int64(1)
	}
	return d
}

func parseCards(all dict) (cards []Card) {
	if field[int64](all, "v") != boardVersion {
		return nil
	}
	for _, value := range field[[]any](all, "c") {
		d, _ := value.(dict)
		id, err := peer.IDFromBytes([]byte(field[string](d, "p")))
		c := Card{IsStrict: field[int64](d, "s") == 1, nonce: field[string](d, "n"), echo: field[string](d, "e")}
		if err != nil || len(c.nonce) != nonceLen || len(c.echo) > nonceLen || len(cards) == cardsMax {
			continue
		}
		for _, value := range field[[]any](d, "a") {
			text, _ := value.(string)
			if a, err := ma.NewMultiaddrBytes([]byte(text)); err == nil {
				c.Addrs = append(c.Addrs, a)
			}
		}
		c.ID = id
		c.Addrs = selectAddrs(c.Addrs)
		c.CanGuess = field[int64](d, "g") == 1
		cards = append(cards, c)
	}
	return cards
}

// selectAddrs returns the first addresses that have a public IP address, as far as they fit on a card.
func selectAddrs(addrs []ma.Multiaddr) (selected []ma.Multiaddr) {
	room := addrBytesMax
	for _, a := range addrs {
		ip, ok := netaddr.IPOf(a)
		fits := len(a.Bytes()) <= room && len(selected) < addrsMax
		if ok && netaddr.IsPublic(ip) && fits && !ma.Contains(selected, a) {
			selected = append(selected, a)
			room -= len(a.Bytes())
		}
	}
	return selected
}

// withCard returns the cards of a board after a peer has added its own: the host first, and then the newest guests.
func withCard(cards []Card, own Card) []Card {
	if own.isHost() {
		return []Card{own}
	}
	guests := slices.DeleteFunc(slices.Clone(cards[1:]), func(c Card) bool { return c.ID == own.ID })
	return slices.Concat(cards[:1], []Card{own}, guests[:min(len(guests), cardsMax-2)])
}

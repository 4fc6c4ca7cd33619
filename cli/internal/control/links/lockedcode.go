package links

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"

	"github.com/p2pshare/p2pshare/share"
	"golang.org/x/crypto/chacha20poly1305"
)

// The encrypted download needs the code of the offer, but a guest has only the token of its link. The first page therefore has
// the code, encrypted with that token. So neither crosses the network in clear. cli/page/src/files/locked.js decrypts it.

const (
	lockKeyPrefix = "p2pshare/link-code/1\n"
	lockedCodeLen = 64 // bytes to which a code is padded, which hides the length of its words
)

// openingView returns the data for the page that a browser gets before it has shown the token.
func (l *servedLink) openingView(r *http.Request) *linkView {
	v := &linkView{Texts: preferredLanguageTexts(r), Peers: l.listPagePeers()}

	code, err := share.ParseCode(l.findOffer().Code)
	if err == nil && v.Peers != "" && !l.isRequest {
		v.LockedCode = lockCode(code, l.token)
	}
	return v
}

// lockCode encrypts a code with a token, which has too many random bits to be guessed.
func lockCode(code share.Code, token string) string {
	key := sha256.Sum256([]byte(lockKeyPrefix + token))
	aead, err := chacha20poly1305.New(key[:])
	if err != nil {
		panic(err) // can't happen: the key has the right length
	}

	nonce := make([]byte, aead.NonceSize())
	rand.Read(nonce)

	code.Number = code.ShortNumber() // the page takes no more digits
	padded := fmt.Appendf(nil, "%-*s", lockedCodeLen, code.String())
	return base64.RawURLEncoding.EncodeToString(aead.Seal(nonce, nonce, padded, nil))
}

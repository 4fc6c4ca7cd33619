package invite

import (
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
)

// TestParsePastedInvitations parses text as it is copied from emails and chats.
func TestParsePastedInvitations(t *testing.T) {
	id, err := test.RandPeerID()
	if err != nil {
		t.Fatal(err)
	}
	token := Token{Link: Link{Group: record.GroupID{7}, Epoch: 3, Name: "office", Members: []peer.AddrInfo{{ID: id}}}, seed: [32]byte{9}}
	word := token.String()
	for how, pasted := range map[string]string{
		"plain":            word,
		"in brackets":      " <" + word + ">\r\n",
		"in lines":         word[:9] + "\r\n" + word[9:70] + "\n  " + word[70:],
		"quoted":           "> " + word[:70] + "\n> " + word[70:],
		"quoted-printable": word[:70] + "=\r\n" + word[70:],
		"typeset":          "\ufeff\u201c" + strings.Replace(word, "-", "\u2011", 2) + "\u201d.",
		"behind words":     "The invitation: " + word,
	} {
		if got, err := ParseToken(pasted); err != nil || got.seed != token.seed || got.Group != token.Group || got.Members[0].ID != id {
			t.Errorf("%s: %+v, %v", how, got, err)
		}
	}
}

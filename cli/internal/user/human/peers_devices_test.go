package human

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/p2pshare/p2pshare/share"
)

func TestAliasDoesNotPassForContact(t *testing.T) {
	d := Devices{Trust: share.Trust{Friends: []share.Friend{{Peer: "friend", Name: "ann"}}}, Brief: true}
	for alias, want := range map[string]string{
		"bob":        `"bob"`,
		" Ann":       `"Ann" (not your contact)`,
		"\u0430nn":   "\"\u0430nn\" (not your contact)",
		`x" and ann`: `"x\" and ann"`,
		"\x1b[1mx":   `"\x1b[1mx"`,
	} {
		if got, friend := d.Peer("stranger", alias), d.Peer("friend", alias); got != want || friend != "ann" {
			t.Errorf("alias %q: a stranger is %s and a contact %s, want %s and ann", alias, got, friend, want)
		}
	}
}

func TestAliasOfTwoDevicesIsRefused(t *testing.T) {
	d := Devices{Aliases: map[peer.ID]string{"a": "nas", "b": "NAS"}}
	if p, err := d.Find("nas", []peer.ID{"a", "b"}); err == nil {
		t.Errorf("Find = %s, want an error", p)
	}
	if p, err := d.Find(share.ShortPeer("b"), []peer.ID{"a", "b"}); p != "b" {
		t.Errorf("Find by the short ID = %q, %v", p, err)
	}
}

package human

import (
	"cmp"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/p2pshare/p2pshare/cli/fault"
	"github.com/p2pshare/p2pshare/share"
)

// Peer returns the name of a peer for display: its petname, or else its own alias.
func Peer(trust share.Trust, p peer.ID, alias string) string {
	if alias == "" || trust.Petname(p) != "" {
		return trust.Who(p)
	}
	return fault.OneLine(alias)
}

// PeerWithID returns the name of a peer with the start of its ID, so that the user can check which peer it is.
// Without a name it returns the full ID.
func PeerWithID(trust share.Trust, p peer.ID, alias string) string {
	if name := Peer(trust, p, alias); name != p.String() && name != share.ShortPeer(p) {
		return name + " (" + share.ShortPeer(p) + ")"
	}
	return p.String()
}

// PeerNamer returns a function that names a peer by its petname, or else by its whole ID.
func PeerNamer(trust share.Trust) func(peer.ID) string {
	return func(p peer.ID) string {
		if name := trust.Petname(p); name != "" {
			return share.Escape(string(name))
		}
		return p.String()
	}
}

// aliasMax limits the length of a displayed alias. It is shorter than a peer ID, so that an alias can't be
// mistaken for the ID beside it.
const aliasMax = 32

// Alias returns a peer's alias for display. It collapses white space, so that an alias can't look like
// two columns.
func Alias(alias string) string {
	name := share.Escape(strings.Join(strings.Fields(alias), " "))
	if r := []rune(name); len(r) > aliasMax {
		name = string(r[:aliasMax-1]) + "…"
	}
	return cmp.Or(name, "?")
}

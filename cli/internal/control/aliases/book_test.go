package aliases

import (
	"strconv"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestStrangersDoNotDisplaceMembers(t *testing.T) {
	b := &Book{members: []peer.ID{"member"}}
	b.recordAlias("member", "bob")
	b.recordAlias("member", strings.Repeat("x", aliasBytesMax+1))
	for i := range 2 * entriesMax {
		b.recordAlias(peer.ID(strconv.Itoa(i)), "stranger")
	}
	if all := indexByPeer(b.entries); len(all) != entriesMax || all["member"] != "bob" {
		t.Errorf("the book has %d entries and calls the member %q, want %d and bob", len(all), all["member"], entriesMax)
	}
}

package serve

import (
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestWhoAskedLatelyIsForgotten(t *testing.T) {
	l := recentAskers{byID: map[content.ID][]askedAt{}}
	now := time.Unix(1e9, 0)
	id := content.Root(nil)
	for i := range recentAskersMax + 3 {
		l.recordAsker(id, "all", peer.ID(rune('a'+i)), now)
	}
	if others := l.recordAsker(id, "all", "me", now); len(others) != recentAskersMax || others[0] != peer.ID(rune('a'+recentAskersMax+2)) {
		t.Errorf("%d others are remembered, latest %q; want %d and the last", len(others), others[0], recentAskersMax)
	}
	if others := l.recordAsker(id, "few", "me", now); len(others) != 0 {
		t.Errorf("another audience learns of %v", others)
	}
	if others := l.recordAsker(id, "all", "me", now.Add(recentFor+1)); len(others) != 0 {
		t.Errorf("after %v %v are remembered", recentFor, others)
	}
	for i := range 2 * recentContentsMax {
		l.recordAsker(content.Root([]byte{byte(i), byte(i >> 8)}), "all", "me", now.Add(time.Duration(i)))
	}
	if len(l.byID) != recentContentsMax {
		t.Errorf("%d contents are remembered, want %d", len(l.byID), recentContentsMax)
	}
}

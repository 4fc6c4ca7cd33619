package groups

import (
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/p2pshare/p2pshare/coord"
)

// People also write a recovery file themselves, with the lines in any order.
func TestSplitRecovery(t *testing.T) {
	for text, want := range map[string][]string{
		"1. guitar\n2. river\n":                                                     {"1. guitar\n2. river"},
		"This key opens all.\n\nwords: guitar river\n":                              {"guitar river"},
		"Keep it.\nwords: guitar river\ngroup: p2pshare-group-a p2pshare-group-b\n": {"guitar river", "p2pshare-group-a", "p2pshare-group-b"},
		"p2pshare-group-a\n\nguitar river\n":                                        {"guitar river", "p2pshare-group-a"},
		"group: p2pshare-group-a\nwords: guitar river":                              {"guitar river", "p2pshare-group-a"},
		"guitar river\ngroup: p2pshare-group-a\nfrom the office":                    {"guitar river", "p2pshare-group-a"},
	} {
		if words, links := SplitRecoveryFile(text); !slices.Equal(append([]string{words}, links...), want) {
			t.Errorf("SplitRecoveryFile(%q) = %q, %q, want %q", text, words, links, want)
		}
	}
}

// The members in a link leave one by one, so each sealed pin stores the present link of its group.
func TestRenewLinkReplacesOnlyTheLinkOfItsGroup(t *testing.T) {
	link := func(group byte, member string) string {
		id, err := peer.Decode(member)
		if err != nil {
			t.Fatal(err)
		}
		return coord.Link{Group: coord.GroupID{group}, Epoch: 1, Name: "office", Members: []peer.AddrInfo{{ID: id}}}.String()
	}
	const first, second = "12D3KooWFjzS6epMbrroYwsvcZKy4DqbKzmmDqBogU8h4D35tQuW", "12D3KooWPmZov2VC7oq4XnaKCiPJmWvjwhurEGtsjFkrQPAssVG9"
	old := "words: guitar river\ngroup: " + link(1, first) + "\ngroup: " + link(2, first) + "\n"
	now, found := ReplaceGroupLink(old, coord.GroupID{1}, link(1, second))
	if want := strings.Replace(old, link(1, first), link(1, second), 1); !found || now != want {
		t.Errorf("ReplaceGroupLink = %q, %v, want %q", now, found, want)
	}
	if now, found := ReplaceGroupLink(old, coord.GroupID{3}, link(3, second)); found || now != old {
		t.Errorf("ReplaceGroupLink for another group = %q, %v", now, found)
	}
}

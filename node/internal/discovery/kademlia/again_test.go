package kademlia

import (
	"fmt"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
)

func TestAnnouncementsAreRepeatedWhenManyMembersChange(t *testing.T) {
	members := func(from, to int) map[peer.ID]bool {
		m := map[peer.ID]bool{}
		for i := from; i < to; i++ {
			m[peer.ID(fmt.Sprint(i))] = true
		}
		return m
	}
	for _, c := range []struct {
		name           string
		known, members map[peer.ID]bool
		want           bool
	}{
		{"alone", members(0, 0), members(0, 0), false},
		{"just joined", members(0, 0), members(0, 5), true},
		{"unchanged", members(0, 40), members(0, 40), false},
		{"a quarter has left", members(0, 40), members(0, 30), true},
		{"all have left", members(0, 40), members(0, 0), false},
		{"a fifth is new", members(0, 40), members(8, 48), false},
		{"a quarter is new", members(0, 40), members(10, 50), true},
	} {
		if got := hasManyChanges(c.known, c.members); got != c.want {
			t.Errorf("%s: changed = %v, want %v", c.name, got, c.want)
		}
	}
}

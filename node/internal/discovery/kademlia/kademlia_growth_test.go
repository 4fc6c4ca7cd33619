package kademlia

import (
	"slices"
	"testing"
)

func TestGrowthOfARoutingTable(t *testing.T) {
	var g tableGrowth
	var told []int
	for range 40 {
		if g.countAddedPeer() {
			told = append(told, g.now)
		}
	}
	for range 30 { // some come and go
		g.countRemovedPeer()
	}
	for range 20 {
		if g.countAddedPeer() {
			t.Errorf("told again of %d peers", g.now)
		}
	}
	for range 50 {
		g.countRemovedPeer()
	}
	if g.countAddedPeer() {
		told = append(told, g.now)
	}
	if want := []int{1, 4, 16, 1}; !slices.Equal(told, want) {
		t.Errorf("told at %v peers, want %v", told, want)
	}
}

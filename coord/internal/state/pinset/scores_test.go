package pinset

import (
	"slices"
	"testing"
)

func TestScoresExplainThePlacement(t *testing.T) {
	list := somePins(1, sizes["equal"], 2)
	plan := NewPlan(with(pinned(list), capable(4, 4, 3, 3, 2)))
	place, _ := plan.Place(list[0].ID)
	var order []Peer
	var values []uint64
	for _, s := range plan.Scores(list[0].ID) {
		order = append(order, s.Peer)
		values = append(values, s.Thousandths)
	}
	if want := slices.Concat(place.Holders, place.Reserve); !slices.Equal(order, want) || !slices.IsSorted(values) || values[0] == values[4] {
		t.Errorf("the scores of %v are %v, want rising ones of %v", order, values, want)
	}
}

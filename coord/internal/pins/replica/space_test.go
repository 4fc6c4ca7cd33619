package replica

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
)

func TestOnlyNeededVersionsAreChosen(t *testing.T) {
	a, b, c := content.ID{1}, content.ID{2}, content.ID{3}
	s := space{
		{Replicas: []content.ID{a}, Bytes: 1},
		{Replicas: []content.ID{b}, Bytes: 10},
		{Replicas: []content.ID{c}, Bytes: 10},
		{Replicas: []content.ID{b, c}, Bytes: 100},
	}
	for bytes, want := range map[int64][]content.ID{
		1:   {a},
		5:   {b}, // a is older, but frees too little
		11:  {a, b},
		50:  {b, c}, // only both free the files that they share
		121: {a, b, c},
		122: nil,
	} {
		if got := s.chooseToFree(bytes, []content.ID{a, b, c}); !slices.Equal(got, want) {
			t.Errorf("for %d bytes, %v go, want %v", bytes, got, want)
		}
	}
}

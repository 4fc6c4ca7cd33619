package lifecycle

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
)

func TestGatherYieldsTheResultsOfAllSearches(t *testing.T) {
	numbers := func(from int) Search[int] {
		return func(_ context.Context, found func(int)) {
			for i := range 3 {
				found(from + i)
			}
		}
	}
	got := slices.Sorted(Gather(t.Context(), numbers(10), numbers(20)))
	if want := []int{10, 11, 12, 20, 21, 22}; !slices.Equal(got, want) {
		t.Errorf("Gather = %v, want %v", got, want)
	}
	if got := slices.Collect(Gather[int](t.Context())); len(got) != 0 {
		t.Errorf("Gather without searches = %v", got)
	}
}

func TestGatherEndsItsSearches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ended := 0
		search := func(ctx context.Context, found func(int)) {
			found(1)
			<-ctx.Done()
			found(2) // a late result does not block the search
			ended++
		}
		for range Gather(t.Context(), search) {
			break
		}
		if ended != 1 {
			t.Error("Gather has returned before its search")
		}
	})
}

package bitfield

import (
	"math/rand/v2"
	"testing"
)

func TestBitfieldAgreesWithASet(t *testing.T) {
	for _, n := range []int64{0, 1, 2, 63, 64, 65, 127, 128, 129, 1000} {
		r := rand.New(rand.NewPCG(uint64(n), 2))
		b := New(n)
		set := map[int64]bool{}
		for step := int64(0); step < 2*n; step++ {
			i := r.Int64N(n)
			if fresh := b.Set(i); fresh == set[i] {
				t.Fatalf("Set(%d) of %d = %t, and it was in: %t", i, n, fresh, set[i])
			}
			set[i] = true
			if b.Count() != int64(len(set)) || b.Len() != n {
				t.Fatalf("Count, Len = %d, %d, want %d, %d", b.Count(), b.Len(), len(set), n)
			}
			from := r.Int64N(n + 1)
			want := from
			for want < n && set[want] {
				want++
			}
			if got := b.NextClear(from); got != want {
				t.Fatalf("NextClear(%d) of %d = %d, want %d", from, n, got, want)
			}
		}
		for i := range n {
			if b.Has(i) != set[i] {
				t.Errorf("Has(%d) of %d = %t, want %t", i, n, b.Has(i), set[i])
			}
			b.Set(i)
		}
		if got := b.NextClear(0); got != n {
			t.Errorf("NextClear of a full set of %d = %d", n, got)
		}
	}
}

func TestNextClearAtTheEnds(t *testing.T) {
	b := New(64)
	for _, i := range []int64{64, 65, 1000} {
		if got := b.NextClear(i); got != 64 {
			t.Errorf("NextClear(%d) of 64 = %d, want 64", i, got)
		}
	}
}

func TestBitfieldCountsAndFindsWhatIsClear(t *testing.T) {
	for _, n := range []int64{1, 63, 64, 65, 1000} {
		b := New(n)
		for i := range n {
			if got := b.NextClear(0); got != i {
				t.Errorf("NextClear(0) of %d with %d set = %d, want %d", n, i, got, i)
			}
			if !b.Set(i) || b.Set(i) || !b.Has(i) || b.Count() != i+1 {
				t.Errorf("Set(%d) of %d does not tell new from known", i, n)
			}
		}
		if got := b.NextClear(0); got != n {
			t.Errorf("NextClear of a full set = %d, want %d", got, n)
		}
	}
	b := New(200)
	b.Set(5)
	for _, test := range [][2]int64{{0, 0}, {5, 6}, {6, 6}, {199, 199}, {200, 200}} {
		if got := b.NextClear(test[0]); got != test[1] {
			t.Errorf("NextClear(%d) = %d, want %d", test[0], got, test[1])
		}
	}
}

package index

import (
	"math/rand/v2"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

// All three devices keep changing while one of them gets the news of another one in parts.
func TestPartsAddUpToTheNewsOfTheLastMoment(t *testing.T) {
	testset.Slow(t)
	r := rand.New(rand.NewPCG(4, 9))
	all := []*Index{New(1), New(2), New(3)}
	x, sender := all[0], all[1]
	var parts Parts
	long := 0
	for step := range 3000 {
		for range r.IntN(6) + 300*(step%100/99) {
			changeAtRandom(r, all[r.IntN(3)], all[2-r.IntN(2)*r.IntN(3)])
		}
		resumed := len(parts.Got) > 0
		got, err := parts.Add(x.Known, sender.NewsPartFor(x.Known, x.Digest, parts.Got, 1))
		if err == ErrPartEmpty {
			t.Fatalf("step %d: %v", step, err)
		}
		if err != nil || got.More {
			continue
		}
		want := sender.NewsFor(x.Known, x.Digest)
		for p, v := range want.Versions.All() {
			if got.Versions.Get(p) != v || got.Complete != want.Complete {
				t.Fatalf("step %d: %s has the version %+v, want %+v", step, p, got.Versions.Get(p), v)
			}
		}
		for p, v := range got.Versions.All() {
			if now := sender.Get(p); v != now && (now != Version{} || !v.ID.IsZero()) { // a deletion may be forgotten meanwhile
				t.Fatalf("step %d: %s has the outdated version %+v, want %+v", step, p, v, now)
			}
		}
		if resumed {
			long++
		}
		if r.IntN(20) == 0 {
			x.Learn(got)
		}
	}
	if long < 100 {
		t.Errorf("only %d news have had several parts", long)
	}
}

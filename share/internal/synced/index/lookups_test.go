package index

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/names"
)

// changeAtRandom makes one edit, merge or other change of x.
func changeAtRandom(r *rand.Rand, x, other *Index) {
	p := names.Path(fmt.Sprint(r.IntN(5)))
	for range r.IntN(3) {
		p += names.Path(fmt.Sprint("/", r.IntN(5)))
	}
	if copies := x.Copies(); len(copies) > 0 && r.IntN(4) == 0 {
		p = copies[r.IntN(len(copies))]
	}
	v := Version{Was: x.Get(p).ID, Time: r.Int64N(1000), Mode: 0o644, By: fmt.Sprint(r.IntN(300)), GivenUp: r.IntN(20) == 0}
	switch k := r.IntN(100); {
	case k < 50:
		v.ID = content.Root([]byte{byte(r.IntN(6))})
	case k < 60:
		v.ID = Dir
	case k < 90:
	case k < 98:
		learnFrom(x, other)
		return
	case k == 98:
		x.Run = r.Uint64()
		return
	default:
		x.ForgetDeletions(r.Int64N(1000))
		return
	}
	x.Edit(p, v)
}

func TestLookupsAgreeWithAWalkOverAllVersions(t *testing.T) {
	testset.Slow(t)
	for seed := range uint64(3) {
		r := rand.New(rand.NewPCG(seed, 9))
		all := []*Index{New(1), New(2), New(3)}
		for step := range 2000 {
			x, other := all[r.IntN(3)], all[r.IntN(3)]
			changeAtRandom(r, x, other)
			if r.IntN(10) > 0 {
				continue
			}
			x.RestoreParents()
			if err := compareLookups(x, other); err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
		}
	}
}

func compareLookups(x, asker *Index) error {
	news := x.NewsFor(asker.Known, asker.Digest)
	dirs := map[names.Path]bool{"1": true, "1/2": true, "3/0": true}
	unknown := map[names.Path]Version{}
	below := map[names.Path]Version{}
	counts := map[copyKind]int{}
	var givenUp []names.Path
	for p, v := range x.All() {
		if dir := Parent(p); !v.ID.IsZero() && dir != "." && x.Get(dir).ID != Dir {
			return fmt.Errorf("%s has no directory", p)
		}
		if news.Complete || !asker.Known.Has(v.Stamp) {
			unknown[p] = v
		}
		if IsAtOrBelowAny(Parent(p), dirs) {
			below[p] = v
		}
		if IsFile(v.ID) && findOriginal(p) != p {
			counts[copyKind{findOriginal(p), v.ID}]++
		}
		if v.GivenUp || !v.Lacks.IsZero() {
			givenUp = append(givenUp, p)
		}
	}
	slices.Sort(givenUp)
	switch {
	case !maps.Equal(maps.Collect(news.Versions.All()), unknown):
		return fmt.Errorf("the news have %d versions, want %d", news.Versions.Len(), len(unknown))
	case !maps.Equal(maps.Collect(x.BelowAny(dirs)), below):
		return fmt.Errorf("BelowAny yields other versions than %v", below)
	case !maps.Equal(x.copyCounts, counts):
		return fmt.Errorf("the copies are %v, want %v", x.copyCounts, counts)
	case !slices.Equal(sortPaths(maps.Collect(x.GivenUp())), givenUp):
		return fmt.Errorf("given up: %q, want %q", sortPaths(maps.Collect(x.GivenUp())), givenUp)
	}
	return nil
}

// Two devices have changed many files, and one of them has given them all the same content.
func TestEachConflictCostsTheSame(t *testing.T) {
	countAllocations := func(files int) float64 {
		return testing.AllocsPerRun(1, func() {
			ann, bob := New(1), New(2)
			for i := range files {
				editText(ann, names.Path(fmt.Sprint(i)), "emptied", 0)
				editText(bob, names.Path(fmt.Sprint(i)), fmt.Sprint(i), 1)
			}
			learnFrom(ann, bob)
			if len(ann.Copies()) != files {
				t.Errorf("%d conflicts have %d copies", files, len(ann.Copies()))
			}
		}) / float64(files)
	}
	if few, many := countAllocations(100), countAllocations(1000); many > 2*few {
		t.Errorf("a conflict takes %.0f allocations among 1,000, and %.0f among 100", many, few)
	}
}

package household

import (
	"flag"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
)

var usesLinks = flag.Bool("links", true, "false: TestSpellings uses real names twice, to show outcomes that depend on chance")

func TestSpellings(t *testing.T) {
	testset.Slow(t)
	testHistories(t, compareSpellings, testset.Count(3, 30, 1000))
}

func compareSpellings(t *testing.T, seed uint64) *Story {
	kinds := []func(*world){(*world).tellNested, (*world).tellDayAtHome, (*world).tellOnePath}
	return compareTellings(t, seed, kinds[seed%3], func(w *world) {
		if *usesLinks {
			w.useLinks(seed)
		}
	})
}

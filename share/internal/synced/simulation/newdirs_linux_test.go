package simulation

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/node/kit/testset"
	"github.com/p2pshare/p2pshare/share/tests/synclab"
)

func TestHistoriesReachEachStepOfANewDirectory(t *testing.T) {
	testset.Long(t, "computes for some seconds")
	remainder := slices.IndexFunc(kinds[:], func(k kind) bool { return k.name == newDirs.name })
	var seeds []uint64
	for i := range 60 {
		seeds = append(seeds, uint64(remainder+i*len(kinds)))
	}

	happened := tellHistories(t, seeds)
	for _, event := range synclab.ListNewDirEvents() {
		if happened[event] == 0 {
			t.Errorf("no history has %q", event)
		}
	}
	t.Log(happened)
}

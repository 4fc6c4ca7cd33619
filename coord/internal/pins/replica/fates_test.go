package replica

import (
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

// newTestJudge returns a judge for a member whose replicas were pinned as "film".
func newTestJudge(t *testing.T, c Config) *versionJudge {
	t.Helper()
	for id := range c.Copies.Snapshot() {
		if err := c.Copies.putPurposes(map[content.ID]Purpose{id: {Name: "office/film"}}); err != nil {
			t.Fatal(err)
		}
	}

	wake := newSignal()
	return newVersionJudge(c, newLabels(c), openDeletions(c), newDiscards(c.Copies, wake), newProver(c, nil, wake), &reviews{})
}

func TestLastCompleteVersionOutlastsItsDiscard(t *testing.T) {
	first, second, current := content.ID{1}, content.ID{2}, content.ID{3}
	view := newTestView(t, first, second, current)
	c, _ := newTestConfig(t, share.Held{ID: first}, share.Held{ID: second})
	j := newTestJudge(t, c)

	j.discards.Discard([]content.ID{second}, Discard{Lookup: "film", ByAdmin: true})
	fates := j.judgeUnpinned(view, j.fillShelf(view, []content.ID{first, second}), noon)
	if f := fates[second]; f.fate != lastComplete || !f.isDiscarded {
		t.Errorf("the second version has the fate %+v, want the last complete one, discarded", f)
	}
	if f := fates[first]; f.fate != kept || !f.isFirst || f.isDiscarded {
		t.Errorf("the first version has the fate %+v, want it kept as the first", f)
	}
}

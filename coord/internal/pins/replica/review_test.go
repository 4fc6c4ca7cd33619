package replica

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestVersionIsCopiedAndLabeledAfterThePins(t *testing.T) {
	c, _ := newTestConfig(t)
	labels := newLabels(c)
	r := newReviewer(c, labels, openDeletions(c))
	s := &survey{state: pinset.New(), lookup: "film"}
	v := report.Version{Name: "film", ID: content.ID{1}, Kind: pinset.KindFile, Size: 10, Index: 2}

	r.setAwaitsPins(true)
	if err := r.copyVersion(t.Context(), s, v, content.ID{}); !errors.Is(err, errPinsFirst) || c.Copies.Has(v.ID) {
		t.Errorf("copyVersion = %v while a pin waits, want %v and no replica", err, errPinsFirst)
	}

	r.setAwaitsPins(false)
	if err := r.copyVersion(t.Context(), s, v, content.ID{}); err != nil || !c.Copies.Has(v.ID) {
		t.Fatalf("copyVersion = %v, want a replica", err)
	}
	want := []label{{Lookup: "film", Name: "film", Index: 2, IsHearsay: true}}
	if got := labels.findLabels(s.state, v.ID); !slices.Equal(got, want) {
		t.Errorf("the labels are %+v, want %+v", got, want)
	}
}

func TestDeclinedVersionIsReviewedWhenItFits(t *testing.T) {
	c, store := newTestConfig(t)
	r := newReviewer(c, newLabels(c), openDeletions(c))
	r.reviews.byName = map[string]review{"film": {}}
	r.copying.decline(content.ID{1}, declinedVersion{lookup: "film", roomNeeded: store.quota + 1})

	r.reconsiderDeclined()
	if due := r.reviews.takeDue(time.Now()); len(due) > 0 {
		t.Errorf("%q are due without room, want none", due)
	}

	store.quota++
	r.reconsiderDeclined()
	if due := r.reviews.takeDue(time.Now()); !slices.Equal(due, []string{"film"}) {
		t.Errorf("%q are due with room, want film", due)
	}
}

package replica

import (
	"slices"
	"testing"

	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestLoanDisplacesAVersionOnlyAfterTheDownload(t *testing.T) {
	first, second, current := content.ID{1}, content.ID{2}, content.ID{3}
	view := newTestView(t, first, second, current)
	c, store := newTestConfig(t, share.Held{ID: first, Bytes: 40}, share.Held{ID: second, Bytes: 40})
	var declined []content.ID
	decline := func(id content.ID, _ declinedVersion) { declined = append(declined, id) }
	r := openRoom(c, newLabels(c), newRemover(c, func(content.ID) {}), decline)
	r.addSpare(spareReplica{id: first, lookup: "film", fate: kept, isFirst: true})
	r.addSpare(spareReplica{id: second, lookup: "film", fate: kept})

	if r.lendRoom(view, current, 41) {
		t.Error("room is lent that only the first version could repay")
	}
	if !r.lendRoom(view, current, 20) || r.chooseOverdraft(current) != 20 {
		t.Fatalf("the overdraft is %d, want a loan of 20", r.chooseOverdraft(current))
	}

	isDownloading := false
	countAfterStep := func() int {
		r.makeRoom(t.Context(), view, func(content.ID) bool { return isDownloading }, noon)
		return len(store.held)
	}
	if n := countAfterStep(); n != 2 {
		t.Errorf("%d replicas before the download, want 2", n)
	}

	isDownloading = true
	store.held[current] = share.Held{ID: current, Bytes: 40}
	c.Copies.Refresh(current)
	if n := countAfterStep(); n != 3 {
		t.Errorf("%d replicas before the download has ended, want 3", n)
	}

	isDownloading = false
	if n := countAfterStep(); n != 2 || !slices.Equal(declined, []content.ID{second}) {
		t.Errorf("%d replicas afterwards, and %v are displaced; want 2, and the second version", n, declined)
	}
	if lent := c.Copies.countLent(); lent != 0 {
		t.Errorf("%d bytes are still lent", lent)
	}
}

package synced

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/internal/synced/index"
)

func TestPathKeepsTheNameThatItHasReserved(t *testing.T) {
	u := newTestLoop(t, "").updater.newUpdate(nil)
	u.state.Enter("docs", index.Version{ID: index.Dir})
	u.collectTakenNames(nil)
	for range 2 {
		if reserved := u.reserveName("docs"); !reserved || u.state.FindLocalName("docs") != "docs" {
			t.Errorf("reserveName = %v, and the name is %q; want docs", reserved, u.state.FindLocalName("docs"))
		}
	}
}

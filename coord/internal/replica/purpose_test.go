package replica

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/record"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestNewEpochKeepsTheAgeOfAReplica(t *testing.T) {
	id, group, epoch, since := content.ID{1}, record.GroupID{2}, pinset.Digest{3}, time.Unix(1e9, 0)
	cs := &Inventory{purposes: map[content.ID][]Purpose{id: {{Group: group, Since: since}}}}
	if err := cs.markKeptForGroup([]content.ID{id}, group, epoch, func(content.ID) string { return "" }); err != nil {
		t.Fatal(err)
	}
	if got := cs.PurposesOf(id); len(got) != 1 || got[0].Epoch != epoch || !got[0].Since.Equal(since) {
		t.Errorf("PurposesOf = %v, want the new epoch and the time %v", got, since)
	}
}

package replica

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/coord/internal/state/pinset"
	"github.com/p2pshare/p2pshare/coord/internal/state/record"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestNewEpochKeepsTheAgeOfAReplica(t *testing.T) {
	id := content.ID{1}
	group := record.GroupID{2}
	epoch := pinset.Digest{3}
	since := time.Unix(1e9, 0)
	cs := &Inventory{purposes: map[content.ID][]Purpose{id: {{Group: group, Since: since}}}}
	lb := newLabels(Config{Group: group, Copies: cs, Member: &fakeMember{}})
	lb.recordPurposes(View{State: pinset.New(), Epoch: epoch}, []pinRef{{id: id}})
	if got := cs.PurposesOf(id); len(got) != 1 || got[0].Epoch != epoch || !got[0].Since.Equal(since) {
		t.Errorf("PurposesOf = %v, want the new epoch and the time %v", got, since)
	}
}

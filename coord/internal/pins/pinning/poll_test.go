package pinning

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share/content"
)

func TestManyWaitsShareFewPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ps := statusPolls{byGroup: map[report.GroupID]*statusPoll{}}
		var group report.GroupID

		var delays []time.Duration
		for i := range 2*idsPerRequest + 1 {
			poll, isNew := ps.joinPoll(group, content.ID{byte(i), byte(i >> 8)})
			if isNew {
				delays = append(delays, time.Until(poll.due))
			}
		}

		if want := []time.Duration{0, 2 * time.Second, 4 * time.Second}; !slices.Equal(delays, want) {
			t.Errorf("the polls are due after %v, want %v", delays, want)
		}
	})
}

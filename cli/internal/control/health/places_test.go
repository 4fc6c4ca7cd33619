package health

import (
	"testing"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/finding"
	"github.com/p2pshare/p2pshare/node"
)

func TestRefusalsAreAProblemOnlyWhileThereIsNoRoom(t *testing.T) {
	now := time.Now()
	for name, test := range map[string]struct {
		taken       int
		lastRefusal time.Time
		want        finding.Kind
	}{
		"just full":            {200, time.Time{}, finding.PlacesTaken},
		"refused devices rest": {200, now.Add(-30 * time.Minute), finding.PlacesRefused},
		"one network is full":  {189, now.Add(-30 * time.Minute), finding.PlacesRefused},
		"a flood":              {10, now, finding.PlacesRefused},
		"devices have left":    {171, now.Add(-2 * time.Minute), finding.PlacesTaken},
		"nobody asks any more": {200, now.Add(-2 * time.Hour), finding.PlacesTaken},
	} {
		found := examinePlaces(&node.Places{Taken: test.taken, Total: 200, Refusals: 1, LastRefusal: test.lastRefusal}, now)
		if len(found) != 1 || !test.want.Is(found[0]) {
			t.Errorf("%s: %+v", name, found)
		}
	}
}

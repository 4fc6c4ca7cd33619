package node

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestRelaysAreSearchedLessAndLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		addrs := ownAddrsAt(t, "/ip4/10.0.0.1/tcp/4001")
		var s relaySearches
		day, cancel := context.WithTimeout(t.Context(), 24*time.Hour)
		defer cancel()
		searches := 0
		begun := time.Now()
		for s.awaitNextSearch(day, addrs) {
			searches++
			if searches == 3 && time.Since(begun) > time.Minute {
				t.Errorf("the third search is only after %s", time.Since(begun))
			}
		}
		if searches < 100 || searches > 160 {
			t.Errorf("%d searches in a day, want one in ten minutes", searches)
		}
	})
}

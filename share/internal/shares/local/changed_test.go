package local

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/report"
)

func TestOnlyResultsOfLargeDirectoriesStayRecent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var recent recentChanges
		small := catalog.Record{Key: 1, Share: report.Share{Files: filesPerStep - 1}}
		large := catalog.Record{Key: 2, Share: report.Share{Files: 2 * filesPerStep}}
		recent.put(small, &report.Problems{})
		recent.put(large, &report.Problems{})
		if recent.get(small) != nil {
			t.Error("the result of a small directory is reused")
		}

		time.Sleep(recentPerStep)
		if recent.get(large) == nil {
			t.Error("the result of a large directory has expired early")
		}
		time.Sleep(recentPerStep)
		if recent.get(large) != nil {
			t.Error("the result of a large directory does not expire")
		}
	})
}

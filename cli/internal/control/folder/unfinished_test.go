package folder

import (
	"net/url"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyQuietJobsAreGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var jobs uploadJobs
		begin := func(name string) (end func()) {
			return jobs.beginUpload(url.Values{"job": {name}, "title": {name}, "batch": {name}, "path": {"dir/file"}})
		}
		begin("closed")()
		begin("closed")()
		defer begin("large file")()
		begin("small files")()
		time.AfterFunc(jobQuiet, func() { begin("small files")() })

		quiet := jobs.takeQuietJobs(t.Context())
		if len(quiet) != 1 || quiet[0].Title != "closed" || !slices.Equal(quiet[0].batches, []string{"closed"}) {
			t.Errorf("the quiet jobs are %+v, want only that of the closed page", quiet)
		}
	})
}

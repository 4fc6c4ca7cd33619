package folder

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// A job is all that the user has dropped or chosen at once. A page uploads its files without a pause, and then ends the job. So the
// page of a job that is quiet has been closed.

const PathUploadJobs = PathUploads + "/jobs"

const (
	jobQuiet    = 2 * time.Second // time without an upload after which a job counts as given up
	jobsMax     = 64              // further jobs are not recorded
	jobTitleMax = 2048            // bytes
)

// UnfinishedUpload is a job whose client has stopped in the middle.
type UnfinishedUpload struct {
	Title   string `json:"title"`              // value of the query parameter "title" of its uploads
	ForSend bool   `json:"for_send,omitempty"` // true: the files were to be sent, and not shared
}

// UnfinishedUploads is the answer of POST /uploads/jobs/collect.
type UnfinishedUploads struct {
	Jobs []UnfinishedUpload `json:"jobs,omitempty"` // left out: none
}

func (*UnfinishedUploads) Event() string { return "unfinished_uploads" }

// CollectJobsRequest is the body of POST /uploads/jobs/collect.
type CollectJobsRequest struct{}

// EndJobRequest is the body of DELETE /uploads/jobs.
type EndJobRequest struct {
	Job string `json:"job,omitempty"` // value of the query parameter "job" with which the files were uploaded
}

// uploadJobs is safe for concurrent use. The zero value has no job.
type uploadJobs struct {
	mu   sync.Mutex
	byID map[string]*uploadJob // guarded by mu, like the fields of the jobs
}

type uploadJob struct {
	UnfinishedUpload
	batches []string  // of its directories; the last batchesMax
	active  int       // number of running uploads
	last    time.Time // when an upload last ended
}

// beginUpload records an upload with this query in its job, if it has one. Call end after the upload.
func (js *uploadJobs) beginUpload(query url.Values) (end func()) {
	js.mu.Lock()
	defer js.mu.Unlock()

	job := js.findOrAddJob(query)
	if job == nil {
		return func() {}
	}
	if batch := query.Get("batch"); query.Has("path") && len(batch) <= BatchMax && !slices.Contains(job.batches, batch) {
		job.batches = append(job.batches[max(0, len(job.batches)+1-batchesMax):], batch)
	}

	job.active++
	return func() {
		js.mu.Lock()
		defer js.mu.Unlock()
		job.active--
		job.last = time.Now()
	}
}

// findOrAddJob returns nil if an upload has no job that can be recorded. The caller holds js.mu.
func (js *uploadJobs) findOrAddJob(query url.Values) *uploadJob {
	id := query.Get("job")
	title := query.Get("title")
	isValid := id != "" && len(id) <= BatchMax && len(title) <= jobTitleMax
	if js.byID[id] != nil || !isValid || len(js.byID) >= jobsMax {
		return js.byID[id]
	}

	if js.byID == nil {
		js.byID = map[string]*uploadJob{}
	}
	js.byID[id] = &uploadJob{UnfinishedUpload: UnfinishedUpload{Title: title, ForSend: query.Get("for_send") == "true"}}
	return js.byID[id]
}

// takeQuietJobs removes and returns the jobs that have no upload for jobQuiet. It waits that long unless there is no job, because
// the page of a job may have been reloaded a moment ago.
func (js *uploadJobs) takeQuietJobs(ctx context.Context) (quiet []*uploadJob) {
	js.mu.Lock()
	isEmpty := len(js.byID) == 0
	js.mu.Unlock()
	if isEmpty || chans.Await(ctx, time.After(jobQuiet+jobQuiet/4)) != nil {
		return nil
	}

	js.mu.Lock()
	defer js.mu.Unlock()
	maps.DeleteFunc(js.byID, func(_ string, job *uploadJob) bool {
		isQuiet := job.active == 0 && time.Since(job.last) >= jobQuiet
		if isQuiet {
			quiet = append(quiet, job)
		}
		return isQuiet
	})
	return quiet
}

// endJob answers DELETE /uploads/jobs. An unknown job is no error, because none of its uploads may have arrived.
func (f *Folder) endJob(_ *http.Request, req EndJobRequest) (api.Event, error) {
	f.jobs.mu.Lock()
	defer f.jobs.mu.Unlock()
	delete(f.jobs.byID, req.Job)
	return &UnfinishedUploads{}, nil
}

// collectJobs answers POST /uploads/jobs/collect. It reports each job that was given up once, and removes its directories.
func (f *Folder) collectJobs(r *http.Request, _ CollectJobsRequest) (api.Event, error) {
	answer := &UnfinishedUploads{}
	for _, job := range f.jobs.takeQuietJobs(r.Context()) {
		answer.Jobs = append(answer.Jobs, job.UnfinishedUpload)
		for _, batch := range job.batches {
			f.cancelUploadBatch(r, DropRequest{Batch: batch}) // it refuses a directory that is shared already
		}
	}
	return answer, nil
}

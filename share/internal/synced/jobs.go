package synced

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/transfer/fetch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// jobKind separates the jobs that must not wait for each other.
type jobKind struct {
	large bool // its files are
	many  bool // it has more than a few files
}

// jobList has the jobs of a folder. It belongs to its loop.
type jobList struct {
	jobs     map[*job]bool
	byPath   map[names.Path]claim
	builders map[string]*job         // by the local paths of the directories that they build
	results  map[bool]chan jobResult // by jobKind.many; capacity 1, so that jobs wait for a busy loop
	running  sync.WaitGroup

	resumes  map[names.Path]content.ID // the files that had to wait, or whose job was cancelled because of another file
	failed   map[names.Path]content.ID // they are not tried again until retryAt, or until a device has news
	problems map[string]report.Problem // of those, by Problem.Path; the others were on no device that is online
	retryAt  time.Time
	pause    time.Duration
}

// claim is the download of one file.
type claim struct {
	job    *job
	target *placing.Target
}

// job downloads some files.
type job struct {
	paths map[*placing.Target]names.Path // of the files that it has not handed over; only the loop uses it
	jobKind
	seeding   *fetch.Seeding // serves its files to the other devices, until the loop has placed and recorded them
	cancel    context.CancelFunc
	cancelled bool
	retry     bool // a device has had news since the start, so a failure proves nothing
}

// jobResult has complete files, or says that the job has ended.
type jobResult struct {
	job      *job
	staged   []placing.Staged
	ended    bool
	err      error
	problems []report.Problem
}

// newJobList returns an empty jobList.
func newJobList() *jobList {
	return &jobList{jobs: map[*job]bool{}, byPath: map[names.Path]claim{}, builders: map[string]*job{},
		results: map[bool]chan jobResult{false: make(chan jobResult, 1), true: make(chan jobResult, 1)},
		resumes: map[names.Path]content.ID{},
		failed:  map[names.Path]content.ID{}, problems: map[string]report.Problem{}}
}

// has reports whether a job downloads this content for p.
func (l *jobList) has(p names.Path, id content.ID) bool {
	c, claimed := l.byPath[p]
	return claimed && c.target.Entry.ID == id
}

// listTargets returns the files that the jobs have not handed over.
func (l *jobList) listTargets() (targets []*placing.Target) {
	for j := range l.jobs {
		targets = slices.AppendSeq(targets, maps.Keys(j.paths))
	}
	return targets
}

// forgetFailures lets all files be tried again at once.
func (l *jobList) forgetFailures() {
	clear(l.failed)
	clear(l.problems)
	for j := range l.jobs {
		j.retry = true
	}
}

// release ends the claim of a job to a file.
func (l *jobList) release(j *job, t *placing.Target) {
	if p := j.paths[t]; l.byPath[p].target == t {
		delete(l.byPath, p)
	}
	delete(j.paths, t)
}

// stop ends all jobs, and waits for them.
func (l *jobList) stop() {
	for j := range l.jobs {
		j.cancel()
		j.seeding.End()
	}
	for len(l.jobs) > 0 {
		var r jobResult
		select {
		case r = <-l.results[false]:
		case r = <-l.results[true]:
		}
		if r.ended {
			delete(l.jobs, r.job)
		}
	}
	l.running.Wait()
	clear(l.byPath)
	clear(l.builders)
}

// scheduleRetry sets retryAt after a failure.
func (l *jobList) scheduleRetry() {
	if time.Now().After(l.retryAt) {
		l.pause = min(max(2*l.pause, retryMin), retryMax)
		l.retryAt = time.Now().Add(l.pause)
	}
}

// noteEnd records why a job has not saved all of its files.
func (l *jobList) noteEnd(r jobResult) {
	j := r.job
	j.cancel()
	j.seeding.End()
	delete(l.jobs, j)
	maps.DeleteFunc(l.builders, func(_ string, builder *job) bool { return builder == j })
	err := disk.NoSpace(r.err)
	if errors.Is(err, report.ErrNoSpace) {
		err = problems.ErrTooLarge
	} else if errors.Is(err, report.ErrUnreachable) || errors.Is(err, report.ErrNotFound) {
		err = nil
	}
	for t, p := range j.paths {
		l.release(j, t)
		if j.cancelled {
			l.resumes[p] = t.Entry.ID
		} else if !j.retry {
			l.failed[p] = t.Entry.ID
			l.scheduleRetry()
			if err != nil {
				l.problems[names.Escape(t.Local)] = problems.Describe(t.Local, err)
			}
		}
	}
	for _, p := range r.problems {
		l.problems[p.Path] = p
	}
}

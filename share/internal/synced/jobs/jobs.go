// Package jobs keeps track of the work that runs beside the loop of a synced folder. List knows which job downloads which file, and
// which files have failed. Progress adds up how far all work is. Package synced starts the jobs, and places their files.
package jobs

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// The shortest and the longest pause before a download that has failed is repeated.
const (
	pauseMin = 2 * time.Second
	pauseMax = time.Minute
)

// Kind separates the jobs that must not wait for each other.
type Kind struct {
	Large bool // its files are
	Many  bool // it has more than a few files
}

// List has the jobs of a folder. It belongs to its loop.
type List struct {
	Jobs    map[*Job]bool
	ByPath  map[names.Path]Claim
	Results map[bool]chan Result // by Kind.Many; capacity 1, so that jobs wait for a busy loop
	Running sync.WaitGroup

	Resumes  map[names.Path]content.ID      // the files that had to wait, or whose job was cancelled because of another file
	Begun    map[content.ID]*placing.Target // the large files of cancelled jobs; they may be wanted at other paths now
	Failed   map[names.Path]content.ID      // they are not tried again until RetryAt, or until a device has news
	Problems map[string]report.Problem      // of those, by Problem.Path; the others were on no device that is online
	RetryAt  time.Time
	Pause    time.Duration
}

// Claim is the download of one file.
type Claim struct {
	Job    *Job
	Target *placing.Target
}

// Job downloads some files.
type Job struct {
	Paths map[*placing.Target]names.Path // of the files that it has not handed over; only the loop uses it
	Kind
	Cancel    context.CancelFunc
	Cancelled bool
	retry     bool // a device has had news since the start, so a failure proves nothing
}

// Result has complete files, or says that the job has ended.
type Result struct {
	Job      *Job
	Staged   []placing.Staged
	Ended    bool
	Err      error
	Problems []report.Problem
}

// New returns an empty List.
func New() *List {
	return &List{Jobs: map[*Job]bool{}, ByPath: map[names.Path]Claim{},
		Results: map[bool]chan Result{false: make(chan Result, 1), true: make(chan Result, 1)},
		Resumes: map[names.Path]content.ID{}, Begun: map[content.ID]*placing.Target{},
		Failed: map[names.Path]content.ID{}, Problems: map[string]report.Problem{}}
}

// Has reports whether a job downloads this content for p.
func (l *List) Has(p names.Path, id content.ID) bool {
	c, claimed := l.ByPath[p]
	return claimed && c.Target.Entry.ID == id
}

// ForgetFailures lets all files be tried again at once.
func (l *List) ForgetFailures() {
	clear(l.Failed)
	clear(l.Problems)
	for j := range l.Jobs {
		j.retry = true
	}
}

// Release ends the claim of a job to a file.
func (l *List) Release(j *Job, t *placing.Target) {
	if p := j.Paths[t]; l.ByPath[p].Target == t {
		delete(l.ByPath, p)
	}
	delete(j.Paths, t)
}

// Stop ends all jobs, and waits for them.
func (l *List) Stop() {
	for j := range l.Jobs {
		j.Cancel()
	}
	for len(l.Jobs) > 0 {
		var r Result
		select {
		case r = <-l.Results[false]:
		case r = <-l.Results[true]:
		}
		if r.Ended {
			delete(l.Jobs, r.Job)
		}
	}
	l.Running.Wait()
	clear(l.ByPath)
}

// ScheduleRetry sets RetryAt after a failure.
func (l *List) ScheduleRetry() {
	if time.Now().After(l.RetryAt) {
		l.Pause = min(max(2*l.Pause, pauseMin), pauseMax)
		l.RetryAt = time.Now().Add(l.Pause)
	}
}

// NoteEnd records why a job has not saved all of its files.
func (l *List) NoteEnd(r Result, wanted *index.Index) {
	j := r.Job
	j.Cancel()
	delete(l.Jobs, j)
	err := disk.NoSpace(r.Err)
	if errors.Is(err, report.ErrNoSpace) {
		err = problems.ErrTooLarge
	} else if errors.Is(err, report.ErrUnreachable) || errors.Is(err, report.ErrNotFound) {
		err = nil
	}
	for t, p := range j.Paths {
		if l.Release(j, t); j.Cancelled {
			if l.Resumes[p] = t.Entry.ID; wanted.Get(p).ID.IsZero() {
				l.Begun[t.Entry.ID] = t
			}
		} else if !j.retry {
			l.Failed[p] = t.Entry.ID
			if l.ScheduleRetry(); err != nil {
				l.Problems[names.Escape(t.Local)] = problems.Describe(t.Local, err)
			}
		}
	}
	for _, p := range r.Problems {
		l.Problems[p.Path] = p
	}
}

package repeating

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
)

// Pinner does the work of the jobs.
type Pinner interface {
	// Pin pins the path of a job, and calls List.RecordPin. It does not wait for copies. Its error is shown to the user.
	Pin(context.Context, Job) error
	// LookForCopy asks the group about the version of a job.
	LookForCopy(context.Context, Job) Sighting
}

// Errors of Pinner.Pin that decide what happens next.
var (
	ErrUnpinned = errors.New("the name was unpinned")
	ErrNoGroup  = errors.New("this device is no longer in the group")
	// ErrNotBegun marks a failure before any file was read, so that a further attempt costs little.
	ErrNotBegun = errors.New("the run has not begun")
)

// Sighting is the result of Pinner.LookForCopy.
type Sighting struct {
	Version Version // it is a later one if the files have changed before a member could copy them
	IsSafe  bool    // another device has it
	Copied  int64   // bytes that the running downloads of members have so far
	Cause   string  // why it is not safe
	Warning string  // with IsSafe; may be empty
}

const (
	// clockEvery is how often the wall clock is read. A timer for the whole span would not count sleep.
	clockEvery = time.Minute
	// The pauses between two looks for a copy double, within these limits.
	lookPauseMin = time.Second
	lookPauseMax = 4 * time.Minute
	// retryPauseMax limits the pauses after failures that may have read all files.
	retryPauseMax = 15 * time.Minute
	// catchUpTime is how long an overdue job may fail while the device is awake, before the desktop is told.
	catchUpTime = 15 * time.Minute
)

// Run carries out the jobs until ctx ends. Each has its own goroutine, so a slow folder delays no other.
func (l *List) Run(ctx context.Context, p Pinner) {
	var running sync.WaitGroup
	defer running.Wait()

	stops := map[Key]context.CancelFunc{}
	for ctx.Err() == nil {
		changed := l.changed.Next()
		jobs := l.Jobs()
		for key, stop := range stops {
			if !slices.ContainsFunc(jobs, func(j Job) bool { return j.Key == key }) {
				stop()
				delete(stops, key)
			}
		}
		for _, job := range jobs {
			if stops[job.Key] == nil {
				ctx, stop := context.WithCancel(ctx)
				stops[job.Key] = stop
				running.Go(func() { (&runner{list: l, pinner: p, key: job.Key}).run(ctx) })
			}
		}
		chans.Await(ctx, changed)
	}
}

// runner carries out one job.
type runner struct {
	list   *List
	pinner Pinner
	key    Key

	lookedFor time.Time // RanAt of the run that lookAt and lookPause are about
	lookAt    time.Time
	lookPause time.Duration
	copied    int64 // at the last look
	isCopying bool  // that was more or less than at the look before

	retryAt    time.Time // monotonic
	retryPause time.Duration
	failing    failingTime
}

// failingTime is how long a job has failed while the device was awake.
type failingTime struct {
	total  time.Duration
	seenAt time.Time // monotonic; zero: the job is not failing
}

// extend counts only the beginning of a long gap, because the monotonic clock of Windows continues during sleep.
func (f *failingTime) extend() {
	if !f.seenAt.IsZero() {
		f.total += min(time.Since(f.seenAt), 2*clockEvery)
	}
	f.seenAt = time.Now()
}

func (r *runner) run(ctx context.Context) {
	for ctx.Err() == nil {
		changed := r.list.changed.Next()
		job, exists := r.list.find(r.key)
		pause := clockEvery
		if exists && !job.IsUnpinned {
			pause = r.takeStep(ctx, job)
		}

		select {
		case <-time.After(pause):
		case <-changed:
		case <-ctx.Done():
		}
	}
}

// takeStep does what is due, and returns the time until the next step.
func (r *runner) takeStep(ctx context.Context, job Job) (pause time.Duration) {
	if !job.RanAt.Equal(r.lookedFor) {
		*r = runner{list: r.list, pinner: r.pinner, key: r.key, lookedFor: job.RanAt, failing: r.failing}
	}

	switch {
	case job.AwaitsCopy && !time.Now().Before(r.lookAt):
		r.lookForCopy(ctx, job)
		return 0
	case job.IsDue(wallClock()) && !r.isCopying && !time.Now().Before(r.retryAt):
		r.pinAgain(ctx, job)
		return 0
	}

	r.raiseAlarmIfFailing(job)
	if job.AwaitsCopy {
		return min(time.Until(r.lookAt), clockEvery)
	}
	return clockEvery
}

func (r *runner) lookForCopy(ctx context.Context, job Job) {
	seen := r.pinner.LookForCopy(ctx, job)
	r.isCopying = !seen.IsSafe && seen.Copied > 0 && seen.Copied != r.copied
	r.copied = seen.Copied
	r.lookPause = min(max(2*r.lookPause, lookPauseMin), lookPauseMax)
	r.lookAt = time.Now().Add(r.lookPause)
	if ctx.Err() != nil {
		return
	}

	r.list.update(r.key, func(j *Job) {
		if !j.RanAt.Equal(job.RanAt) { // a person has pinned it meanwhile
			return
		}
		j.Version = seen.Version
		if !seen.IsSafe {
			if !j.IsDue(wallClock()) || r.isCopying { // otherwise the failure of the next run matters more
				j.Cause = seen.Cause
			}
			return
		}

		j.Version.HadCopy = true
		j.AwaitsCopy = false
		j.Cause = ""
		if seen.Warning != "" {
			j.Warnings = append(slices.Clone(j.Warnings), seen.Warning)
		}
		j.SafeAt = wallClock()
		j.WasTold = false
	})
}

func (r *runner) pinAgain(ctx context.Context, job Job) {
	err := r.pinner.Pin(ctx, job)
	r.retryPause = min(max(2*r.retryPause, clockEvery), retryPauseMax)
	if errors.Is(err, ErrNotBegun) {
		r.retryPause = clockEvery
	}
	r.retryAt = time.Now().Add(r.retryPause)

	switch {
	case err == nil, ctx.Err() != nil:
	case errors.Is(err, ErrNoGroup):
		r.list.End(func(j Job) bool { return j.Key == r.key }) // after an error, the next attempt ends it
	case errors.Is(err, ErrUnpinned):
		r.list.update(r.key, func(j *Job) { j.IsUnpinned = j.RanAt.Equal(job.RanAt) })
		r.list.raiseAlarm(r.key)
	default:
		r.list.update(r.key, func(j *Job) { j.Cause = err.Error() })
	}
}

func (r *runner) raiseAlarmIfFailing(job Job) {
	if !job.IsOverdue(wallClock()) || r.isCopying {
		r.failing = failingTime{}
		return
	}

	r.failing.extend()
	if r.failing.total >= catchUpTime && !job.WasTold {
		r.list.raiseAlarm(r.key)
	}
}

func (l *List) raiseAlarm(key Key) {
	l.mu.Lock()
	if !slices.Contains(l.alarms, key) {
		l.alarms = append(l.alarms, key)
	}
	l.mu.Unlock()

	l.update(key, func(j *Job) { j.WasTold = true })
	l.changed.Ring()
}

// Alarms returns the jobs of whose problems the desktop is to be told. After a restart, it no longer returns those.
func (l *List) Alarms() []Job {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.jobs), func(j Job) bool { return !j.WasTold || !slices.Contains(l.alarms, j.Key) })
}

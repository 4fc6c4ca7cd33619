package repeating

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
)

const (
	// FileName is that of the list in the data directory.
	FileName = "repeated-pins.json"

	fileVersion  = 1
	fileBytesMax = 64 << 20
)

type file struct {
	V    int   `json:"v"`
	Jobs []Job `json:"jobs"`
}

// List has the jobs of one data directory. Its methods are safe for concurrent use.
type List struct {
	path    string
	readErr error // the file may be intact, so it must not be replaced
	changed chans.Bell

	mu     sync.Mutex // also held while the file is written
	jobs   []Job      // guarded by mu
	alarms []Key      // guarded by mu; see Alarms
}

// Open reads the list of a data directory. A damaged file is set aside. With an empty home, the list stays empty.
func Open(home string) *List {
	l := &List{path: filepath.Join(home, FileName)}
	if home == "" {
		l.readErr = errors.New("this device has no data directory")
		return l
	}

	stored, err := osfile.LoadJSON[file](l.path, fileBytesMax)
	_, missing := os.Lstat(l.path) // a damaged file has been set aside
	switch {
	case err != nil && missing == nil:
		l.readErr = err
	case stored.V > fileVersion:
		l.readErr = fmt.Errorf("%s has version %d, and this p2pshare knows up to %d", osfile.Quote(l.path), stored.V, fileVersion)
	default:
		l.jobs = slices.DeleteFunc(stored.Jobs, func(j Job) bool { return j.Span < SpanMin })
	}
	return l
}

// Err returns why the jobs could not be read, or nil.
func (l *List) Err() error { return l.readErr }

// Jobs returns all jobs. The caller must not change their slices.
func (l *List) Jobs() []Job {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.jobs)
}

func (l *List) find(key Key) (_ Job, exists bool) {
	jobs := l.Jobs()
	if i := slices.IndexFunc(jobs, func(j Job) bool { return j.Key == key }); i >= 0 {
		return jobs[i], true
	}
	return Job{}, false
}

// NextChange returns a channel that is closed when a job or an alarm changes.
func (l *List) NextChange() <-chan struct{} { return l.changed.Next() }

// Begin adds the job for a version that has just been pinned, or gives an existing one a new span.
func (l *List) Begin(key Key, span time.Duration, v Version, warnings []string) error {
	now := wallClock()
	return l.change(true, func(jobs []Job) []Job {
		job := Job{Key: key, Span: span, Began: now}
		if i := slices.IndexFunc(jobs, func(j Job) bool { return j.Key == key }); i >= 0 {
			job.SafeAt = jobs[i].SafeAt
			jobs = slices.Delete(jobs, i, i+1)
		}
		job.recordRun(v, warnings, now)
		return append(jobs, job)
	})
}

// RecordPin counts a pin of a job's path as a run, also if a person has made it.
func (l *List) RecordPin(key Key, v Version, warnings []string) {
	l.update(key, func(j *Job) { j.recordRun(v, warnings, wallClock()) })
}

// RecordUnchanged counts a run that has made no version, unless the job was restarted or got a version meanwhile.
func (l *List) RecordUnchanged(run Job) {
	l.update(run.Key, func(j *Job) {
		if j.RanAt.Equal(run.RanAt) {
			j.recordRun(j.Version, nil, wallClock())
		}
	})
}

func (j *Job) recordRun(v Version, warnings []string, now time.Time) {
	v.HadCopy = v.ID == j.Version.ID && j.Version.HadCopy
	j.Version = v
	j.RanAt = now
	j.AwaitsCopy = true
	j.Cause = ""
	j.Warnings = warnings
}

// Restart makes a job pin its path soon, even if the files have not changed.
func (l *List) Restart(key Key) {
	l.update(key, func(j *Job) {
		j.RanAt = j.Began.Add(-j.Span)
		j.Version.Plain = content.ID{}
	})
}

// End removes the matching jobs, and returns them.
func (l *List) End(matches func(Job) bool) (ended []Job, _ error) {
	ended = slices.DeleteFunc(l.Jobs(), func(j Job) bool { return !matches(j) }) // matches may wait for a disk, so mu is not held
	err := l.change(true, func(jobs []Job) []Job {
		return slices.DeleteFunc(jobs, func(j Job) bool {
			return slices.ContainsFunc(ended, func(e Job) bool { return e.Key == j.Key })
		})
	})
	if err != nil {
		return nil, err
	}
	return ended, nil
}

// update changes a job, if it exists. If the disk fails, the change lasts until the peer stops.
func (l *List) update(key Key, change func(*Job)) {
	l.change(false, func(jobs []Job) []Job {
		if i := slices.IndexFunc(jobs, func(j Job) bool { return j.Key == key }); i >= 0 {
			change(&jobs[i])
		}
		return jobs
	})
}

// change saves the result of edit if that differs. With mustLast, nothing changes if it can't be saved.
func (l *List) change(mustLast bool, edit func([]Job) []Job) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	jobs := edit(slices.Clone(l.jobs))
	if len(jobs)+len(l.jobs) == 0 || reflect.DeepEqual(jobs, l.jobs) {
		return nil
	}

	err := l.save(jobs)
	if err == nil || !mustLast {
		l.jobs = jobs
		l.changed.Ring()
	}
	return err
}

func (l *List) save(jobs []Job) error {
	if l.readErr != nil {
		return l.readErr
	}
	text, err := json.Marshal(file{fileVersion, jobs})
	if err != nil {
		return err
	}
	return osfile.WriteFile(l.path, text)
}

// wallClock returns a time without the monotonic clock, which stands still during sleep.
func wallClock() time.Time { return time.Now().UTC().Round(0) }

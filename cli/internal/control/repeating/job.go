// Package repeating pins paths again, once in each span, and knows whether their versions reach another device.
//
// It decides when, and stores what has happened. Package groups does the pinning, with the code of the command pin. Begin with
// [Job] in this file. A [List] stores the jobs, and [List.Run] in run.go carries them out.
package repeating

import (
	"time"

	"github.com/p2pshare/p2pshare/share/content"
)

// SpanMin is the shortest span.
const SpanMin = time.Hour

// Key identifies a job.
type Key struct {
	Group string `json:"group"` // its ID
	Path  string `json:"path"`  // absolute
}

// Job is the repetition of one pin. Its times are those of the wall clock, so that they include sleep.
type Job struct {
	Key
	Span  time.Duration `json:"span_ns"`
	Began time.Time     `json:"began"` // the beginning of the first span

	Version Version   `json:"version"`
	RanAt   time.Time `json:"ran_at"`           // when the path was last pinned, or found unchanged
	SafeAt  time.Time `json:"safe_at,omitzero"` // when a run last found its version on another device

	AwaitsCopy bool     `json:"awaits_copy,omitempty"` // the last run has not found its version on another device yet
	Cause      string   `json:"cause,omitempty"`       // why the last attempt or look has failed
	Warnings   []string `json:"warnings,omitempty"`    // of the last run
	IsUnpinned bool     `json:"unpinned,omitempty"`    // the name is gone from the group, so the job has stopped
	WasTold    bool     `json:"told,omitempty"`        // the desktop knows of the present problem
}

// Version is what this device has last pinned from the path of a job.
type Version struct {
	Name     string     `json:"name"` // in the group
	ID       content.ID `json:"id"`   // in the group
	Index    uint64     `json:"index"`
	Plain    content.ID `json:"plain"` // of the user's files; it differs from ID if they are sealed
	IsSealed bool       `json:"sealed,omitempty"`
	HadCopy  bool       `json:"had_copy,omitempty"` // it was found on another device

	PlainName string `json:"plain_name,omitempty"` // what the user calls a sealed pin; empty: the last component of the path
	// IsNameSettled is false for a job of release 0.7.0, which may have the name of an earlier repetition.
	IsNameSettled bool `json:"name_settled,omitempty"`
}

// IsDue reports whether the present span has had no run. The spans don't move, so a late run delays no further one, and one run
// makes up for any number of missed ones. A clock that is set back begins another span too.
func (j Job) IsDue(now time.Time) bool { return !j.IsUnpinned && j.spanOf(now) != j.spanOf(j.RanAt) }

func (j Job) spanOf(t time.Time) int64 { return int64(t.Sub(j.Began) / j.Span) }

// IsOverdue reports whether no run has found its version on another device for two spans.
func (j Job) IsOverdue(now time.Time) bool {
	since := j.SafeAt
	if since.IsZero() {
		since = j.Began
	}
	return !j.IsUnpinned && now.Sub(since) > 2*j.Span
}

// Package activity stores the activity list, which says what a peer has sent, received and uploaded. Package share
// reports the transfers to it, and adds the changes of synced folders when the list is read.
//
// Begin with List in this file. disk.go has the file's format and limits, and rows.go turns the results of transfers
// into rows. synced.go does that for the history of a synced folder.
package activity

import (
	"cmp"
	"errors"
	"log/slog"
	"path/filepath"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/limit"
	"github.com/p2pshare/p2pshare/share/report"
)

// List is the activity list of one data directory. It does not load the rows to record one, so that a long list does
// not delay short commands. Its methods are safe for concurrent use.
type List struct {
	path     string
	log      *slog.Logger
	revision atomic.Int64

	mu       sync.Mutex // guards the file and the fields below
	header   header
	off      bool
	closed   bool
	failures map[string]report.Activity // recent rows of failed transfers, by ID and without times
	messages map[string]bool            // IDs of the recent rows that are only a received message
	running  limit.Counter[string]      // IDs of the rows that Rows hides; see PutIfKilled
}

// recentMax is the maximum size of List.failures and of List.messages.
const recentMax = 256

// Open opens the list in dir. It only logs errors, because transfers work without the list.
func Open(dir string, on bool, log *slog.Logger) *List {
	l := &List{path: filepath.Join(dir, FileName), log: log, failures: map[string]report.Activity{}, messages: map[string]bool{}}
	if err := errors.Join(l.loadHeader(), l.Switch(on)); err != nil {
		log.Warn("opening the activity list failed", "err", err)
	}
	return l
}

// Close makes the list ignore further rows, because another process may own the file from now on.
func (l *List) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
}

// Put records a row in place of the one with the same ID. A complete transfer is never replaced by an incomplete one.
// If a has no time, it gets the current one.
func (l *List) Put(a report.Activity) { l.recordLine(line{Activity: a}) }

// Add is like Put, but adds the bytes of an upload, or the items of another row, to those of the existing row.
func (l *List) Add(a report.Activity) { l.recordLine(line{Activity: a, Adds: true}) }

// unfinishedAfter is how long a transfer runs before PutIfKilled writes its row. Shorter transfers need no additional write.
const unfinishedAfter = 2 * time.Second

// PutIfKilled records the stopped row of a running transfer in advance, and hides it while the transfer runs. The caller must
// call end, and then Put the result with the same ID.
func (l *List) PutIfKilled(a report.Activity) (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, hasRow := l.failures[a.ID]; hasRow || a.Outcome != report.OutcomeStopped {
		return func() {}
	}
	l.running.Add(a.ID)
	written := make(chan struct{})
	timer := time.AfterFunc(unfinishedAfter, func() {
		defer close(written)
		l.Put(a)
	})
	return func() {
		if !timer.Stop() {
			<-written
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.running.Leave(a.ID)
		delete(l.failures, a.ID) // the result is no retry, even if it is the same row
	}
}

func (l *List) recordLine(next line) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.off || l.closed || l.isRetry(next) {
		return
	}
	next.Time = cmp.Or(next.Time, time.Now()).UTC()
	next.Items = next.Items[:min(len(next.Items), report.OfferItemsShown)]
	if err := l.appendLine(next); err != nil {
		delete(l.failures, next.ID)
		delete(l.messages, next.ID)
		l.log.Warn("adding to the activity list failed", "err", err)
	}
	l.revision.Add(1)
}

// isRetry remembers a line, and reports whether an earlier attempt has recorded the same. Retries must neither keep the disk
// busy, nor bring back a message after Clear.
func (l *List) isRetry(next line) bool {
	if l.messages[next.ID] || reflect.DeepEqual(l.failures[next.ID], next.Activity) {
		return true
	}
	delete(l.failures, next.ID)
	switch {
	case next.Action == report.ActivityReceive && next.Count == 0:
		limit.MakeRoom(l.messages, recentMax)
		l.messages[next.ID] = true
	case !next.Adds && next.Outcome != report.OutcomeDone:
		limit.MakeRoom(l.failures, recentMax)
		l.failures[next.ID] = next.Activity
	}
	return false
}

// Rows returns the rows, the last recorded one first. If the file is damaged, Rows sets it aside, and keeps the rows
// that can be read.
func (l *List) Rows() ([]report.Activity, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	rows, err := l.loadRows()
	return slices.DeleteFunc(rows, func(a report.Activity) bool { return l.running[a.ID] > 0 && a.Outcome == report.OutcomeStopped }), err
}

// Revision returns a number that increases with each change.
func (l *List) Revision() int64 { return l.revision.Load() }

// Covers reports whether an event at this time belongs in the list: it is after the last clearing, and the list was on.
func (l *List) Covers(at time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return at.After(l.header.Cleared) && !slices.ContainsFunc(l.header.Pauses, func(p pause) bool {
		return !at.Before(p.From) && (p.To.IsZero() || at.Before(p.To))
	})
}

// Clear deletes all rows, and the damaged copies of the file.
func (l *List) Clear() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.revision.Add(1)
	clear(l.failures)
	return errors.Join(l.removeDamagedCopies(), l.replaceFile(l.newClearedHeader(), nil))
}

// Remove deletes one row or the rows of one batch, and returns the first one. The row of a synced folder returns with the next change.
func (l *List) Remove(id string) (removed report.Activity, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.revision.Add(1)
	rows, err := l.loadRows()
	if err != nil {
		return removed, err
	}
	h := l.header
	isMeant := func(a report.Activity) bool { return a.ID == id || (a.Batch.ID != "" && a.Batch.ID == id) }
	if i := slices.IndexFunc(rows, isMeant); i >= 0 {
		removed = rows[i]
		rows = slices.DeleteFunc(rows, isMeant)
	} else {
		newest := h.Removed[max(0, len(h.Removed)+1-removalsMax):]
		h.Removed = append(slices.Clone(newest), removal{id, time.Now().UTC()})
	}
	delete(l.failures, id)
	return removed, l.replaceFile(h, rows)
}

// wasRemovedAfter reports whether the user has removed the row of a synced folder after a time.
func (l *List) wasRemovedAfter(id string, at time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.ContainsFunc(l.header.Removed, func(r removal) bool { return r.ID == id && !r.At.Before(at) })
}

// IsOn reports whether the list records rows.
func (l *List) IsOn() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.off
}

// Switch starts or stops the recording, even if it returns an error. The existing rows stay.
func (l *List) Switch(on bool) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.off = !on
	if l.off == l.header.isPaused() {
		return nil
	}
	defer l.revision.Add(1)
	rows, err := l.loadRows()
	l.header = l.header.withPause(l.off, time.Now().UTC())
	if err != nil {
		return err
	}
	return l.replaceFile(l.header, rows)
}

func (l *List) newClearedHeader() header {
	now := time.Now().UTC()
	return header{Cleared: now}.withPause(l.off, now)
}

package synced

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Each step of a settlement on this device lists the work that exists, and waits only for that. So it ends in a folder that never
// stops changing.

const (
	// quietMax is how long a step waits for files that have just been written; see package inuse.
	quietMax = 15 * time.Second
	// A round lasts until the downloads have ended that ran at its start, and at least roundMin. A step gives up after
	// vainRoundsMax rounds that saved none of its changes, for example because a file changes faster than it arrives.
	roundMin      = 3 * time.Second
	vainRoundsMax = 3
)

// inspectLoop calls inspect in the loop, after an update that scans the local path scan, if that is not empty. It does nothing if
// the folder is paused or the update fails, which the state of the folder shows.
func (f *folder) inspectLoop(ctx context.Context, scan string, inspect func(*loop)) error {
	err := Handle{Syncer: f.syncer, Dir: f.dir, f: f}.runInLoop(ctx, &task{scan: scan, inspect: inspect})
	if errors.Is(err, report.ErrNotSynced) {
		return err
	}
	return ctx.Err()
}

// awaitLoop waits until isDone, which runs in the loop, returns true, or until the folder can't be updated.
func (f *folder) awaitLoop(ctx context.Context, isDone func(*loop) bool) error {
	for {
		done := true
		began := time.Now()
		err := f.inspectLoop(ctx, "", func(l *loop) { done = isDone(l) })
		if err != nil || done {
			return err
		}
		pause := min(settleEvery+restFactor*time.Since(began), retryMin)
		if err := chans.Await(ctx, time.After(pause)); err != nil {
			return err
		}
	}
}

// enterPresentChanges scans the folder, and waits until the index has the changes that this scan finds. It returns those that
// can't be sent. It also lets failed downloads try again.
func (f *folder) enterPresentChanges(ctx context.Context) (held *report.Problems, err error) {
	var unsent unsentChanges
	err = f.inspectLoop(ctx, ".", func(l *loop) {
		unsent = listUnsent(l)
		l.schedule.applyAfresh()
		l.updater.downloads.forgetFailures()
	})
	if err != nil {
		return held, err
	}
	if err := f.awaitLoop(ctx, unsent.areRead); err != nil {
		return held, err
	}
	readAt := time.Now()
	err = f.awaitLoop(ctx, func(l *loop) bool {
		var waitMax time.Duration
		held, waitMax = unsent.review(l)
		return time.Since(readAt) >= waitMax
	})
	return held, err
}

// unsentChanges are the changes that a scan has found, but has not entered.
type unsentChanges struct {
	locals    []string                 // they are being read, or have a problem
	read      int                      // number of the first of these whose reading has ended
	readings  int64                    // see readings.Queue.CountAdded
	deletions map[names.Path]time.Time // see vanishings.since
}

func listUnsent(l *loop) unsentChanges {
	locals := slices.AppendSeq(l.unread.readings.ListAll(), maps.Keys(l.unread.problems))
	return unsentChanges{locals: locals, readings: l.unread.readings.CountAdded(), deletions: maps.Clone(l.guard.since)}
}

// areRead reports whether each file was read once.
func (c *unsentChanges) areRead(l *loop) bool {
	for c.read < len(c.locals) && !l.unread.readings.HasAmongFirst(c.locals[c.read], c.readings) {
		c.read++
	}
	return c.read == len(c.locals)
}

// review forgets the changes that were entered. It returns the others, and how long they are worth waiting for.
func (c *unsentChanges) review(l *loop) (held *report.Problems, waitMax time.Duration) {
	held = new(report.Problems)
	delayMax := deletionDelaysMax*l.syncer.DeleteAfter + quietMax
	var left []string
	for _, local := range c.locals {
		p, hasProblem := l.unread.problems[local]
		switch {
		case l.unread.readings.Has(local):
			p = problems.Describe(local, report.ErrModified)
			waitMax = delayMax
		case !hasProblem || !problems.HoldsBackChange(p) || problems.IsRunningDownload(p):
			continue
		case problems.MayPassSoon(p):
			waitMax = max(waitMax, quietMax)
		}
		held.Add(p)
		left = append(left, local)
	}
	c.locals = left
	for p, noticed := range c.deletions {
		since, waits := l.guard.since[p]
		if waits && l.guard.delayed && since.Equal(noticed) {
			held.Add(problems.Describe(l.store.state.FindLocalPath(p), problems.ErrSuccessor))
			waitMax = delayMax
		}
	}
	return held, waitMax
}

// errUpdateFailed is the result of a step that has ended early. The folder has a better reason, unless it has recovered since.
var errUpdateFailed = errors.New("its update was interrupted")

// application is the result of applyChanges.
type application struct {
	known   index.Known // the stamps that it covers
	missing int64       // number of their changes that are not on the disk
	reason  error       // why they are not
}

// applyChanges waits until the index has these stamps, and then until the disk has the changes that list returns for them.
func (f *folder) applyChanges(ctx context.Context, stamps index.Known, list func(*update, index.Known) []names.Path) (result application, err error) {
	began := time.Now()
	err = f.awaitLoop(ctx, func(l *loop) bool {
		mayArrive := time.Since(began) < restMax && len(f.exchange.listOnline()) > 0
		return l.store.state.Known.Covers(stamps) || !mayArrive
	})
	if err != nil {
		return result, err
	}
	var unsaved *unsavedChanges
	result = application{known: stamps.Intersect(f.cloneKnown()), reason: errUpdateFailed}
	err = f.awaitLoop(ctx, func(l *loop) bool {
		if unsaved == nil {
			result.known = stamps.Intersect(l.store.state.Known)
			unsaved = newUnsavedChanges(l, stamps, list)
		}
		return unsaved == nil || unsaved.conclude(l, &result)
	})
	return result, err
}

// unsavedChanges are the changes that the index had at some moment, and that are not on the disk.
type unsavedChanges struct {
	entries []unsavedEntry

	roundAt      time.Time // when the round began
	roundJobs    []*job    // the downloads at that time
	roundEntries int       // the number of entries at that time
	vainRounds   int
}

type unsavedEntry struct {
	path names.Path
	had  content.ID // on the disk
}

// newUnsavedChanges returns nil if the folder can't be opened, which the next update reports.
func newUnsavedChanges(l *loop, stamps index.Known, list func(*update, index.Known) []names.Path) *unsavedChanges {
	root, err := os.OpenRoot(l.dir)
	if err != nil {
		return nil
	}
	defer root.Close()
	u := l.updater.newUpdate(root)
	c := new(unsavedChanges)
	for _, p := range list(u, stamps) {
		c.entries = append(c.entries, unsavedEntry{p, u.state.Here.Get(p).ID})
	}
	return c
}

// listUnsaved returns the paths at which the disk lacks a change with one of these stamps. A later version may have replaced or moved
// such a change, so it only leaves out the entries that were added later.
func listUnsaved(u *update, stamps index.Known) []names.Path {
	renamedTo := sync.OnceValue(u.state.CollectNewPaths)
	wasAddedLater := func(p names.Path) bool {
		v := u.state.Get(p)
		isNew := v.Was.IsZero() && u.state.Here.Get(p).ID.IsZero() && index.FindOriginal(p) == p
		return isNew && !stamps.Has(v.Stamp) && !renamedTo()[p]
	}

	gone, wanted := u.findDifferences()
	return slices.DeleteFunc(slices.AppendSeq(append(wanted, gone...), maps.Keys(u.unjudged)), wasAddedLater)
}

// listUnsavedRules returns those of listUnsaved that may decide which files this device sends.
func listUnsavedRules(u *update, stamps index.Known) []names.Path {
	paths := listUnsaved(u, stamps)
	if len(u.unjudged) > 0 { // any of them may be the file that a .stignore includes
		return paths
	}
	return slices.DeleteFunc(paths, func(p names.Path) bool { return !excludes.IsIgnoreFile(p) })
}

// conclude reports whether the wait is over. If so, it adds the changes that are left to result.
func (c *unsavedChanges) conclude(l *loop, result *application) bool {
	up := l.updater
	s := l.store.state
	isSaved := func(e unsavedEntry) bool {
		now := s.Here.Get(e.path).ID
		return !s.MayDiffer(e.path) || (now != e.had && !now.IsZero())
	}
	for len(c.entries) > 0 && isSaved(c.entries[0]) {
		c.entries = c.entries[1:]
	}
	isIdle := !up.isApplyDue() && !up.isWorking()
	if len(c.entries) == 0 || (isIdle && up.missing == 0) {
		result.reason = nil
		return true
	}
	mayBeReplaced := up.firstUnavailable != "" && len(l.exchange.listOnline()) > 0 // its source may have edited it again
	isStuck := isIdle && !mayBeReplaced
	isRunning := func(j *job) bool { return up.downloads.jobs[j] }
	roundLasts := time.Since(c.roundAt) < roundMin || slices.ContainsFunc(c.roundJobs, isRunning)
	if roundLasts && !isStuck {
		return false
	}
	c.entries = slices.DeleteFunc(c.entries, isSaved)
	c.beginRound(up.downloads)
	if !isStuck && c.vainRounds < vainRoundsMax {
		return false
	}
	result.missing = int64(len(c.entries))
	l.store.withLock(func() { result.reason = up.explainMissing(result.missing) })
	return true
}

func (c *unsavedChanges) beginRound(downloads *jobList) {
	c.vainRounds++
	if len(c.entries) != c.roundEntries {
		c.vainRounds = 0
	}
	c.roundAt = time.Now()
	c.roundEntries = len(c.entries)
	c.roundJobs = slices.Collect(maps.Keys(downloads.jobs))
}

// describeSettled returns the folder with the state that the steps have reached. Later changes do not count.
func (f *folder) describeSettled(held *report.Problems, applied application) report.Synced {
	s := f.describeFolder()
	_, waitsForFiles := errors.AsType[problems.WaitReason](s.Err)
	if s.Err != nil && !waitsForFiles {
		return s
	}
	var isEarly bool
	f.store.withLock(func() { isEarly = f.exchange.awaitsRest() })

	s.State = report.FollowWaiting
	s.Held = held.Count
	s.Missing = applied.missing
	switch {
	case isEarly:
		s.Err = errEarlyIndex
	case held.Count > 0:
		s.Err = problems.ExplainWait(report.KeySyncHeld, "sent", held.Count, held.First[0])
	case applied.reason != nil:
		s.Err = applied.reason
	default:
		s.State = report.FollowCurrent
		s.Err = nil
	}
	s.Done = 0
	s.Total = 0
	s.Problem = describeReason(s.Err)
	return s
}

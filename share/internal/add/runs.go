package add

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/chans"
	"github.com/p2pshare/p2pshare/share/internal/shares/watch"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// runWithRetries runs the job, and runs it again if an ignore file changes during a run. It returns the job of the
// last run, and its result.
func (a *addJob) runWithRetries(ctx context.Context) (*addJob, report.Share, error) {
	for try := 1; ; try++ {
		last, s, err := a.republishOrRehash(ctx)
		if !errors.Is(err, disk.ErrIgnoreChanged) || try == ignoreTries || ctx.Err() != nil {
			return last, s, err
		}
		chans.Await(ctx, time.After(watch.Quiet))
	}
}

// runKind says how a run of a job treats the records of the previous share.
type runKind int

const (
	runAnew    runKind = iota // records all files under a new key
	runCompare                // records no files, but returns catalog.ErrChanged at the first difference
	runRevise                 // like runAnew, but records only what differs in a shared directory; see changes.go
)

// republishOrRehash shares a.path in as few runs as it can. It returns the job of the last run, and its result.
//
// A directory that the user adds again takes one run. Other jobs mostly find no change, so they first compare, which writes nothing.
func (a *addJob) republishOrRehash(ctx context.Context) (*addJob, report.Share, error) {
	known, err := a.readPathRecords()
	if err != nil {
		return a, report.Share{}, err
	}

	begin := func(kind runKind) (report.Share, error) {
		a = a.newRun(kind)
		if kind == runCompare {
			a.known = &known
			a.previous = known.Share
		}
		return a.readAndShare(ctx)
	}

	isByUser := a.updatedKey == 0 && a.owner.IsZero()
	first := runCompare
	switch {
	case known.Share.Key == 0:
		first = runAnew
	case isByUser && known.Share.Kind == names.KindDir:
		first = runRevise
	}

	s, err := begin(first)
	if first == runCompare && errors.Is(err, catalog.ErrChanged) {
		s, err = begin(runRevise)
	}
	if first == runRevise && errors.Is(disk.NoSpace(err), report.ErrNoSpace) { // unchanged files need no space for a listing
		if same, sameErr := begin(runCompare); sameErr == nil {
			return a, same, nil
		}
	}

	isOvertaken := isByUser && a.run == runRevise && (errors.Is(err, catalog.ErrReplaced) || errors.Is(err, catalog.ErrChanged))
	if isOvertaken || errors.Is(err, catalog.ErrOutboardGone) { // the run has relied on records that were removed in the meantime
		s, err = begin(runAnew)
	}

	if err != nil {
		if inner, ok := errors.AsType[*fs.PathError](err); ok && inner.Path == a.path {
			return a, report.Share{}, err // the error already contains the path
		}
		return a, report.Share{}, fmt.Errorf("%s: %w", names.Escape(a.path), err)
	}
	return a, s, nil
}

// newRun returns a job with the same task as a. Of the results of a, it keeps only the warnings that were already given.
func (a *addJob) newRun(kind runKind) *addJob {
	return &addJob{
		adder:          a.adder,
		path:           a.path,
		options:        a.options,
		ownership:      a.ownership,
		updatedKey:     a.updatedKey,
		seq:            a.seq,
		editedUnlisted: a.editedUnlisted,
		enter:          a.enter,
		movedID:        a.movedID,
		run:            kind,
		reading:        a.reading,
		writers:        a.writers,
		finishing:      a.finishing,
		warned:         a.warned,
		progress:       report.NewMeter(a.options.Progress, report.PhaseHashing),
	}
}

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

// runWithRetries runs a job for t, and runs it again if an ignore file changes during a run. It returns the job of the
// last run, and its result.
func (ad *Adder) runWithRetries(ctx context.Context, t task) (*addJob, report.Share, error) {
	for try := 1; ; try++ {
		last, s, err := ad.republishOrRehash(ctx, t)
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
	runResume                 // like runAnew, but continues the dormant record of a pin's path; see dormant.go
)

// republishOrRehash shares t.path in as few runs as it can. It returns the job of the last run, and its result.
//
// A directory that the user adds again takes one run. Other jobs mostly find no change, so they first compare, which writes nothing.
func (ad *Adder) republishOrRehash(ctx context.Context, t task) (*addJob, report.Share, error) {
	known, err := t.readPathRecords(ad.Catalog)
	if err != nil {
		return nil, report.Share{}, err
	}

	var a *addJob
	begin := func(kind runKind) (report.Share, error) {
		earlier := a
		a = ad.newRun(t, kind)
		if earlier != nil {
			a.warner.warned = earlier.warner.warned
		}
		if kind == runCompare {
			a.known = &known
			a.previous = known.Share
		}
		return a.readAndShare(ctx)
	}

	isByUser := t.updatedKey == 0 && t.owner.IsZero()
	first := runCompare
	switch {
	case known.Share.Key == 0 && t.owner.Kind == report.OwnerPin:
		first = runResume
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

	reliesOnRecords := a.run == runResume || (isByUser && a.run == runRevise)
	isOvertaken := reliesOnRecords && (errors.Is(err, catalog.ErrReplaced) || errors.Is(err, catalog.ErrChanged))
	if isOvertaken || errors.Is(err, catalog.ErrOutboardGone) { // the run has relied on records that were removed in the meantime
		s, err = begin(runAnew)
	}

	if err != nil {
		if inner, ok := errors.AsType[*fs.PathError](err); ok && inner.Path == t.path {
			return a, report.Share{}, err // the error already contains the path
		}
		return a, report.Share{}, fmt.Errorf("%s: %w", names.Escape(t.path), err)
	}
	return a, s, nil
}

// newRun is newJob for a run that reports to the Progress of its options.
func (ad *Adder) newRun(t task, kind runKind) *addJob {
	return ad.newJob(t, kind, report.NewMeter(t.options.Progress, report.PhaseHashing))
}

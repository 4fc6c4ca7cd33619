package pinning

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"

	"github.com/p2pshare/p2pshare/coord/report"
	"github.com/p2pshare/p2pshare/share"
	sharereport "github.com/p2pshare/p2pshare/share/report"
)

// This file collects the facts from which JudgeOriginal judges whether the user can delete the original of a pin.

// originalChecks are the facts about an original that the answer has no fields for.
type originalChecks struct {
	proved       *report.Proved // nil: the members were not asked
	copies       []report.Peer  // members with a verified replica
	hasSettled   bool
	isUncompared bool

	hasOpenDatabase  bool
	lacksOldVersions bool
}

// recordVerdict completes the answer after all checks.
func (job *Job) recordVerdict(ctx context.Context) {
	f := job.listFacts()
	if f.findReason() == report.ReasonSafe { // otherwise the members need not be asked
		f.Permanence = job.findPermanence(ctx)
	}

	job.Verdict = JudgeOriginal(f)
	job.InPlace = f.IsInPlace()
	job.OnlyHere = f.IsOnlyHere()
}

func (job *Job) listFacts() Facts {
	f := Facts{
		Path:            job.Path,
		IsFile:          job.Kind == share.KindFile,
		Replaces:        job.order.Replace,
		Verified:        job.Verified,
		Wanted:          job.Wanted,
		Proved:          job.checks.proved,
		HasNoHolder:     job.State != "" && len(job.Holders) == 0, // without a state, the group has not answered
		HasSettled:      job.checks.hasSettled,
		Remedy:          job.remedy,
		Expires:         job.Expires,
		WasEdited:       job.Edited != "",
		IsUncompared:    job.checks.isUncompared,
		HasOpenDatabase: job.checks.hasOpenDatabase,
		LacksFiles:      len(job.Omitted) > 0 || job.LeftOut > 0 || job.checks.lacksOldVersions,
	}
	if job.Edited != "" {
		f.Path = job.Edited
	}
	if job.order.Sealed != nil {
		f.IsSealed = true
		f.IsFile = job.order.Sealed.Head.Kind == share.KindFile
		f.LacksFiles = f.LacksFiles || job.order.Sealed.LeftOut > 0
		f.CannotRestore = job.order.Sealed.CannotRestore
	}
	return f
}

// requestProofs asks the members to prove their replicas, if these have their attributes. After an error, no replica counts as
// proved.
func requestProofs(ctx context.Context, cl Client, p report.Pin, answers map[report.Peer]report.Holding) *report.Proved {
	p.Copies = listWholeCopies(p, answers)
	proved, err := cl.Prove(ctx, p)
	if err != nil {
		return &report.Proved{}
	}
	return &proved
}

// compareWithRecord records in job if its path has changed during the wait.
func (pn *Pinner) compareWithRecord(ctx context.Context, job *Job) {
	record := pn.findPinnedVersion(job)
	isUnchanged, err := pn.records.IsUnchanged(ctx, record)
	switch {
	case job.here.isPatched && job.LeftOut > 0: // the original must stay anyway
	case err != nil || isMissing(job.Path):
		job.checks.isUncompared = true
	case isUnchanged && job.here.isPatched:
		job.checks.hasOpenDatabase = true
	case !isUnchanged:
		job.Edited = job.Path
	}
}

// findPinnedVersion returns the record of the version that job describes, or the zero value.
func (pn *Pinner) findPinnedVersion(job *Job) share.Share {
	for _, r := range slices.Backward(pn.listRecords(job.here.group, job.here.path)) {
		if r.ID == job.ID {
			return r
		}
	}
	return share.Share{}
}

// compareWithSeal records in job if its path differs from what was sealed.
func (pn *Pinner) compareWithSeal(ctx context.Context, job *Job) {
	h := job.order.Sealed.Head
	if h.Original.HasGaps || (h.Kind == share.KindFile && job.order.Sealed.LeftOut > 0) { // the original must stay anyway
		return
	}

	now, err := job.order.Sealed.Look(ctx)
	if err == nil {
		job.checks.hasOpenDatabase = now.HasOpenDatabase
		job.recordOmitted(now.Omitted, nil)
	}

	hasLostEntry := errors.Is(err, fs.ErrNotExist) && !isMissing(job.Path)
	switch {
	case hasLostEntry || errors.Is(err, share.ErrModified):
		job.Edited = job.Path
	case err != nil:
		job.checks.isUncompared = true
	case now.Head.ID != h.ID:
		job.Edited = job.Path
	}
}

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// findOmitted records the entries of the user's directory that the replicas lack. A sealing finds those itself.
func (pn *Pinner) findOmitted(ctx context.Context, job *Job) {
	if job.order.Sealed == nil && job.Kind == share.KindDir && job.Path != "" {
		job.recordOmitted(pn.records.ListOmitted(ctx, pn.findPinnedVersion(job)))
	}
}

// recordOmitted takes the result of a search for the entries that the replicas of a directory lack. The old versions that the program
// keeps there matter only for the advice to delete the directory.
func (job *Job) recordOmitted(omitted []string, err error) {
	job.checks.lacksOldVersions = !job.order.Replace && slices.ContainsFunc(omitted, sharereport.IsProgramEntry)
	job.Omitted = slices.DeleteFunc(slices.Clone(omitted), sharereport.IsProgramEntry)
	if err != nil {
		job.checks.isUncompared = true
	}
}

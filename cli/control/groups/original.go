package groups

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/p2pshare/p2pshare/cli/control/api"
	"github.com/p2pshare/p2pshare/cli/control/internal/pinning"
	"github.com/p2pshare/p2pshare/coord"
	"github.com/p2pshare/p2pshare/share"
	"github.com/p2pshare/p2pshare/share/seal"
)

// This file collects the facts from which package pinning judges whether the user can delete the original of a pin.

// originalChecks are the facts about an original that the answer has no fields for.
type originalChecks struct {
	proved       *coord.Proved // nil: the members were not asked
	hasSettled   bool
	isUncompared bool
}

// recordVerdict completes the answer after all checks.
func (d *Pinned) recordVerdict() {
	f := d.listFacts(d.checks)
	d.Verdict = pinning.JudgeOriginal(f)
	d.MayGo = d.Verdict.Reason == pinning.Safe
	d.InPlace, d.OnlyHere = f.IsInPlace(), f.IsOnlyHere()
}

// ReadVerdict returns d.Verdict. A daemon of an earlier version sends none, so it is then judged from the other fields. waited
// is true if the request has waited for the replicas. ReadVerdict is for the commands of p2pshare itself.
func (d *Pinned) ReadVerdict(waited bool) pinning.Verdict {
	if d.Verdict.Reason != "" {
		return d.Verdict
	}
	var checks originalChecks
	hasProofs := d.MayGo || d.InPlace || d.OnlyHere
	if hasProofs || waited || d.Verified >= max(1, d.Wanted) {
		checks.proved = &coord.Proved{Copies: d.Verified, Elsewhere: d.Verified}
	}
	if d.InPlace {
		checks.proved.InPlace = 1
	}
	if d.OnlyHere {
		checks.proved.Elsewhere = 0
	}
	f := d.listFacts(checks)
	f.HasOtherReason = !d.MayGo
	return pinning.JudgeOriginal(f)
}

func (d *Pinned) listFacts(checks originalChecks) pinning.Facts {
	f := pinning.Facts{
		Path:         d.Path,
		Verified:     d.Verified,
		Wanted:       d.Wanted,
		Proved:       checks.proved,
		HasNoHolder:  d.State != "" && len(d.Holders) == 0, // without a state, the group has not answered
		HasSettled:   checks.hasSettled,
		Remedy:       d.Remedy,
		Expires:      d.Expires,
		WasEdited:    d.Edited != "",
		IsUncompared: checks.isUncompared,
		LacksFiles:   len(d.Omitted) > 0 || d.LeftOut > 0,
	}
	if d.Edited != "" {
		f.Path = d.Edited // the earliest daemons send no other path
	}
	if d.Sealed != nil {
		f.IsSealed = true
		f.LacksFiles = f.LacksFiles || d.Sealed.Count > 0
		f.CannotRestore = d.Sealed.Ungranted != ""
	}
	return f
}

// requestProofs asks the members to prove their replicas. After an error, no replica counts as proved.
func requestProofs(ctx context.Context, cl *coord.Client, p coord.Pin) *coord.Proved {
	proved, err := cl.Prove(ctx, p)
	if err != nil {
		return &coord.Proved{}
	}
	return &proved
}

// compareWithRecord records in d if its path has changed during the wait.
func (s *Server) compareWithRecord(ctx context.Context, d *Pinned) {
	record := s.findPinnedVersion(d)
	isUnchanged, err := s.records.IsUnchanged(ctx, record)
	switch {
	case err != nil || isMissing(d.Path):
		d.checks.isUncompared = true
	case !isUnchanged:
		d.Edited = d.Path
	}
}

// findPinnedVersion returns the record of the version that d describes, or the zero value.
func (s *Server) findPinnedVersion(d *Pinned) share.Share {
	for _, r := range slices.Backward(s.listRecords(d.here.group, d.here.path)) {
		if r.ID == d.ID {
			return r
		}
	}
	return share.Share{}
}

// compareWithSeal records in d if its path differs from what was sealed.
func (s *Server) compareWithSeal(ctx context.Context, d *Pinned, h seal.Head, out *api.Stream) {
	now, _, _, err := s.cfg.Library.SealForPin(ctx, d.Path, h.Original.Hidden, h.Readers, io.Discard, out.Progress)
	hasLostEntry := errors.Is(err, fs.ErrNotExist) && !isMissing(d.Path)
	switch {
	case hasLostEntry || errors.Is(err, share.ErrModified):
		d.Edited = d.Path
	case err != nil:
		d.checks.isUncompared = true
	case now.ID != h.ID:
		d.Edited = d.Path
	}
}

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}

// recordOmitted takes the result of a search for the entries that the replicas of a directory lack.
func (d *Pinned) recordOmitted(omitted []string, err error) {
	d.Omitted = slices.DeleteFunc(omitted, func(path string) bool { return slices.Contains(d.here.restless, share.Path(path)) })
	if err != nil {
		d.checks.isUncompared = true
	}
}

package add

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/add/backup"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// This file gives the record of a pin what stands in for the files that can't be read now; see package backup. The record has the
// private copies. It does not have the files that are carried over, because the members have those.

// patcher records the stand-ins of one version of a pin. It owns the reading that sets files aside, and the note about them for
// the record. The zero value is for all other jobs, and sets nothing aside.
type patcher struct {
	recorder *recorder
	warner   *warner
	options  *backup.Options
	isDir    bool

	backup  *backup.Reading
	patched *catalog.Patched // nil: the record has exactly the user's files

	// Only for the directory of a sealed version: its ID, and the packs that it has besides the files on the disk.
	sealedID content.ID
	unstaged []names.Entry
}

// listUnstaged returns the patch for a sealed version. The members have these packs, or this peer makes them when it is asked.
func (pt *patcher) listUnstaged() *backup.Patch {
	p := &backup.Patch{Parts: map[names.Path]*backup.Part{}}
	for _, e := range pt.unstaged {
		p.Parts[e.Path] = &backup.Part{Entry: e}
	}
	pt.patched = &catalog.Patched{}
	return p
}

// checkSealedID keeps a version from being pinned with a pack that was damaged on this disk.
func (pt *patcher) checkSealedID(id content.ID) error {
	if pt.sealedID.IsZero() || pt.sealedID == id {
		return nil
	}
	return errors.New("the encrypted files in the data directory were changed before the members could copy them: pin it again")
}

// settleBackup returns nil if the version needs no patch.
func (pt *patcher) settleBackup(ctx context.Context) (*backup.Patch, error) {
	if len(pt.unstaged) > 0 {
		return pt.listUnstaged(), nil
	}
	if pt.backup == nil {
		return nil, nil
	}

	busy := slices.Clone(pt.options.Busy)
	p, err := pt.backup.Settle(ctx)
	if err != nil || p.IsEmpty() {
		return nil, err
	}

	for _, problem := range p.Problems {
		pt.warner.reportProblem(problem)
	}
	for _, part := range p.Parts {
		if part.Copy == "" {
			continue
		}
		if err := pt.recordPrivateCopy(ctx, part); err != nil {
			return nil, err
		}
	}

	pt.patched = &catalog.Patched{Copies: pt.backup.Copies(), HasGaps: len(p.Gaps) > 0, Busy: busy}
	if !pt.isDir {
		pt.patched.Original = p.Original.String()
	}
	return p, nil
}

// recordPrivateCopy also sets the ID of part.
func (pt *patcher) recordPrivateCopy(ctx context.Context, part *backup.Part) error {
	f, info, err := disk.OpenSharedPath(part.Copy)
	if err != nil {
		return err
	}
	defer f.Close()

	id, outboard, err := disk.Hash(ctx, f, part.Size, true, func(int) {})
	if err != nil {
		return err
	}
	part.ID = id
	return pt.recorder.addToBatch(catalog.HashedFile{Path: part.Copy, Record: catalog.FileRecord{ID: id, Identity: disk.IdentityOf(info)}, Outboard: outboard})
}

// patchListing returns the listing and the attributes of a directory with its patch, if it needs one.
func (ls *lister) patchListing(ctx context.Context, s *report.Share, list, attrs *listing.File) (_, _ *listing.File, _ error) {
	p, err := ls.patcher.settleBackup(ctx)
	if p == nil {
		return list, attrs, err
	}
	if err := errors.Join(list.Flush(), attrs.Flush()); err != nil {
		return nil, nil, err
	}
	maps.Copy(ls.walk.links, p.Links)

	for _, part := range p.Parts {
		if part.Kind == names.KindFile {
			s.Size += part.Size
			s.Files++
		}
	}
	list, listErr := ls.mergeEntries(list, p)
	attrs, attrsErr := ls.mergeAttrs(attrs, p)
	return list, attrs, errors.Join(listErr, attrsErr)
}

func (ls *lister) mergeEntries(walked *listing.File, p *backup.Patch) (*listing.File, error) {
	entries, err := walked.LoadEntries()
	if err != nil {
		return nil, err
	}
	merged, err := ls.createListing()
	if err != nil {
		return nil, err
	}

	for _, e := range p.MergeEntries(entries) {
		if err := merged.Write(e); err != nil {
			return nil, err
		}
	}
	return merged, nil
}

func (ls *lister) mergeAttrs(walked *listing.File, p *backup.Patch) (*listing.File, error) {
	var lines []disk.Attrs
	for line, err := range walked.Attrs() {
		if err != nil {
			return nil, err
		}
		lines = append(lines, line)
	}
	merged, err := ls.createListing()
	if err != nil {
		return nil, err
	}

	for _, line := range p.MergeAttrs(lines) {
		if err := merged.WriteAttrs(line); err != nil {
			return nil, err
		}
	}
	return merged, nil
}

// hashFileForPin is recordSingleFile for a pin.
func (a *addJob) hashFileForPin(ctx context.Context, s *report.Share, info fs.FileInfo) error {
	e, isAdmitted := a.patcher.backup.AdmitFile(ctx, info)
	if isAdmitted {
		err := a.recordSingleFile(ctx, s, e.Info)
		if err == nil || !a.patcher.isWorthSettingAside(ctx, err) {
			return err
		}
		a.patcher.backup.SetAside(e, err)
	}
	if a.run == runCompare {
		return catalog.ErrChanged
	}

	p, err := a.patcher.settleBackup(ctx)
	if err != nil {
		return err
	}
	s.ID = p.Parts[""].ID
	s.Size = p.Parts[""].Size
	s.Problems = a.warner.problems.First
	s.ProblemCount = a.warner.problems.Count
	return nil
}

// isWorthSettingAside reports whether a file of a pin could not be read for a reason that may pass.
func (pt *patcher) isWorthSettingAside(ctx context.Context, err error) bool {
	_, isRestricted := errors.AsType[*restrictedError](err)
	isOfJob := ctx.Err() != nil || errors.Is(err, catalog.ErrChanged)
	isLasting := isRestricted || errors.Is(err, fs.ErrNotExist) || errors.Is(err, report.ErrNotShareable)
	return pt.backup != nil && !isOfJob && !isLasting
}

func (ad *Adder) removeCopiesOf(r catalog.Record) {
	if r.Patched != nil {
		ad.Backups.RemoveCopies(r.Patched.Copies)
	}
}

// SweepCopies removes the private copies that no record needs. It must be called before the first job.
func (ad *Adder) SweepCopies() {
	ad.Backups.SweepCopies(func() (needed []string, _ error) {
		all, err := ad.Catalog.AllOwned()
		for _, r := range all {
			if r.Patched != nil {
				needed = append(needed, r.Patched.Copies)
			}
		}
		return needed, err
	})
}

package download

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// folder is the download of a directory to its target. It decides what may change in an existing directory, and records what was
// saved. The rules are in saving/verdict.go and ownshares.go.
type folder struct {
	*Download
	tree    *saving.Tree
	content resolve.Candidate
	list    *listing.File
	at      target
	origin  catalog.CopyOf

	awaitFiles func() (catalog.FileVersions, error) // returns the result of Tree.FileVersions
	files      catalog.FileVersions                 // of the download, with its links; set by loadVersions

	// Set by reviewExisting.
	earlier catalog.FileVersions // versions that earlier downloads have saved, and that a later one may replace
	found   catalog.FileVersions // see catalog.SavedDir.Found
	edited  []string
	written []string // see change
	extra   report.FileList
}

func (f *folder) loadVersions() (err error) {
	f.files, err = f.awaitFiles()
	if links := f.tree.LinkVersions(); len(links) > 0 {
		f.files = catalog.MergeVersions(f.files, links)
	}
	return err
}

func (d *Download) describeOrigin(c resolve.Candidate, part names.Path) catalog.CopyOf {
	origin := catalog.CopyOf{Name: c.Name, Part: part, ID: c.ID, Publisher: d.sender, Group: c.Group}
	if OpenManifest(c).ID == c.ID {
		origin.Publisher = c.Envelope.Sender
	}
	return origin
}

// saveTree saves the files. It stores the scope of the copy only if the download may use the target, because the scope would
// otherwise restrict a directory of the user.
func (f *folder) saveTree(ctx context.Context) error {
	rememberScope := sync.OnceValue(f.rememberScopeOfTree)
	f.tree.Review = func(ctx context.Context) (saving.Plan, error) {
		plan, err := f.reviewExisting(ctx)
		if err != nil {
			return plan, err
		}
		return plan, rememberScope()
	}
	if !f.at.isTaken() {
		if err := f.checkOwnShares(f.at.path, f.origin.ID, change{own: []string{"."}}); err != nil {
			return f.offerOtherName(err, f.at.typed, f.isUpdatableCopy)
		}
		if err := rememberScope(); err != nil {
			return err
		}
	}
	err := CheckArrived(f.at.parent, f.at.base, f.at.path, f.tree.Save(ctx, f.at.parent, f.at.base, f.at.path))
	if err != nil {
		return f.offerOtherName(err, f.at.typed, f.isUpdatableCopy)
	}
	return f.loadVersions()
}

// findRecord returns the record of the directory at path, if it has the origin of this download.
func (f *folder) findRecord(path string) (catalog.SavedDir, bool) {
	saved, ok := f.Catalog.Saved(path)
	if !ok || !saving.IsSameOrigin(saved.CopyOf, f.origin) {
		return catalog.SavedDir{}, false
	}
	return saved, true
}

// reviewExisting implements saving.Tree.Review. After an error, nothing has changed.
func (f *folder) reviewExisting(ctx context.Context) (plan saving.Plan, err error) {
	if err := f.openEarlier(ctx, f.at.path); err != nil {
		return plan, err
	}
	f.planRevision()
	if err := f.loadVersions(); err != nil {
		return plan, err
	}

	saved, recorded := f.findRecord(f.at.path)
	known := catalog.MergeVersions(saved.Files, saved.Others)
	found, err := f.tree.Compare(ctx, f.noted, known, saved.Found, f.options.Force)
	if err != nil {
		return plan, err
	}
	visibleExtra := ""
	for local := range f.tree.ExtraFiles(f.files) {
		f.extra.Add(local)
		if !saving.IsHidden(local) {
			visibleExtra = cmp.Or(visibleExtra, local)
		}
	}
	hasSavedFiles := found.Equal+len(found.Outdated) > 0
	isSameDir := saved.Born != 0 && saved.Born == readBirthTime(f.at.path)
	if !isSameDir && !hasSavedFiles { // the user has deleted the copy, and has made another directory
		saved = catalog.SavedDir{}
		recorded = false
		known = nil
	}
	kin := saving.JudgeKinship(saved.Files, f.files)
	differs := len(found.Different)+len(found.Outdated) > 0 || found.Obstacle != nil
	isPartial := !differs && (found.IsAlike || visibleExtra == "")
	facts := saving.FolderFacts{Partial: isPartial, Differs: differs, Recorded: recorded, Unrelated: kin == saving.KinUnrelated,
		Offered: f.isDirect, Force: f.options.Force}
	plan = saving.Plan{Outdated: found.Outdated, KeepOutdated: kin.KeepsOutdated(f.options.Force)}
	switch saving.JudgeFolder(facts) {
	case saving.FolderRefusedForeign:
		return plan, f.refuseForeign(found, visibleExtra)
	case saving.FolderRefusedUnrelated:
		return plan, f.refuse(otherFolderError("is a copy of an earlier folder of this name, and the new one has almost nothing in common with it"))
	case saving.FolderUpdated:
		plan.Edited = found.Different
	case saving.FolderForced:
		plan.ReplaceAll = true
	}
	if recorded {
		plan.IsSaved = func(p names.Path) bool { return known.HasPath(p) && !saved.Found.HasPath(p) }
	}
	planned := f.describeChange(found, facts)
	if err := f.checkOwnShares(f.at.path, f.origin.ID, planned); err != nil {
		return plan, err
	}
	f.written = planned.written
	f.found = catalog.MergeVersions(saved.Found, found.Found)
	f.edited = plan.Edited
	if !plan.KeepOutdated {
		f.earlier = known
	}
	plan.KeepOutdated = plan.KeepOutdated || f.keepsReplaced
	f.announceSettingAside(found, plan)
	f.recordBeginning(saved, recorded)
	return plan, nil
}

func (f *folder) describeChange(found saving.Comparison, facts saving.FolderFacts) change {
	var forced []string
	if facts.Force {
		forced = found.Different
	}
	written := slices.Concat(found.Missing, slices.Collect(maps.Keys(found.Outdated)), forced)
	switch {
	case facts.Recorded || facts.Partial:
		return change{written: written, own: forced}
	case f.isCopyWithoutFileList(): // edits can't be told from old versions, but all replaced files are set aside
		return change{written: written}
	}
	return change{written: written, own: written}
}

// isCopyWithoutFileList reports whether the target was saved under this name from another publisher, or by an earlier release.
func (f *folder) isCopyWithoutFileList() bool {
	if saved, ok := f.Catalog.Saved(f.at.path); ok && saved.Born != readBirthTime(f.at.path) {
		return false
	}
	r, ok, _ := f.Catalog.ByPath(f.at.path) // after an error, the directory counts as the user's
	isSeeded := ok && !r.Own && r.Name == f.origin.Name
	return isSeeded || f.Catalog.CompareWithSaved(f.at.path, f.origin.Name, f.origin.ID) != catalog.NoCopy
}

// announceSettingAside says in advance where replaced files go, because an interrupted download has no result that could.
func (f *folder) announceSettingAside(found saving.Comparison, plan saving.Plan) {
	keepsDifferent := plan.ReplaceAll && len(found.Different) > 0
	keepsOutdated := plan.KeepOutdated && len(found.Outdated) > 0
	if keepsDifferent || keepsOutdated || found.HasDisplaced {
		f.Meter.Note("the files that are replaced go to %s", names.Escape(filepath.Join(f.at.base, disk.OldDir)))
	}
}

// otherFolderError is the reason why a download does not use an existing directory without Force. It matches ErrExists.
type otherFolderError string

func (e otherFolderError) Error() string { return string(e) }

func (e otherFolderError) Is(target error) bool { return target == report.ErrExists }

func (f *folder) refuseForeign(found saving.Comparison, extra string) error {
	differing := slices.Concat(found.Different, slices.Collect(maps.Keys(found.Outdated)))
	switch {
	case found.Obstacle != nil:
		return f.refuse(fmt.Errorf("exists, and is not a copy of this folder: %w", found.Obstacle))
	case len(differing) > 0:
		return f.refuse(otherFolderError("exists, and is not a copy of this folder: it has another " + names.Escape(differing[0])))
	}
	return f.refuse(otherFolderError("exists, and is not a copy of this folder: it has " + names.Escape(extra)))
}

func (f *folder) refuse(why error) error {
	return report.WithKey(fmt.Errorf("%s %w", names.Escape(f.at.base), why), "get.other_folder", nil)
}

// isUpdatableCopy reports whether path is an earlier copy that this download would update without a question.
func (f *folder) isUpdatableCopy(path string) bool {
	saved, ok := f.findRecord(path)
	if !ok || f.isDirect || saved.Born != readBirthTime(path) {
		return false
	}
	shares, err := f.findOwnShares(path, f.origin.ID)
	isFrozen := slices.ContainsFunc(shares, func(s ownShare) bool { return s.isFrozen })
	if err != nil || isFrozen {
		return false
	}
	err = f.loadVersions()
	return err == nil && saving.JudgeKinship(saved.Files, f.files) == saving.KinClose
}

// readBirthTime returns the value for catalog.SavedDir.Born.
func readBirthTime(path string) int64 {
	info, err := os.Lstat(path)
	if err != nil {
		return 0
	}
	born, known := disk.BirthTime(path, info)
	if !known {
		return 0
	}
	return born.UnixNano()
}

// recordBeginning records the new files before the first one is written, so that after an interruption none counts as an edit.
func (f *folder) recordBeginning(saved catalog.SavedDir, recorded bool) {
	if !recorded {
		f.putRecord(catalog.SavedDir{CopyOf: f.origin, Files: f.files})
		return
	}
	if saved.ID != f.origin.ID {
		saved.Others = catalog.MergeVersions(saved.Others, f.files)
		f.putRecord(saved)
	}
}

// recordEnd records the directory as a copy of this download. Unless it is whole, files of earlier versions may remain.
func (f *folder) recordEnd(isWhole bool) {
	record := catalog.SavedDir{CopyOf: f.origin, Files: f.files}
	if !isWhole {
		record.Others = f.earlier
	} else if f.extra.Count > 0 {
		record.Others = f.earlier.WithoutPathsOf(f.files)
	}
	saved, recorded := f.findRecord(f.at.path)
	if recorded && saved.ID == f.origin.ID { // anybody can publish the same content, and must not gain the right to update it
		record.Publisher = cmp.Or(saved.Publisher, record.Publisher)
		record.Group = cmp.Or(saved.Group, record.Group)
	}
	f.putRecord(record)
}

func (f *folder) putRecord(record catalog.SavedDir) {
	record.Born = readBirthTime(f.at.path)
	record.Path = f.at.path
	if len(f.found) > 0 {
		record.Found = f.found.AlsoIn(catalog.MergeVersions(record.Files, record.Others))
	}
	if stored, _ := f.Catalog.Saved(record.Path); stored.Equal(record) {
		return
	}
	if err := f.Catalog.PutSaved(record); err != nil {
		f.Meter.Note("later downloads will not recognize this copy: %s", names.Escape(err.Error()))
	}
}

// addDifferencesToResult names the files in which the directory differs from the download, and those that were set aside.
func (f *folder) addDifferencesToResult(got *Got) {
	for _, local := range f.edited {
		got.Edited.Add(local)
	}
	got.Extra = f.extra
	got.Unread = f.tree.Unread.Load()
	dir, locals := f.tree.SetAside()
	for _, local := range locals {
		got.SetAside.Add(local)
	}
	if len(locals) > 0 {
		got.SetAsideIn = filepath.Join(f.at.path, filepath.FromSlash(dir))
	}
}

// forgetSavedFiles removes the files from the catalog that were entered for a share which is not made.
func (f *folder) forgetSavedFiles() error {
	if f.tree.Key == 0 {
		return nil
	}
	return f.excuseFullDisk(f.Catalog.Remove(f.tree.Key))
}

// keepInClosedNetwork does for a copy that is unexpectedly not re-shared what RememberScope has left to its share.
func (f *folder) keepInClosedNetwork() error {
	if !f.WillReshare() || !f.Node.InClosedNetwork() {
		return nil
	}
	ids, err := f.tree.Contents()
	if err != nil {
		return err
	}
	return f.excuseFullDisk(f.Catalog.KeepInNetwork(ids))
}

// stopPassingOnEarlier removes an earlier download at the target from the catalog, unless the directory still is that download.
func (f *folder) stopPassingOnEarlier() error {
	old, ok, err := f.Catalog.ByPath(f.at.path)
	isIntact := len(f.edited) == 0 && (old.ID == f.origin.ID || f.tree.WasComplete())
	isDownload := ok && !old.Own
	switch {
	case err != nil || !isDownload:
		return err
	case isIntact:
		return f.stopPassingOnOldTerms(f.content, f.at.path)
	}
	return f.stopPassingOn(old)
}

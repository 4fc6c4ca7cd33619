package download

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"github.com/p2pshare/p2pshare/share/internal/lookup/resolve"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/copies"
	"github.com/p2pshare/p2pshare/share/internal/store/listing"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// folder is the download of a directory to its target. It finds out whether an existing directory may be used, and records what was
// saved. The rules are in package copies, and in ownshares.go.
type folder struct {
	*Download
	tree    *saving.Tree
	content resolve.Candidate
	list    *listing.File
	at      target
	origin  copies.Origin

	awaitOffered func() (copies.Versions, error) // returns the result of Tree.ListOffered

	// Set by reviewExisting.
	record       copies.Record // as it is stored
	whole        *wholeCopy    // nil: the record is stored by itself
	keepsAll     bool          // see copies.Download
	written      []string      // see change
	extra        report.FileList
	isNewRecord  bool // the catalog does not have record yet
	matches      bool // see copies.FolderFacts
	mayLackFiles bool // see allowDeletions
	hasBegun     bool // the review is over, so the directory may have changed
}

// saveTree saves the files. It stores the scope of the copy only if the download may use the target, because the scope would
// otherwise restrict a directory of the user.
func (f *folder) saveTree(ctx context.Context, got *Got) error {
	rememberScope := sync.OnceValue(f.rememberScopeOfTree)
	f.tree.Review = func(ctx context.Context) error {
		if err := f.reviewExisting(ctx); err != nil {
			return err
		}
		return rememberScope()
	}

	if err := f.setAsideSingleFile(ctx, got); err != nil {
		return err
	}
	if !f.at.isTaken() {
		if err := f.checkOwnShares(f.at.path, f.origin.ID, change{own: []string{"."}}); err != nil {
			return err
		}
		if f.isDryRun() {
			return f.endDryRunOfNewDir()
		}
		if err := rememberScope(); err != nil {
			return err
		}
	}

	if err := CheckArrived(f.at.parent, f.at.base, f.at.path, f.tree.Save(ctx, f.at.parent, f.at.base, f.at.path)); err != nil {
		return err
	}
	return f.recordEnd()
}

// setAsideSingleFile makes way for the directory if the user forces that, and a download has saved a file of its name.
func (f *folder) setAsideSingleFile(ctx context.Context, got *Got) error {
	saved, isRecorded := f.Catalog.SavedFile(f.at.path)
	info, err := f.at.parent.Lstat(f.at.base)
	if !f.consent().TakesTarget() || !isRecorded || err != nil || !info.Mode().IsRegular() {
		return nil
	}
	if err := f.checkOwnShares(f.at.path, f.origin.ID, change{own: []string{"."}}); err != nil {
		return err
	}

	if f.isDryRun() {
		return f.endDryRunOfNewDir(report.FileChange{Path: f.at.base, Action: report.ChangeRemove, SetsAside: true})
	}

	u := saving.NewUpdate(f.chooseRules(copies.MayUpdate), saved.Versions, nil)
	err = u.MakeWayForDir(ctx, f.tree, f.at.parent, f.at.base)
	addSetAside(got, u, filepath.Dir(f.at.path))
	if got.SetAsideIn != "" { // the download may fail
		f.Meter.Note("the file %s is kept in %s", names.Escape(f.at.base), names.Escape(got.SetAsideIn))
	}
	return err
}

// findRecord returns the record of the directory at path, if it has the origin of this download.
func (f *folder) findRecord(path string) (copies.Record, bool) {
	saved, ok := f.Catalog.Saved(path)
	if !ok || !saved.IsSame(f.origin) {
		return copies.Record{}, false
	}
	return saved, true
}

// loadRecord sets f.record, which is zero if the target is no copy of this origin.
func (f *folder) loadRecord() error {
	var isRecorded bool
	f.record, isRecorded = f.findRecord(f.at.path)
	dir := f.findWholeCopy(f.at.path)
	if isRecorded || dir == "" {
		return nil
	}

	paths, err := f.tree.MapToWhole()
	if err != nil {
		return err
	}
	f.whole, f.record = f.cutFromWhole(dir, f.at.path, paths)
	return nil
}

// recognizeTarget is loadRecord for a directory that exists.
func (f *folder) recognizeTarget(ctx context.Context) error {
	if f.findWholeCopy(f.at.path) != "" {
		return f.loadRecord()
	}

	r, err := f.recognizeCopy(ctx, f.at.path, f.origin, f.awaitOffered)
	f.record = r.record
	f.isNewRecord = r.isNew
	f.matches = r.matches
	return err
}

// reviewExisting implements saving.Tree.Review. After an error, nothing has changed.
func (f *folder) reviewExisting(ctx context.Context) error {
	if err := f.openEarlier(ctx, f.at.path); err != nil {
		return err
	}
	f.planRevision()

	u, facts, err := f.prepareUpdate(ctx)
	if err != nil {
		return err
	}
	found, err := f.tree.Compare(ctx, f.noted, u)
	if err != nil {
		return err
	}
	visibleExtra := f.listExtraFiles(found)

	hasSavedFiles := found.Equal > 0 || len(u.List(isOtherVersion)) > 0
	isSameDir := f.whole == nil && f.record.IsOf(readOwnBirthTime(f.at.path, f.record))
	if !isSameDir && !hasSavedFiles && !f.hasMostSavedFiles(ctx) { // the user has deleted the copy, and has made another directory
		u.Disown()
		facts = copies.FolderFacts{Consent: facts.Consent, Deletes: facts.Deletes}
	}

	differing := u.List(func(d copies.Decision) bool { return isOtherVersion(d) || d.Reason == copies.IsEdited })
	facts.Differs = len(differing) > 0 || found.Obstacle != nil
	facts.Partial = !facts.Differs && (found.IsAlike || visibleExtra == "")
	switch copies.JudgeFolder(facts) {
	case copies.FolderRefusedForeign:
		return f.refuseForeign(found.Obstacle, differing, visibleExtra)
	case copies.FolderRefusedUnrelated:
		return f.refuse(otherVersionError{"is a copy of an earlier folder of this name, and the new one has almost nothing in common with it"})
	case copies.FolderRefusedUnknown:
		return f.refuse(otherVersionError{otherFolderError("is a copy that this device has not saved, so old files can't be told from edits" + nameExample(differing))})
	}

	if u.Deletes {
		if err := f.planDeletions(ctx); err != nil {
			return err
		}
		f.listExtraFiles(found)
	}
	if err := f.checkOwnShares(f.at.path, f.origin.ID, f.describeChange(u, found, facts)); err != nil {
		return err
	}
	if f.isDryRun() && found.Obstacle != nil {
		f.Meter.Note("warning: not all files could be saved: %s", found.Obstacle)
	}
	if f.isDryRun() {
		return f.endDryRun(f.tree.ListChanges()...)
	}

	f.beginChanges(u, found)
	return nil
}

// hasMostSavedFiles recognizes a copy that has no path in common with the new version, also on a disk without birth times.
func (f *folder) hasMostSavedFiles(ctx context.Context) bool {
	saved := f.record.Versions
	if len(saved) == 0 {
		return false
	}
	root, err := f.at.parent.OpenRoot(f.at.base)
	if err != nil {
		return false
	}
	defer root.Close()

	return saving.MatchesMost(ctx, root, saved, saved.CountSavedFiles())
}

func isOtherVersion(d copies.Decision) bool {
	return d.Reason == copies.IsOutdated || d.Reason == copies.IsUsers
}

// prepareUpdate reads the record of the existing directory, and returns what follows from that alone.
func (f *folder) prepareUpdate(ctx context.Context) (*saving.Update, copies.FolderFacts, error) {
	rules := f.chooseRules(copies.MayUpdate)
	facts := copies.FolderFacts{Consent: rules.Consent, Recorded: true}
	if f.tree.IsUntouched() {
		return saving.NewUpdate(rules, nil, nil), facts, nil
	}

	if err := f.recognizeTarget(ctx); err != nil {
		return nil, facts, err
	}
	facts.Recorded = f.record.Path != ""
	facts.Matches = f.matches

	saved, err := f.listSavedVersions()
	if err != nil {
		return nil, facts, err
	}
	offered, err := f.awaitOffered()
	if err != nil {
		return nil, facts, err
	}

	facts.Kinship = copies.JudgeKinship(saved, offered)
	keepsOutdated := facts.Kinship.KeepsOutdated(rules.Consent)
	rules.KeepsOld = rules.KeepsOld || keepsOutdated

	u := saving.NewUpdate(rules, saved, offered)
	if f.options.Delete {
		if err := f.allowDeletions(ctx, u); err != nil {
			return nil, facts, err
		}
	}
	facts.Deletes = u.Deletes
	f.keepsAll = keepsOutdated && !u.LetsExpire
	return u, facts, nil
}

func (f *folder) listSavedVersions() (copies.Versions, error) {
	saved := f.record.VersionsFor(readOwnBirthTime(f.at.path, f.record))
	if !f.record.IsOld {
		return saved, nil
	}

	noted, err := f.tree.ListNoted(f.noted)
	return saved.WithAttrsOf(noted), err
}

// listExtraFiles sets f.extra, and returns one of the files that is not hidden, or "".
func (f *folder) listExtraFiles(found saving.Comparison) (visible string) {
	f.extra = report.FileList{}
	for local := range found.Extra {
		f.extra.Add(local)
		if !saving.IsHidden(local) {
			visible = cmp.Or(visible, local)
		}
	}
	return visible
}

// beginChanges records the new files before the first one is written, so that after an interruption none counts as an edit.
func (f *folder) beginChanges(u *saving.Update, found saving.Comparison) {
	f.hasBegun = true
	which := "the files that are replaced"
	if u.Deletes {
		which = "the files that may exist nowhere else"
		f.makeRoom(f.at.path, found.MissingBytes)
	}

	if len(u.List(func(d copies.Decision) bool { return d.Action == copies.SetAside })) > 0 { // an interrupted download has no result that says so
		f.Meter.Note("%s go to %s", which, names.Escape(filepath.Join(f.at.typed, disk.OldDir)))
	}
	if !f.tree.IsUntouched() {
		f.putRecord(u.ListVersions(f.keepsAll))
	}
}

// describeChange also sets f.written.
func (f *folder) describeChange(u *saving.Update, found saving.Comparison, facts copies.FolderFacts) change {
	replaced := u.List(func(d copies.Decision) bool { return d.Removes() && d.Reason != copies.IsEqual })
	written := slices.Concat(found.Missing, replaced)
	f.written = slices.DeleteFunc(slices.Clone(written), u.IsRemoved)

	switch {
	case facts.Recorded || facts.Partial:
		return change{written: written, own: u.List(func(d copies.Decision) bool { return d.Removes() && d.Reason == copies.IsEdited })}
	case f.isCopyWithoutFileList(): // edits can't be told from old versions, but all replaced files are set aside
		return change{written: written}
	}
	return change{written: written, own: written}
}

// isCopyWithoutFileList reports whether the target was saved under this name from another publisher, or by an earlier release.
func (f *folder) isCopyWithoutFileList() bool {
	if saved, ok := f.Catalog.SavedHead(f.at.path); ok && saved.Born != readOwnBirthTime(f.at.path, saved) {
		return false
	}
	r, ok, _ := f.Catalog.ByPath(f.at.path) // after an error, the directory counts as the user's
	isSeeded := ok && !r.Own && r.Name == f.origin.Name
	return isSeeded || f.Catalog.CompareWithSaved(f.at.path, f.origin) != catalog.NoCopy
}

// otherFolderError is the reason why a download does not use an existing directory without Force. It matches ErrExists.
type otherFolderError string

func (e otherFolderError) Error() string { return string(e) }

func (e otherFolderError) Is(target error) bool { return target == report.ErrExists }

// otherVersionError is an otherFolderError for a copy that Options.Delete would also update.
type otherVersionError struct{ otherFolderError }

func nameExample(locals []string) string {
	if len(locals) == 0 {
		return ""
	}
	return ", such as " + names.Escape(locals[0])
}

// explainFailure adds what the user can do.
func (f *folder) explainFailure(err error) error {
	err = f.offerOtherName(err, f.at.typed, f.isUpdatableCopy)
	if taken, ok := errors.AsType[*report.ExistsError](err); ok {
		taken.IsCopy = errors.As(err, new(otherVersionError)) && !f.isDirect
	}
	return explainNoSpace(f.at.path, err)
}

func (f *folder) refuseForeign(obstacle error, differing []string, extra string) error {
	switch {
	case obstacle != nil:
		return f.refuse(fmt.Errorf("exists, and is not a copy of this folder: %w", obstacle))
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
	if !ok || f.isDirect || saved.Born != readOwnBirthTime(path, saved) {
		return false
	}
	shares, err := f.findOwnShares(path, f.origin.ID)
	isFrozen := slices.ContainsFunc(shares, func(s ownShare) bool { return s.isFrozen })
	if err != nil || isFrozen {
		return false
	}
	offered, err := f.awaitOffered()
	return err == nil && copies.JudgeKinship(saved.Versions, offered) == copies.KinClose
}

// recordEnd records what beginChanges could not: a new directory, and that modes and times have changed.
func (f *folder) recordEnd() error {
	if u := f.tree.Update; u != nil {
		if len(u.List(copies.Decision.ChangesAttrs)) > 0 {
			f.putRecord(u.ListVersions(f.keepsAll))
		}
		return nil
	}

	offered, err := f.awaitOffered()
	if err != nil {
		return err
	}
	if err := f.loadRecord(); err != nil {
		return err
	}

	keepsAll := copies.JudgeKinship(f.record.Versions, offered).KeepsOutdated(copies.MayUpdate)
	f.putRecord(f.record.Versions.After(copies.Download{Offered: offered, IsNew: true, KeepsAll: keepsAll}))
	return nil
}

func (f *folder) putRecord(versions copies.Versions) {
	record := describeCopy(f.record, f.origin, f.at.path, versions)
	if record.Equal(f.record) && !f.isNewRecord {
		return
	}

	f.record = record
	f.isNewRecord = false
	var err error
	if f.whole != nil {
		err = f.pasteIntoWhole(f.whole, versions)
	} else {
		err = f.Catalog.PutSaved(record)
	}

	if err != nil {
		f.Meter.Note("later downloads will not recognize this copy: %s", names.Escape(err.Error()))
	}
}

// addDifferencesToResult names the files in which the directory differs from the download, and those that were removed.
func (f *folder) addDifferencesToResult(got *Got) {
	for _, local := range f.tree.Update.Edited() {
		got.Edited.Add(local)
	}
	got.Extra = f.extra
	got.Deletes = f.options.Delete && !f.mayLackFiles
	got.DeletesNothing = f.mayLackFiles
	got.Unread = f.tree.Unread.Load()

	removed, keptIn := f.tree.ListRemoved()
	for _, local := range removed {
		got.Removed.Add(local)
	}
	if keptIn != "" {
		got.ExpiringIn = filepath.Join(f.at.path, filepath.FromSlash(keptIn))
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
	isIntact := len(f.tree.Update.Edited()) == 0 && (old.ID == f.origin.ID || f.tree.WasComplete())
	isDownload := ok && !old.Own
	switch {
	case err != nil || !isDownload:
		return err
	case isIntact:
		return f.stopPassingOnOldTerms(f.content, f.at.path)
	}
	return f.stopPassingOn(old)
}

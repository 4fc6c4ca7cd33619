package add

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/internal/system/spelling"
	"github.com/p2pshare/p2pshare/share/internal/transfer/manifest"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Options has the same fields as share.AddOptions, which documents them.
type Options struct {
	Name             string
	Hidden           bool
	Exclude          []string
	DropRestrictions bool
	Scope            report.Scope
	Term             report.Term
	Area             report.Area
	HeldBack         report.Network
	Mirrors          []string
	Note             string
	Watch            bool
	Narrow           bool
	MovedFrom        string
	Lstat            func(path string) (fs.FileInfo, error)
	Progress         func(report.Progress)
	Warn             func(string)
	WarnMessage      func(report.Message)
}

// Add shares the file or directory at path; see Library.Add of package share.
func (ad *Adder) Add(ctx context.Context, path string, o Options) (report.Share, error) {
	o.Lstat = nil
	ad.ReadSpellings(path)
	s, _, err := ad.addPathForUser(ctx, task{path: path, options: o.readExclusionsFor(path), writers: new(writersDeadline)})
	return s, err
}

// ReadSpellings calls Catalog.ReadSpellings for paths that may be relative.
func (ad *Adder) ReadSpellings(paths ...string) {
	absolute := make([]string, len(paths))
	for i, path := range paths {
		absolute[i], _ = filepath.Abs(spelling.Disambiguate(path)) // the job reports the error
	}
	ad.Catalog.ReadSpellings(absolute...)
}

// readExclusionsFor returns o with patterns in place of the paths in Exclude.
func (o Options) readExclusionsFor(path string) Options {
	if dir, err := filepath.Abs(spelling.Disambiguate(path)); err == nil { // the job reports the error
		o.Exclude = disk.ReadProgramExclusions(o.Exclude, dir)
	}
	return o
}

// addPathForUser runs the job for the user. If a comparison finds the files unchanged, unchangedKey is the key
// of their record. Otherwise unchangedKey is 0.
func (ad *Adder) addPathForUser(ctx context.Context, t task) (_ report.Share, unchangedKey catalog.Key, err error) {
	if t.path == "" {
		return report.Share{}, 0, fmt.Errorf("an empty path: %w", report.ErrNotShareable)
	}
	t.path, err = filepath.Abs(spelling.Disambiguate(t.path))
	if err != nil {
		return report.Share{}, 0, err
	}
	if err := t.checkRequest(); err != nil {
		return report.Share{}, 0, err
	}

	typed := t.path
	t.chooseSpelling(ad.Catalog)
	holder, isNameTaken := ad.FindNameHolder(t.path, t.options)
	a, s, err := ad.runWithRetries(ctx, t)
	if err != nil {
		return s, 0, err
	}

	w := &a.warner
	if err := ad.replaceOtherSpellings(s, typed, w); err != nil {
		w.warnf("", "it may still be shared under another path: %v", err)
	}
	if isNameTaken {
		w.warnf("add.name_taken", "the name %s now means %s, and no longer %s; --name gives it another name",
			names.Escape(string(s.Name)), names.Escape(s.Path), names.Escape(holder.Path))
		ad.stopWatching(holder, w)
	}
	ad.scheduleFinishing(s, w)
	how := addition{previous: a.previous, options: a.options, lifted: a.gate.lifted, wasAlone: a.hadNoRelatedShares()}
	ad.warnAndLiftRestriction(ctx, s, how, w)
	ad.restrictRealPlaces(s)
	a.rememberOwnExclusion()
	a.applyExclusionsToOthers(ctx)
	if a.options.Watch || a.previous.Watch != nil {
		ad.Watcher.Reload()
	}

	if a.run == runCompare {
		unchangedKey = a.previous.Key
	}
	return s, unchangedKey, nil
}

// addJob adds a file or directory for the user, scans a watched share, or refreshes a share. It is one run of a task. Its parts
// read and record the files, and the job publishes the result.
type addJob struct {
	adder *Adder
	task
	run      runKind
	limits   *scanLimits // the files that a scan visits; nil: all
	progress *report.Meter

	isDir    bool
	previous catalog.Record // the share to replace; its Key is 0 if there is none
	dormant  catalog.Record // the last pin of path, if the run resumes it; otherwise its Key is 0
	doubts   *backupDoubts  // nil unless the job makes a version of a pin
	// known has the records of path that were read just before a run that only compares. Otherwise it is nil.
	known *catalog.PathRecords
	// watch is the record of a watched share, or nil if the share is not watched.
	watch *catalog.WatchRecord

	// Each part uses only parts above it; see parts.go.
	warner        warner
	home          dataDirGuard
	filter        filter
	gate          gate
	previousFiles previousFiles
	hasher        hasher
	recorder      recorder
	patcher       patcher
	walk          treeWalk
	lister        lister

	unchanged       bool // true if the shared files have not changed
	problemsChanged bool // true if only the list of problems has changed
}

// newJob returns a job for one run of t.
func (ad *Adder) newJob(t task, kind runKind, progress *report.Meter) *addJob {
	return &addJob{
		adder:    ad,
		task:     t,
		run:      kind,
		progress: progress,
		warner:   warner{progress: progress, sendMessage: t.options.WarnMessage, sendText: t.options.Warn, remembers: kind != runAnew},
	}
}

// readAndShare reads the file or directory at a.path, and shares it in place of the previous share of this path.
func (a *addJob) readAndShare(ctx context.Context) (report.Share, error) {
	if a.options.Watch {
		a.watch = &catalog.WatchRecord{Scanned: time.Now().UnixNano()}
	}

	s, info, home, err := a.adder.checkAndDescribeShare(&a.task)
	if err != nil {
		return report.Share{}, err
	}
	a.home = home
	if err := a.loadAndCheckPreviousShare(info); err != nil {
		return report.Share{}, err
	}
	if err := a.loadPinRecords(); err != nil {
		return report.Share{}, err
	}

	if a.updatedKey != 0 {
		s.SuspendedBy = a.previous.SuspendedBy
	}

	a.isDir = info.IsDir()
	if err := a.loadRules(); err != nil {
		return report.Share{}, err
	}
	s.Term = a.adder.Access.Terms.Now().ContinueTerm(a.previous, s.Term)
	if a.options.Narrow {
		why, err := a.gate.findPathRestriction(a.path)
		if err != nil {
			return report.Share{}, err
		}
		if why != nil {
			a.gate.refuseRestrictedEntry(a.path, why)
			return report.Share{}, a.gate.refusal()
		}
	}

	if a.watch != nil {
		a.watch.Disk = catalog.MarkDisk(a.path, info)
	}
	if info.IsDir() {
		end, err := acquireReadSlot(ctx, a.reading, manyBytes)
		if err != nil {
			return report.Share{}, err
		}
		defer end()
	}

	if a.owner.Kind == report.OwnerPin && !a.adder.Files.IsTemporary(a.path) {
		a.patcher = a.beginPatching()
		defer a.patcher.backup.Close()
	}

	if a.isDir && a.adder.Files.IsTemporary(a.path) {
		a.patcher.sealedID, a.patcher.unstaged = a.adder.DescribeSealed(a.path)
	}

	a.buildParts()
	if a.watch != nil {
		a.watch.HowAdded = a.describeOptions()
	}

	if a.limits != nil {
		return a.publishChangedFiles(ctx, s)
	}
	if a.run == runCompare {
		return a.republishUnchanged(ctx, s, info)
	}
	return a.hashAndPublish(ctx, s, info)
}

// checkAndDescribeShare returns the share without its content ID and size. It returns an error if the path can't be
// shared.
func (ad *Adder) checkAndDescribeShare(t *task) (s report.Share, info fs.FileInfo, home dataDirGuard, err error) {
	s = report.Share{
		Path:     t.path,
		Owner:    t.owner,
		Kind:     names.KindFile,
		Files:    1,
		State:    report.StateShared,
		Scope:    t.options.Scope,
		Added:    time.Now().UTC().Truncate(time.Second),
		Mirrors:  t.options.Mirrors,
		Watched:  t.options.Watch,
		HeldBack: t.options.HeldBack,
		Term:     t.options.Term,
		Area:     t.options.Area,
	}
	s.Area = ad.Access.Terms.Now().SettleArea(s)

	s.Name, err = names.ParseName(cmp.Or(t.options.Name, filepath.Base(t.path)))
	if err != nil {
		return s, nil, home, err
	}
	s.Note, err = manifest.ParseNote(t.options.Note)
	if err != nil {
		return s, nil, home, err
	}

	lstat := disk.Lstat
	if t.options.Lstat != nil {
		lstat = t.options.Lstat
	}
	info, err = lstat(t.path)
	plain := err == nil && osfile.IsRegular(info)
	if !plain {
		info, err = disk.Stat(t.path)
		if err != nil {
			return s, nil, home, err
		}
	}
	if !info.IsDir() && !osfile.IsRegular(info) {
		return s, nil, home, fmt.Errorf("it is %s: %w", disk.DescribeMode(info.Mode()), report.ErrNotShareable)
	}

	if info.IsDir() {
		s.Kind = names.KindDir
		s.Files = 0
	}
	s.Private = disk.IsPrivateFile(info)
	s.Executable = disk.IsExecutableFile(info)

	if err := names.CheckMirrors(s.Kind, t.options.Mirrors); err != nil {
		return s, nil, home, err
	}
	home, err = ad.dataDirs.refuseDataDir(t.path, plain)
	return s, info, home, err
}

func (a *addJob) loadAndCheckPreviousShare(info fs.FileInfo) (err error) {
	if a.run != runCompare { // otherwise republishOrRehash has just read the previous share
		a.previous, _, err = a.adder.Catalog.ByOwner(a.owner, a.path)
	}
	if !a.movedID.IsZero() && a.previous.Key != 0 {
		return catalog.ErrReplaced
	}
	if err != nil || a.updatedKey == 0 {
		return err
	}

	optionsMayBeOutdated := a.seq != 0 && a.previous.Seq != a.seq
	if a.previous.Key != a.updatedKey || optionsMayBeOutdated {
		return catalog.ErrReplaced
	}
	return a.adder.Catalog.CheckAway(a.previous, info)
}

// hashAndPublish hashes the files that the catalog does not know, and publishes the share.
func (a *addJob) hashAndPublish(ctx context.Context, s report.Share, info fs.FileInfo) (report.Share, error) {
	old := a.previous
	var err error
	switch {
	case !a.isDir: // a single file needs no key yet, because it is recorded together with its share
	case a.dormant.Kind == names.KindDir, a.run == runRevise && a.owner.IsZero() && old.Kind == names.KindDir:
		var stop func()
		stop, err = a.recorder.beginDiff()
		defer stop()
	default:
		err = a.recorder.beginKey()
	}
	if err != nil {
		return report.Share{}, err
	}

	defer a.lister.discardListings()
	err = a.hashContent(ctx, &s, info)
	if err == nil {
		err = cmp.Or(ctx.Err(), a.checkMovedSharePublishable(s)) // the hashing of small files does not check whether ctx has ended
	}

	updatesDir := a.updatedKey != 0 && a.isDir
	isSameContent := s.ID == old.ID && s.Attrs == old.Attrs && slices.Equal(s.Unfinished, old.Unfinished)
	hasNewRecords := a.hasher.hashedFiles.Load()+a.hasher.movedFiles.Load() != 0
	if err == nil && updatesDir && isSameContent && !hasNewRecords {
		// All changed files are unreadable at the moment, so keep the previous share.
		if err := a.removeNewKey(); err != nil {
			return report.Share{}, err
		}
		return a.keepPreviousShare(s)
	}

	if a.editedUnlisted && s.ID != old.ID {
		s.Scope.Unlisted = true
		s.Mirrors = nil // remove the mirrors, because they have the previous content
	}
	switch {
	case err != nil:
	case a.recorder.diff == nil:
		err = a.publishUnderNewKey(s)
	case a.dormant.Key != 0:
		err = a.publishOverDormant(s)
	default:
		s, err = a.publishDiff(s)
	}
	if err != nil {
		a.lister.discardListings()
		return report.Share{}, errors.Join(err, a.removeNewKey(), a.adder.Publisher.DropListing(s))
	}

	if a.patcher.backup != nil {
		a.patcher.backup.KeepCopies()
		a.adder.removeCopiesOf(old)
	}
	if a.dormant.Key != 0 && a.recorder.diff == nil {
		a.adder.RemoveDormant(a.dormant) // after an error, it goes when the new record becomes dormant
	}
	if a.walk.hasTakenOut {
		if err := a.adder.Catalog.RevokeVersions(old); err != nil {
			a.warner.warnf("", "other devices may still seed the files that are left out now: %v", err)
		}
	}
	if old.Key != 0 && old.Name != "" && old.Name != s.Name {
		a.warner.warnf("add.renamed", "its previous name %s is no longer shared", names.Escape(string(old.Name)))
	}
	a.progress.Flush()
	return s, nil
}

func (a *addJob) publishUnderNewKey(s report.Share) error {
	if a.isDir {
		if err := a.filter.storeMoreInherited(a.recorder.key); err != nil {
			return err
		}
	}

	r := a.describeRecord(s, a.recorder.key)
	r.Instead = a.updatedKey
	r.InsteadSeq = a.seq
	return a.adder.Publisher.Publish(a.previous, r, a.recorder.batch...)
}

func (a *addJob) describeRecord(s report.Share, key catalog.Key) catalog.Record {
	return catalog.Record{Share: s, Watch: a.watch, How: a.optionsToRecord(s), Patched: a.patcher.patched, Key: key}
}

// removeNewKey removes what the job has recorded for a share that it does not publish.
func (a *addJob) removeNewKey() error {
	if a.recorder.key == 0 {
		return nil
	}
	return a.adder.Remove(a.recorder.key)
}

// hashContent hashes the file or directory at a.path, and sets the content ID and the size of s.
func (a *addJob) hashContent(ctx context.Context, s *report.Share, info fs.FileInfo) (err error) {
	if s.Kind == names.KindDir {
		a.warner.problems.First = slices.Clone(a.leftOut.First)
		a.warner.problems.Count = a.leftOut.Count
		err = a.lister.hashDir(ctx, s)
		s.Problems = a.warner.problems.First
		s.ProblemCount = a.warner.problems.Count
	} else {
		a.progress.Expect(info.Size())
		hashFile := a.recordSingleFile
		if a.patcher.backup != nil {
			hashFile = a.hashFileForPin
		}
		err = hashFile(ctx, s, info)
	}
	s.Unfinished = a.listUnfinished()
	return cmp.Or(a.gate.refusal(), err)
}

// recordSingleFile hashes and records the single file at a.path, and sets its version in s.
func (a *addJob) recordSingleFile(ctx context.Context, s *report.Share, info fs.FileInfo) error {
	h, err := a.hasher.hashSingleFile(ctx, info)
	if err != nil {
		return err
	}
	setFileVersion(s, h.Record, info)
	return a.recorder.addToBatch(h)
}

// keepPreviousShare ends a scan that has found no changed file, and returns the previous share. If the scan has found other
// problems, disks or ignore files than before, keepPreviousShare saves them in the share's record.
func (a *addJob) keepPreviousShare(s report.Share) (report.Share, error) {
	a.unchanged = true
	a.progress.Flush()

	old := a.previous
	if err := a.filter.storeMoreInherited(old.Key); err != nil {
		return report.Share{}, err
	}

	a.problemsChanged = !slices.Equal(old.Problems, s.Problems) || old.ProblemCount != s.ProblemCount
	watched := a.watch != nil && old.Watch != nil // false if this is the refresh of a share that is not watched
	isRecordCurrent := !a.problemsChanged && !a.gate.isFirstRefreshAfterUpgrade() && a.walk.hasRecordedWalk(old.HowAdded())
	if isRecordCurrent && (!watched || hasSameSurroundings(old.Watch, a.watch)) {
		return old.Share, nil
	}

	var now report.Share // returned instead of old.Share, because the scope may have changed during the scan
	err := a.adder.Catalog.Amend(old.Key, func(r *catalog.Record) {
		if r.ID != old.ID || r.Attrs != old.Attrs {
			return
		}
		r.Problems = s.Problems
		r.ProblemCount = s.ProblemCount
		if how := r.HowAdded(); how != nil {
			how.ByPlace = true
			a.walk.recordWalk(how)
		}
		if watched && r.Watch != nil {
			r.Watch.Disk = a.watch.Disk
			r.Watch.Mounts = a.watch.Mounts
			r.Watch.MountIDs = a.watch.MountIDs
			r.Watch.Ignores = a.watch.Ignores
		}
		now = r.Share
	})
	if err != nil || now.ID.IsZero() {
		return report.Share{}, cmp.Or(err, catalog.ErrReplaced)
	}

	a.adder.Publisher.NotifyChange()
	return now, nil
}

// hasSameSurroundings reports whether two scans have found the same disks and ignore files.
func hasSameSurroundings(a, b *catalog.WatchRecord) bool {
	hasSameDisks := a.Disk == b.Disk && slices.Equal(a.Mounts, b.Mounts) && maps.Equal(a.MountIDs, b.MountIDs)
	return hasSameDisks && maps.Equal(a.Ignores, b.Ignores)
}

package synced

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/shares/inuse"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/losses"
	"github.com/p2pshare/p2pshare/share/internal/store/placing"
	"github.com/p2pshare/p2pshare/share/internal/store/saving"
	"github.com/p2pshare/p2pshare/share/internal/synced/excludes"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/modes"
	"github.com/p2pshare/p2pshare/share/internal/synced/problems"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// updater makes the disk like the index, and remembers what is left of that.
type updater struct {
	site
	store    *store
	board    *board
	holdings *holdings
	exchange *exchange
	schedule *schedule
	guard    *lossGuard
	disk     *localDisk
	served   *servedFiles
	unread   *unreadFiles
	old      *oldVersions

	downloads        *jobList
	backlog          backlog
	deferred         map[names.Path]bool // the new directories that the last update has not created; see newdirs.go
	missing          int64               // number of changes that are not on the disk
	unapplied        *report.Problems
	unmadeLinks      map[string]report.Problem // by local path: the links that this disk can't have; they do not count as missing
	successorless    []string                  // see update.succeeded
	firstUnavailable names.Path                // of the files that no device can send now; empty: there is none
}

// update is one round of changes on the disk.
type update struct {
	*updater
	placing.Batch
	state *state.Folder
	rules *disk.Rules

	paths  map[*placing.Target]names.Path
	usable map[names.Path]bool   // directories: true if it is on the disk as the last scan has found it
	listed map[string]listedDir  // by local path
	taken  map[string]names.Path // by nameKey: the entries of the directories that get new ones

	restoredFiles doubts              // they differ from a restored backup, and wait for the user's answer
	unavailable   map[names.Path]bool // no device that is online has their content
	tooLarge      map[names.Path]bool
	unjudged      map[names.Path]bool       // changes that wait because an ignore file can't be read
	stranded      map[content.ID]names.Path // a device that lacks these contents has put them at paths that are excluded here
	reusable      map[content.ID]string     // see oldVersions.findReusable
	succeeded     []string                  // local paths of the deleted files that wait for their successors

	shared     []catalog.HashedFile // saved files that are not in the catalog yet
	dropped    map[string]bool      // absolute paths of the files that were moved away
	done       int64                // number of changes that were made
	fetches    bool                 // the files are downloaded, and not renamed
	defersDirs bool                 // see deferDir
	again      bool                 // an ignore file has changed, so that other files may be wanted now

	linksOfUpdate
	arrivals losses.Arrivals // of the files that the update removes
}

func (up *updater) newUpdate(root *os.Root) *update {
	u := &update{updater: up, state: up.store.state, rules: up.disk.newRules(root, func(report.Problem) {}), paths: map[*placing.Target]names.Path{},
		usable: map[names.Path]bool{".": true}, listed: map[string]listedDir{}, unavailable: map[names.Path]bool{}, tooLarge: map[names.Path]bool{}, dropped: map[string]bool{},
		unjudged: map[names.Path]bool{}}
	u.hasNoLinks = sync.OnceValue(func() bool { return hasNoLinks(root) })
	u.listLinkedIgnoreFiles = sync.OnceValue(up.store.listLinkedIgnoreFiles)
	u.Batch = placing.Batch{Archive: *up.old.open(root), Now: time.Now(), ModeOfDir: up.store.chooseDirMode,
		Intend: u.intendMoves, Saved: u.recordSaved, Flush: u.endIntents, Prepare: u.prepareReplacement}
	return u
}

// applyIndex carries out the changes of other devices, and starts the downloads for them. Those that are not on the disk afterwards
// are counted in up.missing, and are tried again later.
func (up *updater) applyIndex(ctx context.Context, root *os.Root) error {
	u := up.newUpdate(root)
	d := up.downloads
	if len(d.failed) > 0 && !time.Now().Before(d.retryAt) && (up.backlog.known == nil || len(d.failed) < DownloadsMax) { // or some would never be tried
		clear(d.failed)
		clear(d.problems)
	}
	u.restoredFiles = u.findRestoredFiles()
	up.deferred = map[names.Path]bool{}
	gone, wanted := u.findDifferences()
	u.cancelOutdated(wanted)
	var err error
	if len(gone)+len(wanted) > 0 {
		up.board.showBusy()
		gone, wanted, err = u.carryOut(ctx, gone, wanted)
	}
	up.missing = int64(len(gone)+len(wanted)+len(u.unjudged)) - u.done
	up.guard.noteRestoredFiles(u.restoredFiles)
	up.backlog.restUntil = time.Now().Add(time.Duration(up.missing) * restPerFile)
	up.unapplied = &u.Problems
	up.unmadeLinks = u.refusedLinks
	up.successorless = u.succeeded
	up.firstUnavailable = ""
	for p := range u.unavailable {
		up.firstUnavailable = min(cmp.Or(up.firstUnavailable, p), p)
	}
	up.schedule.noteApplied(u.done > 0)
	if err == nil {
		u.cleanStaging(wanted)
		u.again = u.recoverOrGiveUpMissing(ctx, wanted) || u.again
		err = up.store.saveState(root)
	}
	up.board.listLost()
	if u.again {
		up.schedule.applyNow()
	} else if err != nil || up.missing > 0 {
		up.schedule.applyAfterPause(time.Now(), up.chooseRetryRest())
	}
	return err
}

// findDifferences returns the paths that must be removed, children first, and those that must be saved, parents first. It leaves
// out what is excluded on this device.
func (u *update) findDifferences() (gone, wanted []names.Path) {
	var excluded []names.Path
	u.stranded = map[content.ID]names.Path{}
	u.refusedLinks = map[string]report.Problem{}
	for p := range u.state.Differing() {
		v := u.state.Get(p)
		was := u.state.Here.Get(p)
		if p == state.FolderEntry {
			if v.ID == index.Dir && u.hasOtherMode(v, was) {
				wanted = append(wanted, p)
			}
			continue
		}
		switch {
		case v.ID.IsZero() || (v.ID == was.ID && !u.hasOtherMode(v, was) && !state.LacksTime(v, was)):
		case u.isIncluded(p, v.ID):
			if !index.IsLink(v.ID) || u.admitLink(p) {
				wanted = append(wanted, p)
			}
		case v.ID != was.ID:
			if v.Cause != "" && v.Size > 0 {
				u.stranded[v.ID] = p
			}
			if !u.isInMissingExcludedDir(p) {
				excluded = append(excluded, p)
			}
		}
		if (v.ID.IsZero() || (!was.ID.IsZero() && !index.IsSameKind(v.ID, was.ID))) && u.isIncluded(p, was.ID) {
			gone = append(gone, p)
		}
	}
	u.holdings.noteExcluded(excluded)
	slices.Sort(wanted)
	slices.Sort(gone)
	slices.Reverse(gone)
	return gone, wanted
}

// mustWait reports whether an entry can't be changed now, because the user's own change is not entered yet, or the user is asked.
func (u *update) mustWait(p names.Path) bool {
	asked := u.guard.holds(p)
	_, restored := u.restoredFiles[p]
	return (asked && u.state.Get(p).ID == u.state.Here.Get(p).ID) || restored || u.unread.readings.Has(u.state.FindLocalPath(p))
}

// carryOut renames directories, and then saves and removes entries. It returns the differences that the renames have left.
func (u *update) carryOut(ctx context.Context, gone, wanted []names.Path) (_, _ []names.Path, err error) {
	if err := u.Open(); err != nil {
		return gone, wanted, err
	}
	defer u.Close()
	defer func() { err = cmp.Or(u.recordRemovalsAndSave(context.WithoutCancel(ctx)), err) }()
	for _, p := range gone {
		u.carryTakenRights(move{from: p, to: u.state.Get(p).Next})
	}
	u.rememberArrivals(gone)
	renamed, err := u.renameDirs(ctx, gone, wanted)
	if renamed {
		u.rules = u.disk.newRules(u.Root, func(report.Problem) {})
	}
	if renamed || u.done > 0 {
		u.done = 0
		gone, wanted = u.findDifferences()
	}
	if err == nil {
		err = u.saveAndRemoveEntries(ctx, gone, wanted)
	}
	return gone, wanted, err
}

// saveAndRemoveEntries saves the wanted entries or starts their downloads, and then removes the entries in gone. Two kinds of
// entries are removed first: those that are in the way, and those that are renamed.
func (u *update) saveAndRemoveEntries(ctx context.Context, gone, wanted []names.Path) error {
	unclaimed := slices.DeleteFunc(slices.Clone(wanted), func(p names.Path) bool { return u.downloads.has(p, u.state.Get(p).ID) })
	first, last := u.splitRemovals(slices.DeleteFunc(slices.Clone(gone), u.leavesWithItsDir), unclaimed)
	if err := u.removeEntries(ctx, first, awaitedFiles{}); err != nil && ctx.Err() == nil {
		return err
	}
	unclaimed, postponed := u.postponeSurplus(unclaimed)
	placingCtx := ctx
	if len(u.Leaving) > 0 { // renamed files are among the old versions now, and must not stay there if the user stops syncing
		placingCtx = context.WithoutCancel(ctx)
	}
	if err := cmp.Or(u.saveLocalEntries(placingCtx, unclaimed), ctx.Err()); err != nil {
		return err
	}
	u.passOnParts(wanted)
	if err := u.startDownloads(ctx, postponed); err != nil {
		return err
	}
	if err := u.createUnbuiltDirs(ctx, postponed); err != nil {
		return err
	}
	if len(last) > 0 {
		if err := u.removeEntries(ctx, last, collectAwaited(u.state, wanted)); err != nil {
			return err
		}
	}
	return u.makeLinks(ctx, wanted)
}

// saveLocalEntries creates directories, changes modes and renames files. It leaves the files that need a download in u.Targets.
func (u *update) saveLocalEntries(ctx context.Context, wanted []names.Path) error {
	u.collectTakenNames(wanted)
	u.defersDirs = true
	for _, p := range wanted {
		if index.IsLink(u.state.Get(p).ID) { // see makeLinks
			continue
		}
		local := u.state.FindLocalPath(p)
		if p == state.FolderEntry {
			local = "."
		}
		if err := cmp.Or(ctx.Err(), u.collectProblem(local, u.applyOrQueueEntry(ctx, p))); err != nil {
			return err
		}
	}
	slices.SortStableFunc(u.Targets, func(a, b *placing.Target) int { return cmp.Compare(a.Entry.Size, b.Entry.Size) })
	steps := []func(context.Context) error{
		u.findReusableOldVersions, u.createDirsForRenames, u.fsyncAndSaveState, u.MoveLocal, u.restoreOldVersions, u.fsyncAndSaveState,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// errLater is the result for an entry that waits for another one, whose problem is reported.
var errLater = errors.New("it waits for another change")

// collectProblem records the error of one entry as a problem, so that the update continues. It returns only errors that concern
// all files. If the user has changed the entry, it schedules a scan of the entry.
func (u *update) collectProblem(local string, err error) (fatal error) {
	switch err = explainEntryError(u.Root, local, err); {
	case err == nil:
	case errors.Is(err, errLater):
		for dir := path.Dir(local); dir != "."; dir = path.Dir(dir) {
			if above, has := u.unread.problems[dir]; has && (problems.IsLink(above) || !problems.HoldsBackChange(above)) {
				u.Problems.Add(problems.DescribeBlocked(local, above))
			}
		}
	case errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, syscall.EROFS):
		return err
	default:
		u.Problems.Add(problems.Describe(local, err))
		if err == problems.ErrUnscanned {
			u.schedule.scanPath(local, true)
		}
	}
	return nil
}

// explainEntryError returns the error of one entry in words for the user.
func explainEntryError(root *os.Root, local string, err error) error {
	switch {
	case err == nil || errors.Is(err, errLater) || errors.Is(err, inuse.ErrInUse) || errors.Is(err, saving.ErrModeStays):
		return err
	case errors.Is(err, placing.ErrBusy) || errors.Is(err, fs.ErrExist) || errors.Is(err, problems.ErrUnscanned):
		return problems.ErrUnscanned
	case errors.Is(disk.NoSpace(err), report.ErrNoSpace):
		return problems.ErrTooLarge
	}
	return saving.Explain(local, cmp.Or(saving.CheckParentLinks(root, local), err))
}

// isDirIntact reports whether a directory is on the disk, and was not replaced by a link or a mount point. Nothing may be changed
// through a link or on another disk.
func (u *update) isDirIntact(dir names.Path) bool {
	usable, known := u.usable[dir]
	if known {
		return usable
	}
	if u.state.Here.Get(dir).ID == index.Dir && u.isDirIntact(index.Parent(dir)) {
		local := u.state.FindLocalPath(dir)
		info, err := disk.InParent(u.Root, local, (*os.Root).Lstat)
		usable = err == nil && info.IsDir() && !u.unread.isMountPoint(local)
		if !usable {
			u.schedule.scanPath(local, false)
		}
	}
	u.usable[dir] = usable
	return usable
}

// checkReplaceable returns a file that is about to be replaced or removed, or nil if it is missing. It returns an error
// unless the file is as the last scan has found it, and no program uses it.
func (u *update) checkReplaceable(ctx context.Context, local string, was state.LocalFile) (*placing.Source, error) {
	if was.ID.IsZero() && ((u.fetches && !u.mayHaveLogs(local)) || u.listParent(local).empty) {
		return nil, nil // placing a file never overwrites one
	}
	info, err := disk.LstatIn(u.Root, local)
	if err == nil || u.mayHaveLogs(local) {
		if err := inuse.CheckReadyToReplace(u.Root, local); err != nil {
			return nil, err
		}
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, saving.Explain(local, err)
	}
	s := &placing.Source{Path: local, At: local, ID: was.ID, Found: disk.IdentityOf(info)}
	if was.Own || u.stranded[was.ID] != "" {
		s.Origin = catalog.Users
	}
	switch judgeOccupant(was, s.Found, osfile.IsRegular(info)) {
	case occupantIsUnknown, occupantHasChanged:
		return nil, problems.ErrUnscanned
	case occupantNeedsReading:
		now, err := u.hashFile(ctx, u.Root, local)
		s.Read = time.Now()
		if err != nil || now.Record.ID != was.ID {
			return nil, problems.ErrUnscanned
		}
	}
	return s, nil
}

// applyOrQueueEntry creates a directory or changes the mode of a file at once. A file with new content is added to u.Targets.
func (u *update) applyOrQueueEntry(ctx context.Context, p names.Path) error {
	if p == state.FolderEntry {
		return u.changeMode(p, ".")
	}
	if _, restored := u.restoredFiles[p]; restored || !u.isDirIntact(index.Parent(p)) || !u.reserveName(p) {
		return errLater
	}
	v := u.state.Get(p)
	local := u.state.FindLocalPath(p)
	was := u.state.Here.Get(p)
	if was != (state.LocalFile{}) && u.deferred[index.Parent(p)] { // a record needs one of its directory
		if err := u.createDeferredDir(ctx, index.Parent(p)); err != nil || !u.isDirIntact(index.Parent(p)) {
			return cmp.Or(err, errLater)
		}
	}
	switch {
	case v.ID == was.ID:
		return u.changeAttrs(p, local)
	case v.ID == index.Dir && was.ID.IsZero():
		if u.deferDir(p, local) {
			return nil
		}
		return u.createDir(ctx, p, local, v)
	}
	t, err := u.prepareTarget(ctx, p, local)
	if err == nil {
		u.Targets = append(u.Targets, t)
	}
	return err
}

// prepareTarget checks that the file at p can be saved now, and returns its target.
func (u *update) prepareTarget(ctx context.Context, p names.Path, local string) (*placing.Target, error) {
	v := u.state.Get(p)
	was := u.state.Here.Get(p)
	isInTheWay := v.ID == index.Dir || was.ID == index.Dir || index.IsLink(was.ID) // it could not be removed
	if !u.isDirIntact(index.Parent(p)) || u.mustWait(p) || u.awaitsOtherRules(p) || isInTheWay {
		return nil, errLater
	}
	s, err := u.checkReplaceable(ctx, local, was)
	if err != nil {
		return nil, err
	}
	if s != nil {
		u.Leaving[local] = s
	}
	t := u.newTarget(p, local, v, was.ID)
	u.paths[t] = p
	return t, nil
}

// newTarget describes the version v of a file, which follows the content here.
func (u *update) newTarget(p names.Path, local string, v index.Version, here content.ID) *placing.Target {
	return &placing.Target{
		Local:    local,
		Entry:    names.Entry{Path: names.Path(local), Kind: names.KindFile, ID: v.ID, Size: v.Size, Executable: v.IsExecutable()},
		Attrs:    disk.Attrs{Path: p, Mtime: v.Time, Mode: modes.OfVersion(v)},
		ReadOnly: u.disk.system.HasModes() && v.Mode&0o200 == 0,
		Chosen:   v.Cause == index.ByUndo || v.Cause == index.ByKeep,
		Witness:  readWitness(p, v, here),
	}
}

func (u *update) createDir(ctx context.Context, p names.Path, local string, v index.Version) error {
	if u.state.Here.Get(p).Name != "" { // see reserveName
		if err := u.fsyncAndSaveState(ctx); err != nil {
			return err
		}
	}
	if err := disk.Mkdir(u.Root, local, modes.OfVersion(v)); err != nil {
		return err
	}
	u.MarkChanged(local)
	info, err := disk.InParent(u.Root, local, (*os.Root).Lstat)
	if err != nil {
		return err
	}
	u.recordDir(p, local, v, info)
	return nil
}

func (u *update) recordDir(p names.Path, local string, v index.Version, info fs.FileInfo) {
	now := state.LocalFile{ID: index.Dir, Identity: u.identifyDir(local, info), Name: u.state.Here.Get(p).Name}
	u.store.setLocalFile(p, state.WithModes(now, v, info.Mode()))
	delete(u.usable, p)
	u.countDone(local)
}

func (u *update) countDone(local string) {
	u.board.noteOwnWrite(local)
	u.done++
	if excludes.IsIgnoreFile(local) {
		u.again = true
		u.schedule.scanPath(path.Dir(local), false)
	}
}

// recordSaved implements placing.Batch.Saved.
func (u *update) recordSaved(t *placing.Target, outboard *content.Outboard, origin catalog.Origin) {
	p := u.paths[t]
	absolute := u.makeAbsolute(t.Local)
	now := state.LocalFile{ID: t.Entry.ID, Identity: t.Identity, Name: u.state.Here.Get(p).Name, Own: origin != catalog.Written}
	now.Arrived = u.findArrival(p, now.ID)
	u.store.setLocalFile(p, state.WithModes(now, u.state.Get(p), t.Mode))
	u.shared = append(u.shared, catalog.HashedFile{Path: absolute, Record: catalog.FileRecord{ID: t.Entry.ID, Identity: t.Identity}, Outboard: outboard})
	delete(u.dropped, absolute)
	if u.fetches && u.Leaving[t.Local] == nil {
		u.guard.noteDownloaded(p)
	}
	u.countDone(t.Local)
}

// fsyncAndSaveState waits until the changes are on the disk, and then records them. In the other order, a power failure
// could leave a record without its file, which would look like a deletion.
func (u *update) fsyncAndSaveState(ctx context.Context) error {
	u.recordMovedAway()
	if err := u.SyncDirs(); err != nil {
		return err
	}
	shared := u.shared
	u.shared = nil
	for batch := range slices.Chunk(shared, placing.GroupMax) {
		if err := u.served.shareFiles(ctx, batch); err != nil {
			u.served.verified = false
			u.schedule.scanAll()
			return cmp.Or(u.store.saveState(u.Root), err)
		}
	}
	return u.store.saveState(u.Root)
}

// recordMovedAway records the files that were moved away and are not replaced yet. A moved file must never be stored with both
// of its paths. If the user moved it back after a crash, that would look like a deletion at the new path and no change at the old one.
func (u *update) recordMovedAway() {
	if len(u.Leaving) == 0 {
		return
	}
	for t, p := range u.paths {
		if s := u.Leaving[t.Local]; s == nil || t.Identity != (disk.Identity{}) {
			continue
		} else if s.At != s.Path {
			u.store.setLocalFile(p, state.LocalFile{Name: u.state.Here.Get(p).Name})
			u.dropped[u.makeAbsolute(t.Local)] = true
		} else if s.Edited {
			u.schedule.scanPath(t.Local, true)
		}
	}
}

// recordRemovalsAndSave is like fsyncAndSaveState, but also removes the files that were moved away from the catalog. That
// comes last, because a renamed file needs the hash tree that is stored under its old path.
func (u *update) recordRemovalsAndSave(ctx context.Context) error {
	err := u.endIntents(ctx)
	u.old.changed = true
	for _, s := range u.Leaving {
		if s.At != s.Path {
			delete(u.old.searched, s.ID)
		}
		if placing.IsOwn(s.At) {
			u.board.kept.NoteAdded()
		}
	}
	for batch := range slices.Chunk(slices.Sorted(maps.Keys(u.dropped)), catalog.BatchMax) {
		err = cmp.Or(err, disk.NoSpace(u.syncer.Catalog.ChangeSynced(u.served.key, nil, batch)))
	}
	return err
}

package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/inuse"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/internal/placing"
	"github.com/p2pshare/p2pshare/share/internal/saving"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Update changes a followed directory to a version of its publisher. It compares three versions of each file:
// the one that was last saved in the directory, the one that is there now, and the publisher's current one.
type Update struct {
	placing.Batch
	Catalog *catalog.Catalog
	Record  *catalog.Followed
	Tree    *saving.Tree // the publisher's version, as Survey returns it
	Listing *listing.File
	System  disk.System // rules for file names in Root
	Who     string      // the publisher's name; it is added to the file name of a new version that is saved beside a file that the user has edited
	Meter   *report.Meter
	Attrs   content.ID // the publisher's attributes; zero: unknown
	Since   int64      // see report.Manifest.Since
	Modes   modeChanges
	// Key is the new share that records the files, so that other peers can download them from here; 0: none.
	// Earlier is the last download of the directory, if it was not followed yet; 0: there was none.
	Key, Earlier catalog.Key
	// Changed is set if the last update was complete: then Listing and Tree have only the files that the publisher has
	// changed since, and all others stay as they are.
	Changed *VersionDiff
	// Shared has the saved files, with their absolute paths, if Changed is set.
	Shared []catalog.HashedFile

	written map[string]*catalog.FollowedFile // the files as this peer last wrote them, by local path
	isFile  map[string]bool                  // local paths at which the publisher has a file
	modes   map[string]fs.FileMode           // the publisher's directories by local path, each with the mode to use if it must be created here
	ids     map[content.ID]bool              // contents of the publisher's files
	had     int                              // number of files that the last update has left
	has     int                              // number of the publisher's files
	gone    []*placing.Source                // files that the publisher no longer has, and that were not edited here

	// beside has the publisher's versions that were saved beside edited files, by the paths of these.
	beside map[string][]*catalog.FollowedFile

	departures placing.Departures
	leftovers  []leftover

	slow         *slowLink                // nil: the update never gives way; see slow.go
	arrived      map[*placing.Target]bool // those that slow downloads have completed
	isUnfinished bool                     // large files are left to a later update

	diskModes placing.DiskModes
	batch     recordBatch
}

// Run updates the directory. If single files can't be updated, it lists them in Problems and updates all
// others. If the user has to decide whether files may be removed, Run keeps these files, saves the new and changed
// ones, and returns a *Question.
//
// A crash at any moment loses nothing. Before a file is replaced, its record names the new content. Files
// that are replaced or removed are moved to [disk.OldDir].
func (u *Update) Run(ctx context.Context) error {
	u.Old, u.Saved, u.Flush = &u.Record.OldVersions, u.recordSaved, u.flushBatch
	u.Prepare = u.removeDatabaseLogs
	u.ModeOfDir = func(dir string) fs.FileMode { return u.modes[dir] }
	if err := u.Open(); err != nil {
		return err
	}
	defer u.Close()
	if err := u.loadVersionsAndPlanRemovals(ctx); err != nil {
		return err
	}
	removed := slices.Clone(u.gone)
	asked, err := u.holdBackLosses(ctx)
	if err != nil {
		return err
	}
	u.Record.Unfinished, u.Record.Since = true, u.Since
	if err := u.Catalog.PutFollowed(u.Record); err != nil {
		return err
	}
	for _, s := range u.gone { // the publisher may restore a file later, so the record must not suggest that the user has deleted the file
		w := *u.written[s.Path]
		w.Next = s.ID
		u.batch.put = append(u.batch.put, w)
	}
	for _, step := range []func(context.Context) error{u.flushBatch, u.moveBlockingFiles, u.planFileWrites, u.recordPlannedWrites, u.MoveLocal} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	u.KeepMovedIfLastIntact(u.gone)
	u.watchForDamagedCopies(removed)
	u.Wanted = u.listWanted
	if err := u.findRoom(ctx); err != nil {
		return err
	}
	wanted := u.Targets
	u.arrived = u.reviewSlowDownloads()
	failure := u.downloadWhatFits(ctx, wanted)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	err = cmp.Or(u.setAsideRemovedFiles(ctx, wanted, nil), u.flushBatch(ctx))
	if failure != nil {
		return u.ExplainNoSpace(failure)
	}
	return cmp.Or(err, asked)
}

// setAsideRemovedFiles carries out the publisher's deletions. A file stays if it may live on in a wanted one that has not arrived.
// It also stays if it has the size of a file in next, whose download looks for data in such files. u.gone keeps those that stay.
func (u *Update) setAsideRemovedFiles(ctx context.Context, wanted, next []*placing.Target) error {
	if len(u.gone) == 0 {
		return nil
	}
	if len(u.departures) > 0 { // a batch can't store a record and then delete it
		if err := u.flushBatch(ctx); err != nil {
			return err
		}
	}
	var awaited placing.Awaited
	mayBeOriginal := map[*placing.Source]bool{}
	for _, t := range wanted {
		if !isSaved(t) {
			awaited.Add(names.Path(t.Local), t.Entry.ID, "", u.Leaving[t.Local] == nil)
			for _, s := range u.departures.ListPossibleOriginals(t) {
				mayBeOriginal[s] = true
			}
		}
	}
	sizes := map[int64]bool{}
	for _, t := range next {
		sizes[t.Entry.Size] = true
	}
	var staying []*placing.Source
	for _, s := range u.gone {
		isNeeded := mayBeOriginal[s] || sizes[s.Found.Size] || awaited.HasSuccessorOf(names.Path(s.Path), "", s.ID)
		if s.At == s.Path && isNeeded {
			staying = append(staying, s)
		} else if err := u.setAsideRemovedFile(ctx, s); err != nil {
			return err
		}
	}
	u.gone = staying
	return nil
}

func isSaved(t *placing.Target) bool { return t.Identity != disk.Identity{} }

// removeDatabaseLogs implements placing.Batch.Prepare. The logs that a program has left here would damage the next version of its
// database. Logs that came from the publisher are ordinary files.
func (u *Update) removeDatabaseLogs(local string) error {
	if u.Leaving[local] == nil {
		return nil
	}
	for _, log := range inuse.ListLogNames(local) {
		if _, isPublished, err := u.Catalog.FollowedFile(u.Record.Key, log); isPublished || err != nil {
			return err
		}
	}
	if err := inuse.CheckDatabaseLogs(u.Root, local); err != nil {
		return err
	}
	return inuse.RemoveDatabaseLogs(u.Root, local)
}

// loadVersionsAndPlanRemovals loads the records of the files that earlier updates saved, and the list of the
// publisher's files. It then takes the rights that the publisher has taken, and finds the files that the publisher has removed.
func (u *Update) loadVersionsAndPlanRemovals(ctx context.Context) error {
	u.written, u.isFile, u.ids = map[string]*catalog.FollowedFile{}, map[string]bool{}, map[content.ID]bool{}
	u.modes = map[string]fs.FileMode{".": disk.UsualDirMode}
	if err := u.loadAndReconcileRecords(ctx); err != nil {
		return err
	}
	here, attrs := disk.NewLocalizer(u.System), listing.WalkAttrs(u.Tree.Attrs)
	defer attrs.Stop()
	for e, err := range u.Listing.Entries() {
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return err
		}
		local, _, err := here.Path(e.Path)
		if err != nil {
			return err
		}
		if disk.HasPartialName(local) {
			return fmt.Errorf("%w: %q is a reserved name", names.ErrBadListing, names.Escape(local))
		}
		t := &placing.Target{Entry: e, Attrs: attrs.Of(e.Path), Local: local}
		dir, above := local, e.Path
		if e.Kind == names.KindFile {
			u.isFile[local], u.ids[e.ID] = true, true
			dir, above = path.Dir(local), names.Path(path.Dir(string(e.Path)))
		}
		for ; u.modes[dir] == 0; dir, above = path.Dir(dir), names.Path(path.Dir(string(above))) {
			u.modes[dir] = attrs.DirMode(above)
		}
		u.Targets = append(u.Targets, t)
	}
	if u.has = len(u.isFile); u.Changed != nil {
		u.had, u.has = int(u.Record.Files), int(u.Changed.Files)
		for _, dir := range u.Changed.Dirs {
			u.modes[string(dir)] = cmp.Or(u.modes[string(dir)], disk.UsualDirMode)
		}
	}
	u.beside = map[string][]*catalog.FollowedFile{}
	for _, w := range u.written {
		if w.Beside != "" && !u.isFile[w.Path] {
			u.beside[w.Beside] = append(u.beside[w.Beside], w)
		}
	}
	if err := u.takeRights(ctx); err != nil {
		return err
	}
	for _, local := range slices.Sorted(maps.Keys(u.written)) {
		w := u.written[local]
		if w.Beside != "" || u.isFile[local] && !w.Dir || w.Dir && u.modes[local] != 0 {
			continue
		}
		if err := u.planFileRemoval(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

// loadAndReconcileRecords loads the records of the files that earlier updates have written, or those in u.Changed.
func (u *Update) loadAndReconcileRecords(ctx context.Context) error {
	if u.Changed != nil {
		for _, p := range u.Changed.Paths {
			f, ok, err := u.Catalog.FollowedFile(u.Record.Key, string(p))
			if err != nil {
				return err
			}
			if ok {
				u.written[f.Path] = &f
			}
		}
		return nil
	}
	for f, err := range u.Catalog.FollowedFiles(u.Record.Key) {
		if err != nil {
			return err
		}
		u.written[f.Path] = &f
	}
	err := u.reconcileRecordsWithJournal(ctx)
	u.Record.Plain = u.System == disk.System{}
	for _, w := range u.written {
		if !w.Dir && w.Beside == "" && !w.Orphaned {
			u.had++
		}
		u.Record.Plain = u.Record.Plain && w.Beside == ""
	}
	return err
}

// planFileRemoval is called for a file that the publisher no longer has. It adds the file to u.gone, unless the user
// has edited or deleted the file here.
func (u *Update) planFileRemoval(ctx context.Context, w *catalog.FollowedFile) error {
	found, err := u.examineFile(ctx, w.Path, -1, w.ID) // before the file is moved away, setAsideRemovedFile calls CheckUnedited
	if err != nil {
		return u.CollectProblem(w.Path, err)
	}
	isOurs := w.Origin != catalog.Users || found.id == w.Damaged // a repair that is not complete has changed the origin
	if found.untouched && isOurs {
		u.gone = append(u.gone, u.markAsLeaving(w.Path, found))
		return nil
	}
	if dir := path.Dir(w.Path); w.Dir {
		u.RemoveEmptyDirs(w.Path)
	} else if !found.exists {
		u.RemoveEmptyDirs(dir)
	}
	if w.Dir || w.Beside != "" {
		u.batch.gone = append(u.batch.gone, w.Path)
		return nil
	}
	hasOtherBytes := !found.untouched && !found.id.IsZero()
	looksUnchanged := found.identity.Size == w.Identity.Size && found.identity.Mtime == w.Identity.Mtime
	u.leftovers = append(u.leftovers, leftover{w, hasOtherBytes && looksUnchanged})
	return nil
}

// markAsLeaving records that the file at a local path will be replaced or removed.
func (u *Update) markAsLeaving(local string, found pathState) *placing.Source {
	s := &placing.Source{Path: local, At: local, ID: found.id, Found: found.identity, Read: found.read, Origin: found.origin}
	u.Leaving[local] = s
	return s
}

// setAsideRemovedFile moves a file to the old versions, because the publisher no longer has it. It does nothing if the
// file is no longer at its path. If the user has edited the file, it stays.
func (u *Update) setAsideRemovedFile(ctx context.Context, s *placing.Source) error {
	if err := u.CheckUnedited(ctx, s); errors.Is(err, placing.ErrBusy) {
		u.batch.gone = append(u.batch.gone, s.Path)
		return u.flushIfFull(ctx)
	} else if err != nil {
		return u.CollectProblem(s.Path, err)
	}
	if err := u.SetAside(s); err != nil {
		return u.CollectProblem(s.Path, err)
	}
	u.RemoveEmptyDirs(path.Dir(s.Path))
	if !u.isFile[s.Path] && u.modes[s.Path] == 0 {
		u.batch.gone = append(u.batch.gone, s.Path)
	}
	return u.flushIfFull(ctx)
}

// pathState describes what is at a path now.
type pathState struct {
	exists    bool
	untouched bool           // the path has a file that the user has not edited; see findOrigin
	origin    catalog.Origin // who has written it, if it is untouched
	exactly   bool           // untouched is true, and the file's times are also unchanged
	id        content.ID     // zero: the content is unknown, but differs from the wanted one
	identity  disk.Identity
	read      time.Time // when the file was read; zero: it was not read
	outboard  *content.Outboard
}

// examineFile returns what is at a local path. To save time, it does not read a file whose times and size are the
// same as when this peer last wrote it. It also does not read a file if its size shows that it has neither
// the content that was last written there nor the wanted content. The parameters size and wanted are the size
// and the ID of the wanted content.
//
// On some disks, programs can restore all times of a file that they have edited, as VeraCrypt does. On these
// disks, examineFile reads a file even if its times are unchanged, unless the wanted content is the one that
// was last written.
func (u *Update) examineFile(ctx context.Context, local string, size int64, wanted content.ID) (p pathState, err error) {
	info, err := disk.LstatIn(u.Root, local)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return p, nil
	}
	if p.exists = true; err != nil || !info.Mode().IsRegular() {
		return p, err
	}
	w := u.written[local]
	if w == nil {
		w = &catalog.FollowedFile{}
	}
	p.identity = disk.IdentityOf(info)
	isRecorded := !w.ID.IsZero() && w.Damaged.IsZero() && placing.IsSame(w.Identity, p.identity)
	if isRecorded && (w.ID == wanted || !p.identity.Settable()) {
		p.untouched, p.exactly, p.id, p.origin = true, true, w.ID, w.Origin
		return p, nil
	}
	hasSize := func(w *catalog.FollowedFile) bool { return w.Identity.Size == info.Size() }
	hasKnownSize := info.Size() == size || hasSize(w) || slices.ContainsFunc(u.beside[local], hasSize)
	if !hasKnownSize && w.Next.IsZero() {
		return p, nil
	}
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return u.Root.OpenFile(local, flag, 0) })
	if err != nil {
		return p, nil // it can't be read, so treat it as edited
	}
	defer f.Close()
	start, written := time.Now(), disk.HasWriter(f)
	p.id, p.outboard, err = disk.Hash(ctx, f, info.Size(), true, func(int) {})
	if ctx.Err() != nil {
		return p, ctx.Err()
	}
	p.identity, p.read = disk.IdentityOf(info).SettledInPlace(written, start), time.Now()
	if err == nil {
		p.origin, p.untouched = findOrigin(p.id, w, u.beside[local])
	}
	return p, nil
}

// findOrigin returns who has written a file with the record w, which was found to have this content. It returns false if the content
// is an edit by the user. A content that came from the publisher never is.
func findOrigin(id content.ID, w *catalog.FollowedFile, beside []*catalog.FollowedFile) (origin catalog.Origin, untouched bool) {
	taken := slices.IndexFunc(beside, func(other *catalog.FollowedFile) bool { return other.ID == id })
	switch {
	case id == w.Damaged: // it is kept, because it may be an edit after all
		return catalog.Users, true
	case id == w.ID:
		return w.Origin, true
	case taken >= 0: // the user has given up an edit
		return beside[taken].Origin, true
	case id == w.Next: // an interrupted update has written it, or the user has copied it here
		return max(w.Origin, catalog.PerhapsUsers), true
	}
	return catalog.Users, false
}

// moveBlockingFiles moves files that are in the way to the directory for old versions. A file is in the way if the
// publisher now has a directory at its path, or a file at the path of one of its parent directories.
func (u *Update) moveBlockingFiles(ctx context.Context) error {
	for _, s := range u.gone {
		blocks := u.modes[s.Path] != 0
		for dir := path.Dir(s.Path); dir != "." && !blocks; dir = path.Dir(dir) {
			blocks = u.isFile[dir]
		}
		if blocks {
			if err := u.setAsideRemovedFile(ctx, s); err != nil {
				return err
			}
		}
	}
	return nil
}

// planFileWrites finds out which files must be written, and where.
func (u *Update) planFileWrites(ctx context.Context) error {
	needed := map[*catalog.FollowedFile]bool{} // those of u.beside that stay
	all, respelled := u.Targets, u.indexRemovedByLowerCase()
	u.Targets = nil
	for _, t := range all {
		if t.Entry.Kind == names.KindDir {
			if w := u.written[t.Local]; w == nil || !w.Dir || u.Record.Refetch { // otherwise the directory exists, or the user has deleted it
				if err := u.CollectProblem(t.Local, u.MakeDir(t.Local)); err != nil {
					return err
				}
				u.batch.put = append(u.batch.put, catalog.FollowedFile{Path: t.Local, Dir: true})
			}
			continue
		}
		if s := respelled[names.Caseless(t.Local)]; s != nil {
			u.Leaving[t.Local] = s
			u.Targets = append(u.Targets, t)
			continue
		}
		found, err := u.examineFile(ctx, t.Local, t.Entry.Size, t.Entry.ID)
		if err != nil {
			if err = u.CollectProblem(t.Local, err); err != nil {
				return err
			}
			continue
		}
		if err := u.flushIfFull(ctx); err != nil {
			return err
		}
		w := u.written[t.Local]
		copied := slices.IndexFunc(u.beside[t.Local], func(w *catalog.FollowedFile) bool { return w.ID == t.Entry.ID && w.Damaged.IsZero() })
		same := w != nil && w.ID == t.Entry.ID && w.Next.IsZero() // the publisher still has the version that was last written here
		isDue := found.untouched || !found.exists && u.Record.Refetch
		switch {
		case found.exactly && found.id == t.Entry.ID && hasOtherFlagOrTime(t, w):
			u.markAsLeaving(t.Local, found) // only the file's attributes have changed, so MoveLocal saves the file again with the new attributes
			u.Targets = append(u.Targets, t)
		case found.exists && found.id == t.Entry.ID:
			if !found.untouched {
				found.origin = u.existingFileOrigin(t)
			}
			t.Identity = found.identity
			u.recordSaved(t, found.outboard, found.origin)
		case same && !isDue: // edited or deleted here
		case !found.exists || found.untouched:
			u.Targets = append(u.Targets, t)
			if found.exists {
				u.markAsLeaving(t.Local, found)
			}
		case copied >= 0: // this version was already saved beside the edited file
			needed[u.beside[t.Local][copied]] = true
		case u.Changed != nil:
			return errWhole // to find an unused name, all records are needed
		default:
			u.Record.Plain = false
			t.Beside, t.Local = t.Local, u.reserveConflictCopyName(t.Local)
			u.Targets = append(u.Targets, t)
		}
	}
	for _, w := range slices.Concat(slices.Collect(maps.Values(u.beside))...) {
		if needed[w] {
			continue
		}
		if err := u.planFileRemoval(ctx, w); err != nil { // the edit is gone, or there is a newer version than w
			return err
		}
	}
	return nil
}

// hasOtherFlagOrTime reports whether the publisher has changed the time of a file, or whether it is executable.
func hasOtherFlagOrTime(t *placing.Target, w *catalog.FollowedFile) bool {
	return w.Executable != t.Entry.Executable || t.Attrs.Path != "" && w.Time != t.Attrs.Mtime
}

// indexRemovedByLowerCase returns the files that the publisher no longer has, by their lower-case paths. The publisher
// may still have such a file under a path that differs only in case. The result is nil if the disk distinguishes
// case.
func (u *Update) indexRemovedByLowerCase() map[string]*placing.Source {
	if !u.System.FoldCase {
		return nil
	}
	byName := map[string]*placing.Source{}
	for _, s := range u.gone {
		byName[names.Caseless(s.Path)] = s
	}
	return byName
}

// reserveConflictCopyName returns an unused name for the publisher's version of a file that was edited here, such as
// "plan (ann, 2026-12-20).txt".
func (u *Update) reserveConflictCopyName(local string) string {
	dir, base := path.Split(local)
	mark := fmt.Sprintf(" (%s, %s)", u.Who, u.Now.Format(time.DateOnly))
	for n := 1; ; n++ {
		name := dir + disk.MarkedName(base, mark)
		if n > 1 {
			name = dir + disk.MarkedName(base, fmt.Sprintf("%s (%d)", mark, n))
		}
		_, err := u.Root.Lstat(name)
		if err != nil && (!errors.Is(err, fs.ErrNotExist) || !u.isFile[name] && u.written[name] == nil) {
			u.isFile[name] = true
			return name // this name may be unusable; then saving the file reports the error
		}
	}
}

// recordPlannedWrites records which content each file is about to get. After a crash, a file with this content is then
// not mistaken for one that the user has edited.
func (u *Update) recordPlannedWrites(ctx context.Context) error {
	for _, t := range u.Targets {
		next := catalog.FollowedFile{Path: t.Local}
		if w := u.written[t.Local]; w != nil {
			next = *w
		}
		if s := u.Leaving[t.Local]; s != nil && s.Path == t.Local { // also if an interrupted update has written the file
			next.ID, next.Identity, next.Origin = s.ID, s.Found, s.Origin
		}
		next.Next, next.Beside, next.Dir = t.Entry.ID, t.Beside, false
		u.batch.put = append(u.batch.put, next)
		if err := u.flushIfFull(ctx); err != nil {
			return err
		}
	}
	err := u.flushBatch(ctx)
	u.Record.Refetch = u.Record.Refetch && err != nil // from now on, the records ask for the missing files
	return err
}

// existingFileOrigin returns who has written a file that was already at the target, with the publisher's content. An
// earlier download may have saved it.
func (u *Update) existingFileOrigin(t *placing.Target) catalog.Origin {
	if u.Earlier != 0 {
		if f, ok, err := u.Catalog.File(u.Earlier, u.absolutePath(t.Local)); err == nil && ok && f.ID == t.Entry.ID {
			return catalog.PerhapsUsers
		}
	}
	return catalog.Users
}

func (u *Update) absolutePath(local string) string {
	return filepath.Join(u.Record.Dir, filepath.FromSlash(local))
}

// recordSaved records that a local file now has the publisher's version.
func (u *Update) recordSaved(t *placing.Target, outboard *content.Outboard, origin catalog.Origin) {
	w := catalog.FollowedFile{Path: t.Local, ID: t.Entry.ID, Identity: t.Identity, Beside: t.Beside, Origin: origin,
		Executable: t.Entry.Executable, Time: t.Attrs.Mtime}
	if old := u.written[t.Local]; old == nil || *old != w {
		u.batch.put = append(u.batch.put, w)
	}
	shared := catalog.HashedFile{Path: u.absolutePath(t.Local), Record: catalog.FileRecord{ID: t.Entry.ID, Identity: t.Identity}, Outboard: outboard}
	if u.Changed != nil {
		u.Shared = append(u.Shared, shared)
	} else {
		u.batch.shared = append(u.batch.shared, shared)
	}
	u.Meter.File(string(t.Entry.Path))
}

// recordBatch has changes of the catalog that are written together.
type recordBatch struct {
	put    []catalog.FollowedFile
	gone   []string
	shared []catalog.HashedFile
}

func (u *Update) flushIfFull(ctx context.Context) error {
	if len(u.batch.put)+len(u.batch.gone)+len(u.batch.shared) < 2*catalog.BatchMax {
		return nil
	}
	return u.flushBatch(ctx)
}

// flushBatch waits until all changes are on the disk, and then records them in the catalog.
func (u *Update) flushBatch(ctx context.Context) error {
	b := u.batch
	u.batch = recordBatch{}
	if err := u.SyncDirs(); err != nil {
		return err
	}
	u.appendToJournal(b.put, b.gone)
	if err := u.Catalog.ChangeFollowedFiles(u.Record.Key, b.put, b.gone); err != nil {
		return err
	}
	if u.Key == 0 {
		return nil
	}
	return placing.ShareFiles(ctx, b.shared, func(files []catalog.HashedFile) error { return u.Catalog.PutFiles(u.Key, files) })
}

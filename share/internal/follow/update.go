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

	"github.com/p2pshare/p2pshare/node/osfile"
	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/download"
	"github.com/p2pshare/p2pshare/share/internal/listing"
	"github.com/p2pshare/p2pshare/share/internal/saving"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// Update changes a followed directory to a version of its publisher. It compares three versions of each file:
// the one that was last saved in the directory, the one that is there now, and the publisher's current one.
type Update struct {
	Catalog *catalog.Catalog
	Record  *catalog.Followed
	Root    *os.Root     // the followed directory
	Tree    *saving.Tree // the publisher's version, as Survey returns it
	Listing *listing.File
	System  disk.System // rules for file names in Root
	Who     string      // the publisher's name; it is added to the file name of a new version that is saved beside a file that the user has edited
	Now     time.Time
	Meter   *report.Meter
	// Key is the new share that records the files, so that other peers can download them from here; 0: none.
	// Earlier is the last download of the directory, if it was not followed yet; 0: there was none.
	Key, Earlier catalog.Key
	// Changed is set if the last update was complete: then Listing and Tree have only the files that the publisher has
	// changed since, and all others stay as they are.
	Changed *Changed
	// Shared has the saved files, with their absolute paths, if Changed is set.
	Shared []catalog.HashedFile

	Problems report.Problems // files that could not be updated

	written map[string]*catalog.FollowedFile // the files as this peer last wrote them, by local path
	targets []*target
	isFile  map[string]bool        // local paths at which the publisher has a file
	modes   map[string]fs.FileMode // the publisher's directories by local path, each with the mode to use if it must be created here
	ids     map[content.ID]bool    // contents of the publisher's files
	had     int                    // number of files that the last update has left
	has     int                    // number of the publisher's files
	gone    []*source              // files that the publisher no longer has, and that were not edited here
	leaving map[string]*source     // by path: the files that are replaced, and the files in the field gone
	oldDirs map[string]int         // date -> highest number in the names of the directories for old versions, as in "2026-12-20 (2)"
	disk    *disk.TreeSync

	batch   records
	changed map[string]bool // directories whose entries have changed since the last flush
}

// changedMax is the number of changed directories from which it is faster to sync the whole file system.
const changedMax = 16

// target is a file in the publisher's version of a followed directory.
type target struct {
	entry  names.Entry
	attrs  disk.Attrs
	local  string // path in the followed directory
	beside string // see catalog.FollowedFile.Beside

	identity disk.Identity // identity of the saved file; zero until the file is saved
}

// source is a file that must be moved away, because it is replaced or because the publisher no longer has it.
type source struct {
	path  string // path of the file before the update
	at    string // current path of the file, if it was moved out of the way
	id    content.ID
	found disk.Identity
	read  time.Time // when the data was last compared with id; zero: only the identity was compared

	origin   catalog.Origin
	replaced *disk.Replaced // permissions of the file, if it was moved out of the way
}

// Run updates the directory. If single files can't be updated, it lists them in Problems and updates all
// others. If the user has to decide whether files may be removed, Run keeps these files, saves the new and changed
// ones, and returns a *Question.
//
// A crash at any moment loses nothing. Before a file is replaced, its record names the new content. Files
// that are replaced or removed are moved to [disk.OldDir].
func (u *Update) Run(ctx context.Context) (err error) {
	if err := u.readVersions(ctx); err != nil {
		return err
	}
	asked := u.askAboutRemoval()
	if asked != nil {
		u.keepLost()
	}
	if u.disk, err = disk.OpenTreeSync(u.Root, changedMax); err != nil {
		return err
	}
	defer u.disk.Close()
	u.Record.Unfinished = true
	if err := u.Catalog.PutFollowed(u.Record); err != nil {
		return err
	}
	for _, s := range u.gone { // if the publisher brings a file back later, its record must not look as if the user had deleted it
		w := *u.written[s.path]
		w.Next = s.id
		u.batch.put = append(u.batch.put, w)
	}
	for _, step := range []func(context.Context) error{u.flushBatch, u.clearWay, u.compareFiles, u.recordIntent, u.moveLocal, u.downloadMissing} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	for _, s := range u.gone {
		if err := u.removeFile(ctx, s); err != nil {
			return err
		}
	}
	return cmp.Or(u.flushBatch(ctx), asked)
}

// readVersions loads the records of the files that earlier updates saved, and the list of the publisher's files. It
// then finds the files that the publisher has removed.
func (u *Update) readVersions(ctx context.Context) error {
	u.written, u.isFile, u.ids = map[string]*catalog.FollowedFile{}, map[string]bool{}, map[content.ID]bool{}
	u.changed, u.oldDirs = map[string]bool{}, map[string]int{}
	if u.Record.Old == nil {
		u.Record.Old = map[string]time.Time{}
	}
	u.modes, u.leaving = map[string]fs.FileMode{".": 0o777}, map[string]*source{}
	if err := u.readRecords(ctx); err != nil {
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
		t := &target{entry: e, attrs: attrs.Of(e.Path), local: local}
		dir, above := local, e.Path
		if e.Kind == names.KindFile {
			u.isFile[local], u.ids[e.ID] = true, true
			dir, above = path.Dir(local), names.Path(path.Dir(string(e.Path)))
		}
		for ; u.modes[dir] == 0; dir, above = path.Dir(dir), names.Path(path.Dir(string(above))) {
			u.modes[dir] = attrs.DirMode(above)
		}
		u.targets = append(u.targets, t)
	}
	if u.has = len(u.isFile); u.Changed != nil {
		u.had, u.has = int(u.Record.Files), int(u.Changed.Files)
		for _, dir := range u.Changed.Dirs {
			u.modes[string(dir)] = cmp.Or(u.modes[string(dir)], 0o777)
		}
	}
	for _, local := range slices.Sorted(maps.Keys(u.written)) {
		w := u.written[local]
		if w.Beside != "" || u.isFile[local] && !w.Dir || w.Dir && u.modes[local] != 0 {
			continue
		}
		if err := u.releaseFile(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

// readRecords loads the records of the files that earlier updates have written, or those in u.Changed.
func (u *Update) readRecords(ctx context.Context) error {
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
	err := u.checkRecords(ctx)
	u.Record.Plain = u.System == disk.System{}
	for _, w := range u.written {
		if !w.Dir && w.Beside == "" {
			u.had++
		}
		u.Record.Plain = u.Record.Plain && w.Beside == ""
	}
	return err
}

// releaseFile is called for a file that the publisher no longer has. It adds the file to u.gone, unless the user
// has edited or deleted the file here.
func (u *Update) releaseFile(ctx context.Context, w *catalog.FollowedFile) error {
	found, err := u.examineFile(ctx, w.Path, -1, w.ID) // before the file is moved away, removeFile calls checkUnedited
	if err != nil {
		return u.collectProblem(w.Path, err)
	}
	if found.untouched && w.Origin != catalog.Users {
		u.gone = append(u.gone, u.markLeaving(w.Path, found))
		return nil
	}
	if dir := path.Dir(w.Path); w.Dir {
		u.removeEmptyDirs(w.Path)
	} else if !found.exists {
		u.removeEmptyDirs(dir)
	}
	u.batch.gone = append(u.batch.gone, w.Path)
	return nil
}

// markLeaving records that the file at a local path will be replaced or removed.
func (u *Update) markLeaving(local string, found present) *source {
	s := &source{path: local, at: local, id: found.id, found: found.identity, read: found.read, origin: found.origin}
	u.leaving[local] = s
	return s
}

// present describes what is at a path now.
type present struct {
	exists    bool
	untouched bool           // the path has a file with the content that this peer last wrote there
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
// On some disks, programs can restore all times of a file that they have edited, as VeraCrypt does. There,
// it reads a file before another content replaces it.
func (u *Update) examineFile(ctx context.Context, local string, size int64, wanted content.ID) (p present, err error) {
	info, err := u.Root.Lstat(local)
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
	if !w.ID.IsZero() && isSame(w.Identity, p.identity) && (w.ID == wanted || !p.identity.Settable()) {
		p.untouched, p.exactly, p.id, p.origin = true, true, w.ID, w.Origin
		return p, nil
	}
	if info.Size() != size && info.Size() != w.Identity.Size && w.Next.IsZero() {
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
	p.untouched = err == nil && (p.id == w.ID || p.id == w.Next)
	if p.origin = w.Origin; p.id != w.ID {
		p.origin = max(p.origin, catalog.PerhapsUsers) // an interrupted update has written it, or the user has copied it here
	}
	return p, nil
}

// isSame compares two identities of a file. It ignores the device number, which may change when a removable disk
// is mounted again.
func isSame(was, now disk.Identity) bool {
	was.Dev = now.Dev
	return was == now
}

// clearWay moves files that are in the way to the directory for old versions. A file is in the way if the
// publisher now has a directory at its path, or a file at the path of one of its parent directories.
func (u *Update) clearWay(ctx context.Context) error {
	for _, s := range u.gone {
		blocks := u.modes[s.path] != 0
		for dir := path.Dir(s.path); dir != "." && !blocks; dir = path.Dir(dir) {
			blocks = u.isFile[dir]
		}
		if blocks {
			if err := u.removeFile(ctx, s); err != nil {
				return err
			}
		}
	}
	return nil
}

// compareFiles finds out which files must be written, and where.
func (u *Update) compareFiles(ctx context.Context) error {
	beside := map[string][]*catalog.FollowedFile{} // files that were saved beside an edited file, by the path of the edited file
	for _, w := range u.written {
		if w.Beside != "" && !u.isFile[w.Path] {
			beside[w.Beside] = append(beside[w.Beside], w)
		}
	}
	all, respelled := u.targets, u.findRespelled()
	u.targets = nil
	for _, t := range all {
		if t.entry.Kind == names.KindDir {
			if w := u.written[t.local]; w == nil || !w.Dir { // otherwise the directory exists, or the user has deleted it
				if err := u.collectProblem(t.local, u.makeDir(t.local)); err != nil {
					return err
				}
				u.batch.put = append(u.batch.put, catalog.FollowedFile{Path: t.local, Dir: true})
			}
			continue
		}
		if s := respelled[names.Caseless(t.local)]; s != nil {
			u.leaving[t.local] = s
			u.targets = append(u.targets, t)
			continue
		}
		found, err := u.examineFile(ctx, t.local, t.entry.Size, t.entry.ID)
		if err != nil {
			if err = u.collectProblem(t.local, err); err != nil {
				return err
			}
			continue
		}
		if err := u.flushIfFull(ctx); err != nil {
			return err
		}
		w := u.written[t.local]
		copied := slices.IndexFunc(beside[t.local], func(w *catalog.FollowedFile) bool { return w.ID == t.entry.ID })
		same := w != nil && w.ID == t.entry.ID && w.Next.IsZero() // the publisher still has the version that was last written here
		switch {
		case found.exists && found.id == t.entry.ID && found.exactly && (w.Executable != t.entry.Executable || w.Time != t.attrs.Mtime):
			u.markLeaving(t.local, found) // only the file's attributes have changed, so moveLocal saves the file again with the new attributes
			u.targets = append(u.targets, t)
		case found.exists && found.id == t.entry.ID:
			if !found.untouched {
				found.origin = u.originOf(t)
			}
			u.recordSaved(t, found.identity, found.outboard, found.origin)
		case same: // edited or deleted here
		case !found.exists || found.untouched:
			u.targets = append(u.targets, t)
			if found.exists {
				u.markLeaving(t.local, found)
			}
		case copied >= 0: // this version was already saved beside the edited file
			beside[t.local] = slices.Delete(beside[t.local], copied, copied+1)
		case u.Changed != nil:
			return errWhole // to find an unused name, all records are needed
		default:
			u.Record.Plain = false
			t.beside, t.local = t.local, u.nameBeside(t.local)
			u.targets = append(u.targets, t)
		}
	}
	for _, w := range slices.Concat(slices.Collect(maps.Values(beside))...) { // w was saved beside a file that the user had edited; now the edited file is gone, or there is a newer version than w
		if err := u.releaseFile(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

// findRespelled returns the files that the publisher no longer has, by their lower-case paths. The publisher may
// still have such a file under a path that differs only in case. The result is nil if the disk distinguishes
// case.
func (u *Update) findRespelled() map[string]*source {
	if !u.System.FoldCase {
		return nil
	}
	byName := map[string]*source{}
	for _, s := range u.gone {
		byName[names.Caseless(s.path)] = s
	}
	return byName
}

// nameBeside returns an unused name for the publisher's version of a file that was edited here, such as "plan
// (ann, 2026-12-20).txt".
func (u *Update) nameBeside(local string) string {
	dir, base := path.Split(local)
	ext := path.Ext(base)
	if ext == base {
		ext = ""
	}
	first := fmt.Sprintf("%s (%s, %s)%s", base[:len(base)-len(ext)], u.Who, u.Now.Format(time.DateOnly), ext)
	for n := 1; ; n++ {
		name := dir + download.NumberName(first, n)
		_, err := u.Root.Lstat(name)
		if err != nil && (!errors.Is(err, fs.ErrNotExist) || !u.isFile[name] && u.written[name] == nil) {
			u.isFile[name] = true
			return name // this name may be unusable; then saving the file reports the error
		}
	}
}

// recordIntent records which content each file is about to get. After a crash, a file with this content is then not
// mistaken for one that the user has edited.
func (u *Update) recordIntent(ctx context.Context) error {
	for _, t := range u.targets {
		next := catalog.FollowedFile{Path: t.local}
		if w := u.written[t.local]; w != nil {
			next = *w
		}
		if s := u.leaving[t.local]; s != nil && s.path == t.local { // also if an interrupted update has written the file
			next.ID, next.Identity, next.Origin = s.id, s.found, s.origin
		}
		next.Next, next.Beside, next.Dir = t.entry.ID, t.beside, false
		u.batch.put = append(u.batch.put, next)
		if err := u.flushIfFull(ctx); err != nil {
			return err
		}
	}
	return u.flushBatch(ctx)
}

// originOf returns who has written a file that was already at the target, with the publisher's content. An
// earlier download may have saved it.
func (u *Update) originOf(t *target) catalog.Origin {
	if u.Earlier != 0 {
		if f, ok, err := u.Catalog.File(u.Earlier, u.absolutePath(t.local)); err == nil && ok && f.ID == t.entry.ID {
			return catalog.PerhapsUsers
		}
	}
	return catalog.Users
}

func (u *Update) absolutePath(local string) string {
	return filepath.Join(u.Record.Dir, filepath.FromSlash(local))
}

// recordSaved records that a local file now has the publisher's version. See catalog.FollowedFile.Own for the last
// argument.
func (u *Update) recordSaved(t *target, identity disk.Identity, outboard *content.Outboard, origin catalog.Origin) {
	w := catalog.FollowedFile{Path: t.local, ID: t.entry.ID, Identity: identity, Beside: t.beside, Origin: origin,
		Executable: t.entry.Executable, Time: t.attrs.Mtime}
	if old := u.written[t.local]; old == nil || *old != w {
		u.batch.put = append(u.batch.put, w)
	}
	shared := catalog.HashedFile{Path: u.absolutePath(t.local), Record: catalog.FileRecord{ID: t.entry.ID, Identity: identity}, Outboard: outboard}
	if u.Changed != nil {
		u.Shared = append(u.Shared, shared)
	} else {
		u.batch.shared = append(u.batch.shared, shared)
	}
	t.identity = identity
	u.Meter.File(string(t.entry.Path))
}

// collectProblem adds an error to the problems, so that the update continues with the other files. It returns errors
// that concern all files.
func (u *Update) collectProblem(local string, err error) error {
	if err != nil {
		err = saving.Explain(local, cmp.Or(saving.LinkAbove(u.Root, local), err))
	}
	if err == nil || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, report.ErrNoSpace) || errors.Is(err, syscall.EROFS) {
		return err
	}
	u.Problems.Add(report.Problem{Path: names.Escape(local), Why: err.Error(), Key: report.ProblemKeyOf(err)})
	return nil
}

// records are changes of the catalog that are written together.
type records struct {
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
	u.batch = records{}
	if len(u.changed) >= changedMax {
		if err := u.disk.Sync(); err != nil {
			return err
		}
		clear(u.changed)
	}
	for dir := range u.changed {
		if err := disk.SyncRoot(u.Root, dir); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	clear(u.changed)
	u.appendToJournal(b.put, b.gone)
	if err := u.Catalog.ChangeFollowedFiles(u.Record.Key, b.put, b.gone); err != nil {
		return err
	}
	return u.shareFiles(ctx, b.shared)
}

// shareFiles records files in the catalog, so that other peers can download them from here.
func (u *Update) shareFiles(ctx context.Context, files []catalog.HashedFile) error {
	if u.Key == 0 || len(files) == 0 {
		return nil
	}
	err := u.Catalog.PutFiles(u.Key, files)
	if !errors.Is(err, catalog.ErrOutboardGone) {
		return err
	}
	for _, f := range files { // hash the files whose hash trees are missing, because an update was killed
		if err = u.Catalog.PutFiles(u.Key, []catalog.HashedFile{f}); errors.Is(err, catalog.ErrOutboardGone) {
			f.Outboard, err = outboardOf(ctx, f)
			if err == nil && f.Outboard != nil {
				err = u.Catalog.PutFiles(u.Key, []catalog.HashedFile{f})
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// outboardOf returns the hash tree of a file, or nil if the file has changed.
func outboardOf(ctx context.Context, of catalog.HashedFile) (*content.Outboard, error) {
	f, info, err := disk.OpenShared(func(flag int) (*os.File, error) { return osfile.OpenFile(of.Path, flag, 0) })
	if err != nil {
		return nil, nil // the file was removed or replaced in the meantime
	}
	defer f.Close()
	id, outboard, err := disk.Hash(ctx, f, info.Size(), true, func(int) {})
	if errors.Is(err, report.ErrModified) || err == nil && id != of.Record.ID {
		return nil, nil
	}
	return outboard, err
}

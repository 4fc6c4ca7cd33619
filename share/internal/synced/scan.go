package synced

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/placing"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/watch"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// scan compares a part of the disk with what was there before.
type scan struct {
	*folder
	ctx     context.Context
	root    *os.Root
	rules   *disk.Rules
	scope   map[string]bool // the local paths to visit, with all that is below them; see watch.Tree.Take
	parents map[string]bool // their parent directories

	seen  map[names.Path]bool // exists, and is synced
	kept  map[names.Path]bool // exists, but is excluded or can't be read, so nothing at or below it is a deletion
	found []*foundFile
	gone  []goneFile // children before their parents

	untouched, rewritten int  // numbers of files whose ctime is the recorded one, or another one although their size is the same
	holdsBack            bool // new files wait for an ignore file, so a file that is gone may only have been renamed

	skipped map[string]bool // folder.late before this scan
	joining bool            // files that the index does not want are outdated copies, and missing files are no deletions
	restore bool            // the same goes for files that have become older
}

// rewrittenMin is the number of files from which a folder counts as restored, if all were written again while this peer did not run.
const rewrittenMin = 3

// foundFile is a file or directory that is new, or may have changed.
type foundFile struct {
	place
	now      localFile // its ID is zero if it can't be read
	inherits bool      // it was moved here, and now has the mode that it had before
}

// goneFile is a file or directory that is no longer on the disk.
type goneFile struct {
	path    names.Path
	local   string
	was     localFile
	deleted bool // by the user, who has seen its current version; otherwise it is only missing here
}

// scanChanges enters the changes in f.rescan into the index, or those in the whole folder if that is due.
func (f *folder) scanChanges(ctx context.Context, root *os.Root) error {
	if !time.Now().Before(f.scanAt) {
		f.rescan["."] = false
	}
	if len(f.rescan) == 0 {
		return nil
	}
	s := f.newScan(ctx, root)
	_, whole := s.scope["."]
	start := time.Now()
	err := s.findChanges(whole)
	f.scanTook = time.Since(start)
	if err == nil {
		err = s.enterChanges(whole)
	}
	if err != nil {
		maps.Copy(f.rescan, s.scope)
		maps.Copy(f.late, s.skipped)
		return err
	}
	if every := max(pollEvery, restFactor*f.scanTook); !f.tree.ReportsAll() && (whole || time.Until(f.scanAt) > every) {
		f.scanAt = time.Now().Add(every)
	} else if whole {
		f.scanAt = time.Now().Add(max(every, watch.Interval))
	}
	return nil
}

func (f *folder) newScan(ctx context.Context, root *os.Root) *scan {
	s := &scan{folder: f, ctx: ctx, root: root, scope: f.rescan, parents: map[string]bool{}, seen: map[names.Path]bool{}, kept: map[names.Path]bool{}, joining: f.isJoining()}
	f.rescan = map[string]bool{}
	s.rules = f.newRules(root, func(p report.Problem) { f.unscanned[p.Path] = p })
	for local := range s.scope {
		if path.Base(local) == disk.IgnoreFile {
			s.scope[path.Dir(local)] = false
		}
		for dir := path.Dir(local); !s.parents[dir]; dir = path.Dir(dir) {
			s.parents[dir] = true
		}
	}
	s.skipped = maps.Clone(f.late)
	maps.DeleteFunc(f.late, func(local string, _ bool) bool { return isBelowAny(local, s.scope) })
	maps.DeleteFunc(f.unscanned, func(local string, _ report.Problem) bool { return isBelowAny(local, s.scope) })
	return s
}

// isJoiningAt reports whether a new entry was here before this device joined.
func (s *scan) isJoiningAt(local string) bool { return s.joining || isBelowAny(local, s.skipped) }

// findChanges sets s.found and s.gone. It reads no file.
func (s *scan) findChanges(whole bool) error {
	files := s.state.files
	if !s.verified {
		files = math.MaxInt32 // not known yet
	}
	s.tree.BeginScan(whole, files)
	info, err := s.root.Stat(".")
	if err == nil {
		err = s.walkDir(place{path: ".", local: ".", info: info, whole: whole})
	}
	if err != nil {
		return err
	}
	s.restored = s.restored || !s.verified && s.untouched == 0 && s.rewritten >= rewrittenMin
	for p, was := range s.state.here {
		if s.seen[p] || was.ID.IsZero() {
			continue
		}
		if local := s.state.findLocal(p); isBelowAny(local, s.scope) && !isBelowAny(p, s.kept) {
			excluded, err := s.rules.Excludes(local, was.ID == index.Dir)
			s.gone = append(s.gone, goneFile{p, local, was, err == nil && !excluded && !s.joining && s.state.Get(p).ID == was.ID})
		}
	}
	slices.SortFunc(s.gone, func(a, b goneFile) int { return cmp.Compare(b.path, a.path) })
	return nil
}

// enterChanges reads the files that were found, and enters all changes at once, so that other devices see a rename as a whole.
func (s *scan) enterChanges(whole bool) error {
	if err := s.askIfMostVanished(); err != nil {
		return err
	}
	if err := s.readFound(); err != nil {
		return err
	}
	s.findMovedCopies()
	ignored := s.findIgnoredInGoneDirs()
	var dropped []string
	var entered bool
	s.withLock(func() {
		before := s.state.Known[s.state.Run]
		s.inheritFromGone()
		dropped = s.enterGone(ignored)
		for _, e := range s.found {
			s.enterFound(e)
		}
		if entered = s.state.Known[s.state.Run] != before; entered {
			s.state.RestoreParents()
		}
	})
	if len(s.state.unsaved) > 0 {
		s.applyAt = time.Now()
	}
	if err := s.saveState(s.root); err != nil {
		return err
	}
	if entered {
		s.withLock(s.announceProgress)
	}
	if whole && !s.verified {
		dropped = s.listStaleInCatalog()
	}
	for batch := range slices.Chunk(dropped, catalog.BatchMax) {
		if err := s.syncer.Catalog.ChangeSynced(s.key, nil, batch); err != nil {
			return disk.NoSpace(err)
		}
	}
	s.verified, s.restored = s.verified || whole, false
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.answer = ""; s.record.Joining {
		s.record.Joining = false
		return s.saveRecord()
	}
	return nil
}

// readFound determines the contents of the files that were found, and records them in the catalog.
func (s *scan) readFound() error {
	moved := map[disk.Identity]content.ID{} // a file keeps its identity when its directory is renamed
	for _, g := range s.gone {
		moved[g.was.Identity] = g.was.ID
	}
	meter, total := s.newMeter(), int64(0)
	for _, e := range s.found {
		if !e.info.IsDir() {
			total += e.info.Size()
		}
	}
	meter.Expect(total)
	var batch []catalog.HashedFile
	for i, e := range s.found {
		if e.info.IsDir() {
			e.now.ID = index.Dir
		} else if file, err := s.identifyFile(e, moved, meter); err != nil {
			s.reportProblem(e.local, err)
		} else {
			e.now.ID, e.now.Identity, batch = file.Record.ID, file.Record.Identity, append(batch, file)
		}
		if len(batch) == catalog.BatchMax || i == len(s.found)-1 || e.now.Identity.Size > disk.ReadWholeMax {
			if err := s.shareFiles(s.ctx, batch); err != nil {
				return err
			}
			batch = nil
		}
	}
	return cmp.Or(s.ctx.Err(), s.flushRecent())
}

// writtenWithin is longer than systems keep written data only in memory.
const writtenWithin = time.Minute

// flushRecent waits until the files that were just written are on the disk. Otherwise a power failure could leave them empty, which
// would look like a later edit, and would replace the complete copies on the other devices.
func (s *scan) flushRecent() error {
	var recent []string
	for _, e := range s.found {
		changed := disk.IdentityOf(e.info)
		if index.IsFile(e.now.ID) && e.now.ID != s.state.here[e.path].ID && time.Since(time.Unix(0, cmp.Or(changed.Ctime, changed.Mtime))) < writtenWithin {
			recent = append(recent, e.local)
		}
	}
	if len(recent) == 0 {
		return nil
	}
	flush, err := disk.OpenTreeSync(s.root, int64(len(recent)))
	if err != nil {
		return err
	}
	defer flush.Close()
	for _, local := range recent {
		if file, _, err := openFile(s.root, local); err == nil {
			flush.Written(file) // ignore the errors: a file that this disk can't store is better off on the other devices
			file.Close()
		}
	}
	flush.Sync()
	return nil
}

// findMovedCopies adds the conflict copies to s.gone that were renamed outside the scope of the scan, or while it ran, and were
// found under their new names. If the new name loses a conflict, the index must not count on the old one as its copy.
func (s *scan) findMovedCopies() {
	arrived := map[content.ID]bool{}
	for _, e := range s.found {
		arrived[e.now.ID] = arrived[e.now.ID] || index.IsFile(e.now.ID) && e.now.ID != s.state.here[e.path].ID
	}
	for _, p := range s.state.Copies() {
		was, local := s.state.here[p], s.state.findLocal(p)
		if !arrived[was.ID] || s.joining || s.state.Get(p).ID != was.ID || slices.ContainsFunc(s.gone, func(g goneFile) bool { return g.path == p }) {
			continue
		}
		if _, err := s.root.Lstat(local); errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			s.gone = slices.Insert(s.gone, 0, goneFile{p, local, was, true})
			s.found = slices.DeleteFunc(s.found, func(e *foundFile) bool { return e.path == p })
		}
	}
}

// shareFiles lets the other devices download these files.
func (f *folder) shareFiles(ctx context.Context, files []catalog.HashedFile) error {
	return disk.NoSpace(placing.ShareFiles(ctx, files, func(files []catalog.HashedFile) error { return f.syncer.Catalog.ChangeSynced(f.key, files, nil) }))
}

// identifyFile hashes a file, unless it was only moved, or an interrupted scan has hashed it.
func (s *scan) identifyFile(e *foundFile, moved map[disk.Identity]content.ID, meter *report.Meter) (catalog.HashedFile, error) {
	now := disk.IdentityOf(e.info)
	file := catalog.HashedFile{Path: s.makeAbsolute(e.local), Record: catalog.FileRecord{Identity: now}}
	if isOpenDatabase(s.root, e.local) {
		return file, errInUse
	}
	if now.Ino != 0 && !now.Settable() {
		file.Record.ID = moved[now]
	}
	if known, ok, _ := s.syncer.Catalog.File(s.key, file.Path); ok && known.Identity == now && !known.Modified && !(s.scope[e.local] && now.Settable()) {
		file.Record.ID = known.ID
	}
	if !file.Record.ID.IsZero() {
		meter.Held(now.Size)
		return file, nil
	}
	file, err := s.hashFile(s.ctx, s.root, e.local, meter)
	if err == nil && isOpenDatabase(s.root, e.local) {
		err = errInUse
	}
	return file, err
}

// hashFile reads a file. It returns errInUse if a program has it open for writing, and ErrModified if it changes meanwhile.
func (f *folder) hashFile(ctx context.Context, root *os.Root, local string, meter *report.Meter) (h catalog.HashedFile, err error) {
	file, info, err := openFile(root, local)
	if err != nil {
		return h, err
	}
	defer file.Close()
	before, start := disk.IdentityOf(info), time.Now()
	if disk.HasWriter(file) {
		return h, errInUse
	}
	h.Path, h.Record.Identity = f.makeAbsolute(local), before.SettledInPlace(false, start)
	if h.Record.ID, h.Outboard, err = disk.Hash(ctx, file, before.Size, true, func(n int) { meter.Add(int64(n)) }); err != nil {
		return h, err
	}
	if info, err = file.Stat(); err == nil && disk.IdentityOf(info) != before {
		err = fmt.Errorf("it changed while it was being read: %w", report.ErrModified)
	}
	return h, err
}

// findIgnoredInGoneDirs returns the paths of the index that an ignore file excludes, and whose directory has vanished. They were
// synced before the rule was made, and would bring the directory back. The patterns of this device alone do not count, because
// other devices have these files.
func (s *scan) findIgnoredInGoneDirs() (ignored []names.Path) {
	dirs := map[names.Path]bool{}
	for _, g := range s.gone {
		if g.deleted && g.was.ID == index.Dir {
			dirs[g.path] = true
		}
	}
	if len(dirs) == 0 {
		return nil
	}
	shared := disk.NewRules(s.root, s.system, nil, func(report.Problem) {})
	for p, v := range s.state.All() {
		if !v.ID.IsZero() && isBelowAny(index.Parent(p), dirs) {
			if excluded, err := shared.Excludes(string(p), v.ID == index.Dir); excluded && err == nil {
				ignored = append(ignored, p)
			}
		}
	}
	return ignored
}

// inheritFromGone gives a file that was moved what this disk can't store: its mode, and its name in the index.
func (s *scan) inheritFromGone() {
	type likeness struct {
		id   content.ID
		name string // empty: any
	}
	moved := map[likeness]goneFile{}
	for _, g := range s.gone {
		if index.IsFile(g.was.ID) && (g.was.Name != "" || g.was.Executable != g.was.SeemExecutable || !s.system.HasModes()) {
			moved[likeness{g.was.ID, ""}], moved[likeness{g.was.ID, path.Base(g.local)}] = g, g
		}
	}
	for _, e := range s.found {
		g := cmp.Or(moved[likeness{e.now.ID, e.info.Name()}], moved[likeness{e.now.ID, ""}])
		if g.path == "" || !s.state.here[e.path].ID.IsZero() {
			continue
		}
		e.now.Executable, e.now.SeemExecutable, e.inherits = g.was.Executable, g.was.SeemExecutable, true
		if p := joinPath(index.Parent(e.path), path.Base(string(g.path))); g.was.Name == e.info.Name() && s.state.Get(p).ID.IsZero() && !s.seen[p] {
			e.path, s.seen[p] = p, true
		}
	}
}

// enterGone enters the deletions that are due, and returns the absolute paths of all files that this device no longer has. A
// rename is due at once. The caller holds mu.
func (s *scan) enterGone(ignored []names.Path) (dropped []string) {
	arrived, files := map[content.ID]bool{}, map[names.Path]bool{}
	for _, e := range s.found {
		if index.IsFile(e.now.ID) {
			arrived[e.now.ID], files[e.path] = true, true
		}
	}
	due := s.vanished.startWaiting(s.gone, func(p names.Path) bool { return s.seen[p] }, s.syncer.DeleteAfter)
	isDue := func(g goneFile) bool { return due(g.path) && (!s.holdsBack || path.Base(g.local) == disk.IgnoreFile) }
	waits, deleted := map[names.Path]bool{}, map[names.Path]bool{}
	for _, g := range s.gone {
		if waits[g.path] || g.deleted && g.was.ID != index.Dir && !arrived[g.was.ID] && !isBelowAny(g.path, files) && !isDue(g) {
			waits[index.Parent(g.path)], s.rescan[g.local] = true, false
			continue
		}
		if g.deleted {
			s.state.Edit(g.path, s.describeDeletion(g.was.ID))
			deleted[g.path] = true
		} else if countsForQuestion(g.path, g.was) {
			s.vanished.most--
		}
		if path.Base(g.local) == disk.IgnoreFile {
			s.rescan[path.Dir(g.local)] = false
		}
		s.state.putHere(g.path, localFile{})
		delete(s.vanished.since, g.path)
		dropped = append(dropped, s.makeAbsolute(g.local))
	}
	for _, p := range ignored {
		if isBelowAny(p, deleted) {
			s.state.Enter(p, s.describeDeletion(s.state.Get(p).ID))
		}
	}
	return dropped
}

func (f *folder) describeDeletion(was content.ID) index.Version {
	v := index.Version{Was: was, By: f.syncer.name}
	if now := time.Now().UnixNano(); (disk.Attrs{Mtime: now}).Fits() {
		v.Time = now
	}
	return v
}

// enterFound enters a file or directory whose content or mode has changed. The caller holds mu.
func (s *scan) enterFound(e *foundFile) {
	was, now, wanted := s.state.here[e.path], e.now, s.state.Get(e.path)
	if now.ID.IsZero() {
		return
	}
	if e.inherits {
		was.Executable, was.SeemExecutable = now.Executable, now.SeemExecutable
	}
	now.Name, now.Executable = nameIfOther(e.path, e.info.Name()), was.Executable
	now.SeemExecutable = now.ID != index.Dir && e.info.Mode()&0o100 != 0
	if s.system.HasModes() && now.SeemExecutable != was.SeemExecutable || now.ID == index.Dir {
		now.Executable = now.SeemExecutable
	}
	brought := was.ID.IsZero() && s.isJoiningAt(e.local)
	outdated := brought && wanted.Was == now.ID && !wanted.GivenUp || s.restore && isOlder(e, was)
	now.Own = outdated || brought || was.Own && now.ID == was.ID
	if !outdated && (now.ID != was.ID || now.Executable != was.Executable) {
		attrs := disk.AttrsOf(e.path, e.info, disk.IdentityOf(e.info))
		if !s.system.HasModes() {
			attrs.Mode = cmp.Or(wanted.Mode, 0o755)
		}
		s.state.Edit(e.path, index.Version{ID: now.ID, Was: was.ID, Size: now.Identity.Size, Time: attrs.Mtime, By: s.syncer.name,
			Mode: setExecutable(attrs.Mode, now.Executable || now.ID == index.Dir)})
	}
	s.state.putHere(e.path, now)
}

// setExecutable makes a mode executable for its owner and for all who may read it, or for nobody.
func setExecutable(mode os.FileMode, executable bool) os.FileMode {
	if mode = mode.Perm() &^ 0o111; executable {
		mode |= mode&0o444>>2 | 0o100
	}
	return mode
}

// listStaleInCatalog returns the paths that the catalog has for this folder, although they are not on the disk.
func (s *scan) listStaleInCatalog() (stale []string) {
	present := map[string]bool{}
	for p := range s.state.here {
		present[s.makeAbsolute(s.state.findLocal(p))] = true
	}
	for file, err := range s.syncer.Catalog.FilesOfShare(s.key) {
		if err == nil && !present[file.Path] {
			stale = append(stale, file.Path)
		}
	}
	return stale
}

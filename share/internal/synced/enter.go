package synced

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/catalog"
	"github.com/p2pshare/p2pshare/share/internal/disk"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// enterChanges reads the files that were found, and enters all changes at once, so that other devices see a rename as a whole.
func (s *scan) enterChanges(whole bool) error {
	if err := s.guardAgainstMassDeletion(); err != nil {
		return err
	}
	if err := s.hashAndShareFound(); err != nil {
		return err
	}
	s.holdBackUnsureEdits()
	s.examineGitFiles()
	s.markRenamedCopiesGone()
	ignored := s.findIgnoredInGoneDirs()
	var dropped []string
	var entered bool
	s.withLock(func() {
		defer s.guardIgnoreFiles()()
		before := s.state.Known[s.state.Run]
		s.inheritNameAndMode()
		dropped = s.enterDueDeletions(ignored)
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

// markRenamedCopiesGone adds renamed conflict copies to s.gone. The scan has found them under their new names, but has missed
// that the old names are gone: these were outside its scope, or the rename happened during the scan. If the new name loses a
// conflict, the index must not rely on the old name as its conflict copy.
func (s *scan) markRenamedCopiesGone() {
	arrived := map[content.ID]bool{}
	for _, e := range s.found {
		arrived[e.now.ID] = arrived[e.now.ID] || index.IsFile(e.now.ID) && e.now.ID != s.state.here[e.path].ID
	}
	for _, p := range s.state.Copies() {
		was, local := s.state.here[p], s.state.findLocalPath(p)
		if !arrived[was.ID] || s.joining || s.state.Get(p).ID != was.ID || slices.ContainsFunc(s.gone, func(g goneFile) bool { return g.path == p }) {
			continue
		}
		if _, err := s.root.Lstat(local); errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			s.gone = slices.Insert(s.gone, 0, goneFile{p, local, was, true})
			s.found = slices.DeleteFunc(s.found, func(e *foundFile) bool { return e.path == p })
		}
	}
}

// findIgnoredInGoneDirs returns the paths of the index that an ignore file excludes, and whose directory has vanished. These
// paths were synced before the rule was made. If they stayed in the index, they would bring the directory back. The patterns of
// this device alone do not count, because other devices have these files.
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
	shared.Original = findOriginal
	for p, v := range s.state.All() {
		if !v.ID.IsZero() && isAtOrBelowAny(index.Parent(p), dirs) {
			if excluded, err := shared.Excludes(string(p), v.ID == index.Dir); excluded && err == nil {
				ignored = append(ignored, p)
			}
		}
	}
	return ignored
}

// inheritNameAndMode gives a file that was moved what this disk can't store: its mode, and its name in the index.
func (s *scan) inheritNameAndMode() {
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

// enterDueDeletions records in the index the deletions whose delay has passed. The old path of a renamed file has no delay.
// It returns the absolute paths of all files that this device no longer has. The caller holds mu.
func (s *scan) enterDueDeletions(ignored []names.Path) (dropped []string) {
	arrived, files := map[content.ID]bool{}, map[names.Path]bool{}
	for _, e := range s.found {
		if index.IsFile(e.now.ID) {
			arrived[e.now.ID], files[e.path] = true, true
		}
	}
	due := s.vanished.trackPendingDeletions(s.gone, func(p names.Path) bool { return s.seen[p] }, s.syncer.DeleteAfter)
	isDue := func(g goneFile) bool { return due(g.path) && (!s.holdsBack || isIgnoreFile(g.local)) }
	waits, deleted := map[names.Path]bool{}, map[names.Path]bool{}
	for _, g := range s.gone {
		if waits[g.path] || g.deleted && g.was.ID != index.Dir && !arrived[g.was.ID] && !isAtOrBelowAny(g.path, files) && !isDue(g) {
			waits[index.Parent(g.path)], s.rescan[g.local] = true, false
			continue
		}
		if g.deleted {
			s.state.Edit(g.path, s.newDeletionVersion(g.was.ID))
			deleted[g.path] = true
		} else if countsAsLossIfGone(g.path, g.was) {
			s.vanished.most--
		}
		if isIgnoreFile(g.local) {
			s.rescan[path.Dir(g.local)] = false
		}
		s.state.setLocalFile(g.path, localFile{})
		delete(s.vanished.since, g.path)
		dropped = append(dropped, s.makeAbsolute(g.local))
	}
	for _, p := range ignored {
		if isAtOrBelowAny(p, deleted) {
			s.state.Enter(p, s.newDeletionVersion(s.state.Get(p).ID))
		}
	}
	return dropped
}

func (f *folder) newDeletionVersion(was content.ID) index.Version {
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
	brought := was.ID.IsZero() && s.predatesJoin(e.local)
	outdated := brought && wanted.Was == now.ID && !wanted.GivenUp && !isIgnoreFile(e.path) || s.restore && wasReplacedByOlder(e, was)
	now.Own = outdated || brought || was.Own && now.ID == was.ID
	if !outdated && (now.ID != was.ID || now.Executable != was.Executable) {
		attrs := disk.AttrsOf(e.path, e.info, disk.IdentityOf(e.info))
		if !s.system.HasModes() {
			attrs.Mode = cmp.Or(wanted.Mode, 0o755)
		}
		s.state.enterEdit(e.path, was, now, index.Version{ID: now.ID, Was: was.ID, Size: now.Identity.Size, Time: attrs.Mtime, By: s.syncer.name,
			Mode: setExecutable(attrs.Mode, now.Executable || now.ID == index.Dir)})
	}
	s.state.setLocalFile(e.path, now)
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
		present[s.makeAbsolute(s.state.findLocalPath(p))] = true
	}
	for file, err := range s.syncer.Catalog.FilesOfShare(s.key) {
		if err == nil && !present[file.Path] {
			stale = append(stale, file.Path)
		}
	}
	return stale
}

package placing

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"unicode/utf8"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/store/symlinks"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
	"github.com/p2pshare/p2pshare/share/names"
)

// Renaming a small file takes about as long as writing it. So a directory that is not on the disk yet is built in the staging
// directory, with its small files under their own names, and is renamed once. Each of its subdirectories is built by itself, and its
// large files follow one by one.
//
// That is only a shortcut. If a file is late, or anything else prevents that rename, the files leave the built directory one by one.
// A crash leaves the directory in one of its two places, and the next download resumes with the files that are still staged.

// builtMin is the number of files from which building their directory saves a rename.
const builtMin = 2

// builtDir is a directory in the staging directory that has the files of one directory. Only one download may use it at a time.
type builtDir struct {
	local string      // where its files belong
	name  string      // in the staging directory
	mode  fs.FileMode // before the umask
	files int         // number of its targets

	creation sync.Once
	failure  error // of the creation
}

func (d *builtDir) path() string { return path.Join(stagingPath, d.name) }

// nameBuiltDir returns builtDir.name. The slash keeps it apart from the results of stagedName.
func nameBuiltDir(local string) string { return hashName([]byte(local + "/")) }

// create makes the directory in staging, the result of OpenStaging, unless it exists.
func (d *builtDir) create(staging *os.Root) error {
	d.creation.Do(func() {
		if err := disk.Mkdir(staging, d.name, d.mode); !errors.Is(err, fs.ErrExist) {
			d.failure = disk.NoSpace(err)
		}
	})
	return d.failure
}

// CanBuildDir reports whether a directory is not on the disk, and may be put there as a whole.
func (b *Batch) CanBuildDir(local string) bool {
	if !buildsDirs {
		return false
	}
	_, err := b.Root.Lstat(local)
	return errors.Is(err, fs.ErrNotExist) && !refusesEntries(filepath.Join(b.Root.Name(), path.Dir(local)))
}

// PlanDirs chooses the directories that Stage builds for these targets, and returns their paths. modeIfNew returns the mode of a
// directory for which CanBuildDir is true, and otherwise 0. No other download may have one of the directories that the targets are in.
func (b *Batch) PlanDirs(targets []*Target, modeIfNew func(dir string) fs.FileMode) (built []string) {
	byDir := map[string][]*Target{}
	for _, t := range targets {
		t.dir = nil
		if dir := path.Dir(t.Local); dir != "." && !t.IsLarge() {
			byDir[dir] = append(byDir[dir], t)
		}
	}
	if len(byDir) == 0 {
		return nil
	}

	staged := disk.NamesIn(b.Root, stagingPath)
	for local, files := range byDir {
		dir := &builtDir{local: local, name: nameBuiltDir(local), mode: modeIfNew(local)}
		_, resumes := slices.BinarySearch(staged, dir.name)
		if !resumes && (dir.mode == 0 || len(files) < builtMin) {
			continue
		}
		dir.mode = cmp.Or(dir.mode, 0o700)
		b.assignFiles(dir, files)
		built = append(built, local)
	}
	return built
}

// assignFiles leaves out the files that some disk may refuse, or may take for another one. Those are staged under names of their own.
func (b *Batch) assignFiles(dir *builtDir, files []*Target) {
	taken := make(map[string]bool, len(files))
	for _, t := range files {
		name := path.Base(t.Local)
		key := names.Caseless(name)
		if !taken[key] && disk.AvoidReservedName(name) == name && b.acceptsName(name) {
			taken[key] = true
			t.dir = dir
			dir.files++
		}
	}
}

// usualNameMax is a length of names that all disks allow, also the encrypted ones.
const usualNameMax = 128

func (b *Batch) acceptsName(name string) bool {
	if len(name) <= usualNameMax && utf8.RuneCountInString(name) == len(name) {
		return true
	}
	_, err := b.Root.Lstat(name)
	return err == nil || errors.Is(err, fs.ErrNotExist)
}

// StagedDir is a built directory with all of its files. Its download no longer writes to it.
type StagedDir struct {
	Files []Staged
}

// Local returns the path for which the directory was built.
func (d StagedDir) Local() string { return d.Files[0].Target.dir.local }

// Path returns where the directory is.
func (d StagedDir) Path() string { return d.Files[0].Target.dir.path() }

// FindWholeDirs returns the directories that have all of their files in a group, parents first, and the other files.
func FindWholeDirs(group []Staged) (whole []StagedDir, rest []Staged) {
	byDir := map[*builtDir][]Staged{}
	for _, f := range group {
		if dir := f.Target.dir; dir != nil {
			byDir[dir] = append(byDir[dir], f)
		}
	}

	for _, f := range group {
		switch files := byDir[f.Target.dir]; {
		case f.Target.dir == nil || len(files) < f.Target.dir.files:
			rest = append(rest, f)
		case f.Target == files[0].Target:
			whole = append(whole, StagedDir{files})
		}
	}
	slices.SortFunc(whole, func(a, b StagedDir) int { return cmp.Compare(a.Local(), b.Local()) })
	return whole, rest
}

// PlaceDir moves a built directory to its path. The parent must exist. to[i] is the target of d.Files[i].
//
// After the move, it tells placed about the directory, and b.Saved about each file. After an error nothing has moved, so the caller
// can place the files one by one. Call SyncDirs after a series of directories.
func (b *Batch) PlaceDir(d StagedDir, mode fs.FileMode, to []*Target, placed func(fs.FileInfo)) error {
	info, err := b.checkBuiltDir(d, mode)
	if err != nil {
		return err
	}

	identities := make([]disk.Identity, len(to)) // the rename does not change them, so any later change is the user's
	ids := make([]content.ID, len(to))
	for i, t := range to {
		ids[i] = t.Entry.ID
		identities[i], err = b.applyAttrs(d.Files[i].Path(), t, nil, nil)
		if err != nil {
			return err
		}
	}
	b.from.Close()

	rename := func() error { return disk.RenameNew(b.Root, d.Path(), d.Local()) }
	if err := d.Files[0].seeding.MoveSubdir(ids, path.Base(d.Path()), filepath.Join(b.Root.Name(), d.Local()), rename); err != nil {
		return err
	}
	b.MarkChanged(stagingPath)
	b.MarkChanged(path.Dir(d.Local()))
	b.MarkChanged(d.Local())

	placed(info)
	for i, t := range to {
		t.Identity = identities[i]
		b.Saved(t, d.Files[i].outboard, catalog.Written)
	}
	return nil
}

var errNotAsWanted = errors.New("the built directory differs from the wanted one")

// checkBuiltDir returns an error unless a directory has only the wanted files, and is like one that is created at its path with
// this mode. An earlier download may have begun it for another version.
func (b *Batch) checkBuiltDir(d StagedDir, mode fs.FileMode) (fs.FileInfo, error) {
	info, err := b.Root.Lstat(d.Path())
	if err != nil {
		return nil, err
	}
	entries, err := disk.ReadNames(b.Root, d.Path())
	if err != nil {
		return nil, err
	}

	hasOnlyWantedFiles := info.IsDir() && len(entries) == len(d.Files)
	isTooOpen := info.Mode().Perm()&^mode&0o077 != 0
	hasRightAccess := !isTooOpen && passOnTheSame(b.Root, d.Path(), path.Dir(d.Local()))
	replaces := slices.ContainsFunc(d.Files, func(f Staged) bool { return b.Leaving[f.Target.Local] != nil })
	if !hasOnlyWantedFiles || !hasRightAccess || replaces {
		return nil, errNotAsWanted
	}
	return info, nil
}

// placeWholeDirs places the directories of a group that are complete, and returns the files that are left.
func (b *Batch) placeWholeDirs(group []Staged) []Staged {
	dirs, rest := FindWholeDirs(group)
	for _, d := range dirs {
		if b.placeDirWithParents(d) != nil {
			rest = append(rest, d.Files...) // each of them reports the error, if it has one too
		}
	}
	return rest
}

func (b *Batch) placeDirWithParents(d StagedDir) error {
	parent := path.Dir(d.Local())
	if err := checkNoLink(&symlinks.Finder{Root: b.Root}, parent); err != nil {
		return err
	}
	if err := b.MakeDir(parent); err != nil {
		return err
	}

	targets := make([]*Target, len(d.Files))
	for i, f := range d.Files {
		targets[i] = f.Target
	}
	return b.PlaceDir(d, b.chooseDirMode(d.Local()), targets, func(fs.FileInfo) {})
}

func (b *Batch) chooseDirMode(dir string) fs.FileMode {
	return cmp.Or(b.ModeOfDir(dir), disk.UsualDirMode)
}

func (b *Batch) chooseModeIfNew(dir string) fs.FileMode {
	if !b.CanBuildDir(dir) {
		return 0
	}
	return b.chooseDirMode(dir)
}

// WasDirPlaced is like WasPlaced, for the directory that was at StagedDir.Path.
func (a *Archive) WasDirPlaced(from string) bool {
	_, above := a.Root.Lstat(stagingPath)
	_, err := a.Root.Lstat(from)
	return path.Dir(from) == stagingPath && above == nil && errors.Is(err, fs.ErrNotExist)
}

// waitingFiles are the complete files of built directories that wait for the others. A download gets the directories in the order
// of their paths. It is not safe for concurrent use.
type waitingFiles struct {
	byDir    map[*builtDir][]Staged
	released map[*builtDir]bool // their files no longer wait

	reached    string // the last directory for which a file was downloaded
	overdue    string // the same, at the last call of releaseOverdue
	progressed bool   // a file has arrived since that call
}

func newWaitingFiles() waitingFiles {
	return waitingFiles{byDir: map[*builtDir][]Staged{}, released: map[*builtDir]bool{}}
}

// noteDownload records that a file has arrived. Its copies don't count, because they are ahead of their directories.
func (w *waitingFiles) noteDownload(t *Target) {
	w.progressed = true
	if t.dir != nil {
		w.reached = max(w.reached, t.dir.local)
	}
}

// add returns the files that need not wait any longer.
func (w *waitingFiles) add(f Staged) []Staged {
	dir := f.Target.dir
	if dir == nil || w.released[dir] {
		return []Staged{f}
	}

	files := append(w.byDir[dir], f)
	if len(files) < dir.files {
		w.byDir[dir] = files
		return nil
	}
	delete(w.byDir, dir)
	return files
}

// releaseOverdue returns the files of the directories that were due at its last call, or all if nothing has arrived since.
func (w *waitingFiles) releaseOverdue() (files []Staged) {
	files = w.release(func(dir *builtDir) bool { return !w.progressed || dir.local <= w.overdue })
	w.overdue = w.reached
	w.progressed = false
	return files
}

func (w *waitingFiles) releaseAll() []Staged { return w.release(func(*builtDir) bool { return true }) }

func (w *waitingFiles) release(isDue func(*builtDir) bool) (files []Staged) {
	for dir, waiting := range w.byDir {
		if isDue(dir) {
			files = append(files, waiting...)
			w.released[dir] = true
			delete(w.byDir, dir)
		}
	}
	return files
}
